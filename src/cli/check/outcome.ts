/** The result of checking one object. `check` prints it, and `doctor` converts it to findings. */

import type { Sentence } from '../../engines/engine.ts'
import { distinct } from '../shared/manifests/sentences.ts'

/** The result of a check. Each problem and warning gives the cause, a colon, and the remedy. */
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
