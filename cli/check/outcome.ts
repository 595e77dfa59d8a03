/** The result of checking one object. `check` prints it, and `doctor` adds it to its report. */

import { collect, type Finding, type Maybe, withReason } from '../../src/core/finding.ts'

export interface Outcome {
  readonly problems: readonly Finding[]
  /** What the object declares, if it has no problem. */
  readonly summary?: string
  readonly warnings: readonly Finding[]
}

export const failed = (problems: readonly Maybe<Finding>[]): Outcome => ({
  problems: collect(problems),
  warnings: [],
})

/** The findings for sentences that each name a field, and the rule that it breaks. */
export const invalid = (sentences: readonly Maybe<string>[]): readonly Finding[] =>
  collect(sentences.map((sentence) => withReason('Invalid', sentence)))

/** The finding for one such field. */
export const invalidField = (field: string, problem: string): Finding => ({
  reason: 'Invalid',
  message: `${field}: ${problem}`,
  subject: field,
})
