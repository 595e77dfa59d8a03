/**
 * The types of the side effects that code receives as arguments: the clock, randomness, the log, metrics and `Fetch`.
 */
import type { KubeFailure } from './failure.ts'
import type { LogEvent } from './log-events.ts'

/** The clock, randomness and output. Entry points pass real ones, and tests pass their own. */
export interface Deps {
  /** Returns the current time in milliseconds since the epoch. */
  readonly now: () => number
  /** Returns bytes from a cryptographic random generator. */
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
 * Records the metrics of the mint service. Implemented in `node/metrics.ts`. Every label has few values: none is chosen
 * by a caller, or names a user, namespace, release or account.
 */
export interface Metrics {
  /** Records a request that was answered. */
  readonly request: (labels: RequestLabels, seconds: number) => void
  /** Records a Kubernetes API call that completed, was rejected or was abandoned. */
  readonly kubeCall: (labels: KubeCallLabels, seconds: number) => void
  /** Records that an engine has applied a password that a caller was waiting for. */
  readonly applied: (labels: { readonly engine: string }, seconds: number) => void
  /**
   * Records the state of an expiry scan, which calls it twice: with the overdue passwords that it found, and with those
   * that it left. `at` is the API server's time.
   */
  readonly scanned: (result: {
    readonly overdue: number
    readonly isComplete: boolean
    readonly at: number
  }) => void
  /** Registers the gauge of open waits or watches. Every scrape calls `count`. */
  readonly trackOpen: (what: 'waits' | 'watches', count: () => number) => void
  /** Registers the gauges of a certificate's validity. Every scrape calls `read`, which must not reject. */
  readonly trackCertificate: (certificate: 'serving' | 'ca', read: () => Promise<Validity>) => void
}

interface Validity {
  /** When the certificate expires, in milliseconds since the epoch. */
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
  /** The verb and the kind of the call, such as `get Secret`. */
  readonly call: string
  readonly outcome: 'ok' | KubeFailure['reason']
}

/** Discards all metrics, for runtimes that are not scraped. */
export const noMetrics: Metrics = {
  request: () => undefined,
  kubeCall: () => undefined,
  applied: () => undefined,
  scanned: () => undefined,
  trackOpen: () => undefined,
  trackCertificate: () => undefined,
}

/**
 * Returns the seconds between two times in milliseconds. The result is never negative, even if the clock was set back.
 */
export const secondsBetween = (from: number, to: number): number => Math.max(0, to - from) / 1000
