import type { KubeFailure } from './failure.ts'
import type { LogEvent } from './log-events.ts'

/** The clock, randomness and output. Entry points pass real ones, and tests pass their own. */
export interface Deps {
  /** Milliseconds since the epoch. */
  readonly now: () => number
  /** From a cryptographic generator. */
  readonly randomBytes: (length: number) => Uint8Array<ArrayBuffer>
  readonly log: Log
  readonly metrics: Metrics
  /** Lets work that has started outlive the current request. Only a worker has it, because a process cancels nothing. */
  readonly keepAlive?: ((work: Promise<unknown>) => void) | undefined
}

export type LogLevel = 'debug' | 'info' | 'warn' | 'error'

/** Writes one structured line. Never pass it a token, a body, a password or a verifier. */
export type Log = (level: LogLevel, event: LogEvent, fields: Readonly<Record<string, unknown>>) => void

export type Fetch = (request: Request) => Promise<Response>

/** Takes background work and keeps the process alive until it finishes. */
export type Later = (work: () => Promise<unknown>) => void

/** Starts background work at once, where the runtime offers no way to wait for it. */
export const startNow: Later = (work) => void work().catch(() => undefined)

/**
 * Implemented in `node/metrics.ts`. Every label has few values: none is chosen by a caller, or names a user, namespace,
 * release or account.
 */
export interface Metrics {
  /** A request was answered. */
  readonly request: (labels: RequestLabels, seconds: number) => void
  /** A Kubernetes API call completed, was rejected or was abandoned. */
  readonly kubeCall: (labels: KubeCallLabels, seconds: number) => void
  /** An engine has applied a password that a caller was waiting for. */
  readonly applied: (labels: { readonly engine: string }, seconds: number) => void
  /** Called twice by a scan: with the overdue passwords that it found, and with those that it left. `at` is the API server's time. */
  readonly scanned: (result: {
    readonly overdue: number
    readonly isComplete: boolean
    readonly at: number
  }) => void
  /** Every scrape will call `count`. */
  readonly trackOpen: (what: 'waits' | 'watches', count: () => number) => void
  /** Every scrape will call `read`, which must not reject. */
  readonly trackCertificate: (certificate: 'serving' | 'ca', read: () => Promise<Validity>) => void
}

interface Validity {
  /** Milliseconds since the epoch. */
  readonly endsAt: number
  readonly lifetimeMs: number
}

/** What a route does. Everything without a route, an unknown method too, is `other`. */
export type Verb =
  | 'get'
  | 'list'
  | 'watch'
  | 'mint'
  | 'revoke'
  | 'sync'
  | 'events'
  | 'tick'
  | 'admission'
  | 'discovery'
  | 'openapi'
  | 'other'

export interface RequestLabels {
  readonly verb: Verb
  /** The HTTP status. */
  readonly code: number
  /** The kind of application, such as `Postgres`, as the cluster has it; empty where none is known. */
  readonly kind: string
}

interface KubeCallLabels {
  /** For example, `get Secret`. */
  readonly call: string
  readonly outcome: 'ok' | KubeFailure['reason']
}

/** For runtimes that are not scraped. */
export const noMetrics: Metrics = {
  request: () => undefined,
  kubeCall: () => undefined,
  applied: () => undefined,
  scanned: () => undefined,
  trackOpen: () => undefined,
  trackCertificate: () => undefined,
}

/** Never negative, even if the clock was set back. */
export const secondsBetween = (from: number, to: number): number => Math.max(0, to - from) / 1000
