/**
 * The `Authenticator` interface and the `Caller` that it returns, with the helpers that its implementations share.
 * `authenticate.ts` tries the authenticators in the order that `src/services.ts` lists them.
 */
import type { Later } from '../core/deps.ts'
import type { HeaderLines } from '../core/headers.ts'
import { type Failed, fail, type Result } from '../core/result.ts'
import type { Subject } from '../k8s/kube.ts'

/** An authenticated caller. `username` is never empty. */
export interface Caller extends Subject {
  /** The real user, under Kubernetes impersonation. */
  readonly impersonator?: string
  /** Marks a caller whose request kube-apiserver has authenticated and forwarded. */
  readonly vouchedBy?: 'front-proxy'
}

export interface ClientCertificate {
  /** The subject's common name. */
  readonly commonName: string
}

/** The credentials that came with a request. */
export interface Presented {
  readonly token: string | undefined
  /** The failure to report if the Authorization header is malformed. */
  readonly rejection?: Failed
  readonly headers?: HeaderLines
  readonly clientCertificate?: ClientCertificate
  readonly signal?: AbortSignal
  /** Takes work that the request does not wait for. */
  readonly later?: Later
}

/**
 * One way to identify a caller. A failure is final; undefined passes the request to the next authenticator.
 */
export interface Authenticator {
  readonly name: string
  readonly authenticate: (presented: Presented) => Promise<Result<Caller | undefined>>
}

const CONTROL = /\p{Cc}/u

const AUTHENTICATED = 'system:authenticated'

/**
 * Whether a name survives transport unchanged. HTTP headers lose surrounding white space, and Go turns a lone
 * surrogate into U+FFFD. Either would turn one name into another.
 */
export const isCleanName = (name: string): boolean =>
  name === name.trim() && !CONTROL.test(name) && name.isWellFormed()

export const isAnonymous = ({ username, groups }: Pick<Subject, 'username' | 'groups'>): boolean =>
  username === 'system:anonymous' || groups.includes('system:unauthenticated')

/** Adds `system:authenticated`, and drops duplicate and empty groups. */
export const withAuthenticated = (groups: readonly string[]): readonly string[] => [
  ...new Set([...groups.filter((group) => group !== ''), AUTHENTICATED]),
]

/** A 401. `why` is logged: it may name a claim, but never its value. `hint` is sent to the caller. */
export const unauthenticated = (why: string, hint?: string): Failed =>
  fail({ reason: 'unauthenticated', why, ...(hint === undefined ? {} : { hint }) })

/** The hint for a caller whose token has the wrong audience. */
export function askForAudience(audiences: readonly string[]): string {
  const quoted = audiences.map((audience) => JSON.stringify(audience))
  return quoted.length === 1
    ? `ask for a token with audience ${quoted[0]}`
    : `ask for a token with one of the audiences ${quoted.join(', ')}`
}
