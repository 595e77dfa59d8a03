import type { Metrics } from './metrics.ts'

/** The clock, randomness and output. Entry points pass real ones, and tests pass their own. */
export interface Deps {
  /** Milliseconds since the epoch. */
  readonly now: () => number
  /** From a cryptographic generator. */
  readonly randomBytes: (length: number) => Uint8Array<ArrayBuffer>
  readonly log: Log
  readonly metrics: Metrics
}

export type LogLevel = 'debug' | 'info' | 'warn' | 'error'

/** Writes one structured line. Never pass it a token, a body, a password or a verifier. */
export type Log = (level: LogLevel, event: string, fields: Readonly<Record<string, unknown>>) => void

export type Fetch = (request: Request) => Promise<Response>

/** Takes work that nobody waits for, and keeps the process alive until it ends. */
export type Later = (work: () => Promise<unknown>) => void
