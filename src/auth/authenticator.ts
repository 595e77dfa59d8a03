import type { HeaderLines } from '../core/headers.ts'
import type { Failed, Result } from '../core/result.ts'
import type { Subject } from '../k8s/kube.ts'

/** An authenticated caller. `username` is never empty. */
export interface Caller extends Subject {
  /** The real user, under Kubernetes impersonation. */
  readonly impersonator?: string
  /** Set when kube-apiserver authenticated the caller and forwarded the request. */
  readonly vouchedBy?: 'front-proxy'
}

/** The credentials that came with a request. */
export interface Presented {
  readonly token: string | undefined
  /** Set when the Authorization header is malformed. */
  readonly refused?: Failed
  readonly headers?: HeaderLines
  readonly clientCertificate?: ClientCertificate
  readonly signal?: AbortSignal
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

export const isAnonymous = ({
  username,
  groups,
}: {
  readonly username: string
  readonly groups: readonly string[]
}): boolean => username === 'system:anonymous' || groups.includes('system:unauthenticated')

/** Adds `system:authenticated`, and drops duplicate and empty groups. */
export const withAuthenticated = (groups: readonly string[]): readonly string[] => [
  ...new Set([...groups.filter((group) => group !== ''), AUTHENTICATED]),
]

export interface ClientCertificate {
  /** The subject's common name. */
  readonly commonName: string
}
