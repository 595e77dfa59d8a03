/** Converts an error response of the Kubernetes API into a `KubeFailure`, for `call.ts`. */
import type { KubeFailure } from '../core/failure.ts'
import { at, textAt } from '../core/json.ts'

const MAX_RETRY_AFTER_SECONDS = 60

interface RejectedCall {
  readonly method: string
  readonly path: string
  readonly what: string
}

/** Why the API server rejected a call, from its code and `metav1.Status`. The failure never quotes the message. */
export function parseRejection(
  call: RejectedCall,
  code: number,
  status: unknown,
  retryAfter: string | null,
): KubeFailure {
  if (code === 400 || code === 413) return { reason: 'kube_invalid', call: call.what }
  if (code === 401) return { reason: 'kube_unauthenticated' }
  if (code === 403) return forbidden(call, status)
  if (code === 404) return notFound(call, status)
  if (code === 409) return { reason: reasonOf(status) === 'AlreadyExists' ? 'kube_exists' : 'kube_conflict' }
  if (code === 410) return { reason: 'kube_expired' }
  if (code === 422) return invalid(call, status)
  if (code === 429) return { reason: 'kube_overloaded', retryAfterSeconds: secondsOf(retryAfter) }
  const webhook = WEBHOOK_FAILURE.exec(textAt(status, 'message') ?? '')?.[1]
  return { reason: 'kube_error', call: call.what, code, ...(webhook && { webhook }) }
}

/**
 * How kube-apiserver reports a fail-closed webhook that it could not call, or one that denied a request with a 5xx code
 * (`k8s.io/apiserver/pkg/admission/plugin/webhook`). The rest of the message comes from the webhook, and may quote a Secret.
 */
const WEBHOOK_FAILURE = /^(?:Internal error occurred: failed calling|admission) webhook "([a-z0-9.-]{1,253})"/

const reasonOf = (status: unknown): string | undefined => textAt(status, 'reason')

const hasCause = (status: unknown, test: (cause: unknown) => boolean): boolean => {
  const causes = at(status, 'details', 'causes')
  return Array.isArray(causes) && causes.some(test)
}

/**
 * Returns the failure for a 403. Besides a missing permission, an exceeded quota and a terminating namespace also give
 * 403.
 */
function forbidden(call: RejectedCall, status: unknown): KubeFailure {
  const message = textAt(status, 'message') ?? ''
  const isTerminating =
    hasCause(status, (cause) => textAt(cause, 'reason') === 'NamespaceTerminating') ||
    message.endsWith('because it is being terminated')
  const namespace = namespaceOf(call.path)
  if (isTerminating && namespace !== undefined) return { reason: 'kube_namespace_terminating', namespace }
  const quota = /exceeded quota: ([a-z0-9.-]{1,253})/.exec(message)?.[1]
  if (quota !== undefined) return { reason: 'kube_quota_exceeded', quota }
  const readsSecrets = call.what === 'get Secret' || call.what === 'list Secrets'
  return {
    reason: 'kube_forbidden',
    call: call.what,
    ...(readsSecrets && namespace && { closedNamespace: namespace }),
  }
}

/**
 * Returns the failure for a 404: `kube_absent` if the Status names the object or, for a write, its namespace. Otherwise
 * it is `kube_not_served`, because a group version that is not served gives plain text.
 */
function notFound(call: RejectedCall, status: unknown): KubeFailure {
  const missing = reasonOf(status) === 'NotFound' ? textAt(status, 'details', 'name') : undefined
  const named = call.method === 'POST' ? undefined : namedIn(call.path)
  const namespace = call.method === 'GET' ? undefined : namespaceOf(call.path)
  if (missing !== undefined && (missing === named || missing === namespace)) return { reason: 'kube_absent' }
  return { reason: 'kube_not_served', groupVersion: groupVersionOf(call.path) }
}

/** The object's name in a path, with or without a subresource. */
const namedIn = (path: string): string | undefined =>
  /\/namespaces\/[^/]+\/[^/]+\/([^/]+)(?:\/[^/]+)?$/.exec(path)?.[1] ?? path.split('/').at(-1)

/** Returns the failure for a 422. It recognizes an immutable Secret by the message of Kubernetes' ValidateSecretUpdate. */
function invalid(call: RejectedCall, status: unknown): KubeFailure {
  if (isUnapplied(call, status)) return { reason: 'kube_conflict' }
  const isImmutable = hasCause(status, (cause) =>
    /field is immutable when `immutable` is set/.test(textAt(cause, 'message') ?? ''),
  )
  return isImmutable ? { reason: 'kube_immutable' } : { reason: 'kube_invalid', call: call.what }
}

/**
 * Whether a 422 means that a JSON patch could not be applied. A failed `test` or a missing path gives one that names
 * neither an object nor a field.
 */
const isUnapplied = (call: RejectedCall, status: unknown): boolean =>
  call.method === 'PATCH' &&
  at(status, 'details', 'name') === undefined &&
  at(status, 'details', 'causes') === undefined

/**
 * Parses a Retry-After header in seconds (RFC 9110, section 10.2.3), and caps the value. kube-apiserver never sends a
 * date.
 */
function secondsOf(retryAfter: string | null): number | undefined {
  if (retryAfter === null || !/^\d+$/.test(retryAfter)) return undefined
  return Math.min(Number(retryAfter), MAX_RETRY_AFTER_SECONDS)
}

export const namespaceOf = (path: string): string | undefined =>
  /\/namespaces\/([^/]+)\//.exec(`${path}/`)?.[1]

/** Returns the group version in a path: `<group>/<version>` for `/apis/<group>/<version>/…`, and `v1` for `/api/v1/…`. */
function groupVersionOf(path: string): string {
  const [, root, first = '', second = ''] = path.split('/')
  return root === 'api' ? first : `${first}/${second}`
}
