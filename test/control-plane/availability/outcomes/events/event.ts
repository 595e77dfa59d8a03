import type { Scene } from '../checker/verdict.ts'
import type { Shape } from '../shape.ts'

export interface Stage extends Scene {
  /** Registers the step that removes a cause again. */
  readonly onFix: (fix: () => unknown) => void
}

/** One step of an event. */
export type Action = (stage: Stage) => unknown

/** PostgreSQL with one of the probes, or MariaDB with the `http` probe. The shape of an event takes precedence. */
export type Variant = Shape['probe'] | 'mariadb'

export interface TeamEvent {
  /** Names the event in test titles and in the manual's table of exceptions. */
  readonly id: string
  /** What it requires of the application. Two events can be paired if they agree on every field that both set. */
  readonly shape?: Partial<Shape>
  readonly actions: readonly Action[]
  /**
   * Without `SOAK=1`, only this variant runs. For an outage, the default is `http`, because the pods then stay ready and
   * give no sign of a lockout. Otherwise, it is `database`, because briefly unready pods can cause a false alarm.
   */
  readonly variant?: Variant
  /** It also runs on MariaDB: with `SOAK=1`, or in every full run if no other event covers the same code. */
  readonly onMariadb?: true | 'in full runs'
  /** Why it cannot be part of a pair. */
  readonly isSingle?: string

  /** These four describe the event when it happens alone. They prove that it has the intended effect. */
  readonly causesOutage?: true | Shape['probe']
  /** A part of the message of `Degraded`. */
  readonly cause?: RegExp
  /** Every reason that `Degraded` has at any time. */
  readonly reasons?: readonly string[]
  /** The reason of `Rotatable` before the event. */
  readonly warning?: string
}

export const RESTARTS_OPERATOR = {
  isSingle: 'all scenarios share the operator, and a seed must replay alone',
} as const
