/** What the check of one object finds. `check` prints it, and `doctor` turns it into findings. */

import type { Sentence } from '../engines/engine.ts'
import { distinct } from '../manifests/sentences.ts'

/** A problem or a warning gives the cause, a colon, and the remedy. */
export interface Outcome {
  readonly problems: readonly string[]
  /** What the object declares, if it has no problem. */
  readonly summary?: string
  readonly warnings: readonly string[]
}

export const failed = (problems: readonly Sentence[]): Outcome => ({
  problems: distinct(problems),
  warnings: [],
})
