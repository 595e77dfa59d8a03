/** An *obstacle* is a problem that blocks the next rotation of a Login, or only causes a warning in `Rotatable`. */
import type { Remark } from '../../../src/core/finding.ts'

export const OBSTACLE_REASONS = [
  'FixedUsername',
  'StaleKey',
  'RestartRefused',
  'ManualRestart',
  'FailedRollout',
  'OrderedRollout',
  'NoRestart',
  'NoReaders',
  'DowntimeOnRestart',
  'MirroredSecret',
] as const

/** The reasons of the obstacles that the AccountSet operator reports. `operator-reports.ts` adds those obstacles. */
export const OPERATOR_REASONS = ['UnequalUsers', 'BlockingCode'] as const

export interface Obstacle extends Remark {
  readonly reason: (typeof OBSTACLE_REASONS | typeof OPERATOR_REASONS)[number]
  /** True if a rotation is expected to lock the application out (`rejectLockout` acts on it). Otherwise a warning. */
  readonly blocks: boolean
  /** It blocks only the rotations that nobody has asked for, because a person may know that it is harmless. */
  readonly allowsRequest?: true
  /** The affected consumer, as kubectl names it. */
  readonly object?: string
}
