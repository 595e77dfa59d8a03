/**
 * The types of the Hono context (`c`) that all handlers receive. The runtime passes the `Bindings` with each request as
 * `c.env`: see `node/server.ts` and `worker.ts`. Middleware and handlers share the `Variables` through `c.set` and
 * `c.get`.
 */
import type { Context } from 'hono'
import type { Caller, Presented } from '../auth/authenticator.ts'
import { type Later, startNow, type Verb } from '../core/deps.ts'
import type { Failure } from '../core/failure.ts'
import type { HeaderLines } from '../core/headers.ts'

export interface Env {
  Bindings: Bindings
  Variables: Variables
}

/** What a runtime can add to a Fetch API request. Node provides all of it, and `app.request()` needs none. */
export interface Bindings {
  /** The request target as it was sent, before URL parsing removed dot segments. */
  readonly rawTarget?: string | undefined
  /** The headers before repeated ones were joined. */
  readonly headerLines?: HeaderLines
  /** The client's TLS certificate. Only set if it was verified. */
  readonly clientCertificate?: Presented['clientCertificate']
  /** Reads the body. If it is set, the server is already collecting the body, and `c.req.raw.body` is unusable. */
  readonly readBody?: ReadBody
  readonly reserve?: Reserve
  readonly countFor?: CountFor
  /** Fires when the process stops taking requests. */
  readonly stopping?: AbortSignal
  /** Closes the connection. An error in the response body does too, but Node's adapter would print it outside the log. */
  readonly disconnect?: () => void
  /** Starts the work once the response is sent or the caller has gone, and keeps the process alive for it. */
  readonly afterResponse?: Later
}

/**
 * Reads the whole body, once. Returns undefined above `maxBytes`. Rejects if the body breaks off, if `signal` fires first, or with
 * `NoRoom`. The bytes are valid only until the handler returns.
 */
export type ReadBody = (maxBytes: number, signal: AbortSignal) => Promise<Uint8Array<ArrayBuffer> | undefined>

/** Reserves memory until the request's work ends. False if none is left, and false even for 0 if the port is full. */
export type Reserve = (bytes: number) => boolean

/** Counts the request toward a user's share of the port. False if that is used up. Call it at most once. */
export type CountFor = (user: string) => boolean

interface Variables {
  /** The API group that is served. */
  group: string
  /** Fires when the caller disconnects or the route times out. */
  signal: AbortSignal
  /** Fires when the write of a mint or revoke request times out. Set by `writeTimeouts`. */
  writeSignal: AbortSignal
  /** The user that the request acts as. Set by `authenticated`. */
  caller: Caller
  verb?: Verb | 'probe'
  /** The kind of application, for metrics. It must come from the cluster, never from the request. */
  kind?: string | undefined
  /** Why the request was rejected, for the log. */
  failure?: Failure
  /** What a handler adds to the request's log line. */
  logFields?: Readonly<Record<string, unknown>>
  /** Writes the request's log line ahead of the response. Set by `logged`. */
  logNow: (code: number) => void
}

/**
 * Returns the query parameters, parsed by the rules of the URL standard. `c.req.query()` is more lenient, and a misread
 * `dryRun` would mint a real password.
 */
export const readSearchParams = (c: Context<Env>): URLSearchParams =>
  new URLSearchParams(/\?[^#]*/.exec(c.req.url)?.[0])

/**
 * Returns the function that schedules work that the caller does not wait for. Without the runtime's help, the work
 * starts at once.
 */
export const afterResponse = (c: Context<Env>): Later => c.env.afterResponse ?? startNow
