/**
 * What to do after a failure. The client itself never retries.
 *
 * - `never`: nothing was changed, and the same call would fail again. The message explains what to fix.
 * - `after`: nothing was changed. The same call may work after the given number of seconds.
 * - `read-again`: nothing was changed, because of a conflict or an expired list.
 *   Read, then decide.
 * - `mint-again`: the password may have been replaced, and nobody has the new one. Mint again, when you can store the result:
 *   only the newest password is valid.
 * - `revoke-again`: the password may have been revoked. Revoking again is safe.
 *
 * @example
 * ```ts
 * let answer = await mintonce.revoke(address)
 * if (!answer.ok && answer.failure.retry.advice === 'after') {
 *   const { seconds } = answer.failure.retry
 *   await new Promise((resolve) => setTimeout(resolve, seconds * 1000))
 *   answer = await mintonce.revoke(address)
 * }
 * ```
 */
export type Retry =
  | { readonly advice: 'never' | 'read-again' | 'mint-again' | 'revoke-again' }
  | { readonly advice: 'after'; readonly seconds: number }

/** Whether a failed call may have changed the password, and what to do next. */
export interface Outcome {
  /** Whether anything was changed. `unknown` means that the change may have been stored despite the failure. */
  readonly outcome: 'unchanged' | 'unknown'
  readonly retry: Retry
}

/** Failure codes that guarantee that nothing was stored. */
export const NOTHING_STORED = [
  'AccountsCollide',
  'AnchorRefused',
  'BadRequest',
  'BodyTooLarge',
  'CallerGone',
  'CredentialChanged',
  'CredentialNotFound',
  'DefinitionWrong',
  'DefinitionsAmbiguous',
  'DeliveryMismatch',
  'EndDatePassed',
  'ExpiryUnavailable',
  'FieldValueDuplicate',
  'FieldValueInvalid',
  'FieldValueRequired',
  'FieldValueTooLong',
  'FieldValueTooMany',
  'FieldValueTypeInvalid',
  'Forbidden',
  'ImpersonationUnknown',
  'IssuerUnavailable',
  'KubeAbsent',
  'KubeConflict',
  'KubeError',
  'KubeExists',
  'KubeExpired',
  'KubeForbidden',
  'KubeImmutable',
  'KubeInvalid',
  'KubeNamespaceTerminating',
  'KubeNotServed',
  'KubeOverloaded',
  'KubeQuotaExceeded',
  'KubeTimeout',
  'KubeUnauthenticated',
  'KubeUnreachable',
  'MediaTypeUnsupported',
  'MethodNotAllowed',
  'NoFreeSlot',
  'NotAcceptable',
  'Overloaded',
  'PasswordReplaced',
  'PersonBlocked',
  'ProjectionNotFound',
  'ReleaseNotFound',
  'ReleaseTerminating',
  'RequestMalformed',
  'RouteUnknown',
  'SecretForeign',
  'SecretImmutable',
  'SecretTerminating',
  'ServiceUnavailable',
  'SyncRefused',
  'Unauthenticated',
  'ValueNotCanonical',
  'ValueWouldBeAltered',
  'WebhookFailed',
  'WriteRefused',
] as const

/** The stable name of a failure, as listed in docs/reference/failure-codes.md. A newer server may send others. */
export type FailureCode =
  (typeof NOTHING_STORED)[number] | 'InternalError' | 'OutcomeUnknown' | 'ValueAltered'

/** The server rejected the request with a `metav1.Status`. */
export interface Refusal {
  readonly kind: 'status'
  /** The HTTP status. */
  readonly code: number
  /**
   * The reason of the Status, such as `Conflict`, `Forbidden` or `NotFound`. See
   * `k8s.io/apimachinery/pkg/apis/meta/v1`.
   */
  readonly reason: string
  /**
   * The stable name of the failure. Check this code instead of the message. Absent if kube-apiserver sent
   * the Status.
   *
   * @example
   * ```ts
   * const read = await mintonce.get(address)
   * const isMissing = !read.ok && read.failure.kind === 'status' && read.failure.failureCode === 'CredentialNotFound'
   * ```
   */
  readonly failureCode?: FailureCode
  /** Explains what to do. Never contains a password. */
  readonly message: string
}

/** A response that came from a proxy or could not be understood. Its body is discarded. */
export interface ForeignAnswer {
  readonly kind: 'foreign'
  /** The HTTP status. Browsers report a redirect as 0. */
  readonly code: number
  readonly reason: 'NotReached' | 'NotUnderstood'
  readonly message: string
  /** Set if kube-apiserver's aggregation layer reports that the request never reached the mint service. */
  readonly undelivered?: true
}

/** No response arrived. Unless `neverSent` is set, the change might have been stored. */
export interface Silence {
  readonly kind: 'silence'
  readonly reason: 'NoAnswer'
  readonly message: string
  /** An error code such as `ECONNREFUSED`. `NO_CREDENTIALS` means no usable token; `BAD_PORT` a port that fetch blocks. */
  readonly code?: string
  readonly neverSent?: true
}

/** Why a call failed. `kind` tells the three cases apart. */
export type ClientFailure = Refusal | ForeignAnswer | Silence

/** What went wrong, whether the change may have been stored, and what to do. */
export type Failure = ClientFailure & Outcome

/**
 * The result of a call: check `ok` first. `warnings` holds the response's Warning headers, even after a failure.
 *
 * @example
 * ```ts
 * const minted = await mintonce.mint(address)
 * for (const warning of minted.warnings) console.warn(warning)
 * if (minted.ok) await connect(minted.value.status.username, minted.value.status.password)
 * else if (minted.failure.outcome === 'unknown') console.error('The password may have changed: mint again.')
 * else console.error(`Nothing has changed: ${minted.failure.message}`)
 * ```
 */
export type Answer<T> =
  | { readonly ok: true; readonly value: T; readonly warnings: readonly string[] }
  | { readonly ok: false; readonly failure: Failure; readonly warnings: readonly string[] }
