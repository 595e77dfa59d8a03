/**
 * Asks Kubernetes whether an authenticated caller may do something. Handlers call this as `services.authorize`. The
 * *front proxy* is kube-apiserver, when it forwards a request to the mint service through an APIService.
 */
import type { Access } from '../core/failure.ts'
import { fail, ok, type Result } from '../core/result.ts'
import type { Kube, KubeCallOptions, Subject } from '../k8s/kube.ts'
import type { Caller } from './authenticator.ts'

export interface AuthorizeOptions extends KubeCallOptions {
  /** Whether kube-apiserver authorizes the same access before it forwards such a request. */
  readonly isAskedUpstream?: boolean
}

/** The group to which kube-apiserver allows everything (`k8s.io/apiserver/pkg/authentication/user`). */
const MASTERS = 'system:masters'

/**
 * Authorizes a caller with a SubjectAccessReview. Answers are never cached. Fails with `forbidden` unless
 * access is allowed; if the review itself fails, that failure is passed on.
 */
export const createAuthorize =
  ({ kube }: { readonly kube: Pick<Kube, 'reviewAccess'> }) =>
  async (
    caller: Caller,
    access: Access,
    { isAskedUpstream = false, ...options }: AuthorizeOptions = {},
  ): Promise<Result<undefined>> => {
    const reviewed = await kube.reviewAccess(toSubject(caller, isAskedUpstream), access, options)
    if (!reviewed.ok) return reviewed
    return reviewed.value === true
      ? ok(undefined)
      : fail({ reason: 'forbidden', user: caller.username, access })
  }

/**
 * Returns the subject of the access review for a caller. HTTP trims header values (RFC 9110, section 5.5), so the
 * harmless group " system:masters" arrives from the front proxy as the real one. It therefore counts only if
 * kube-apiserver, which saw the original name, has already allowed the same access.
 */
function toSubject(caller: Caller, isAskedUpstream: boolean): Subject {
  const { username, uid, groups, extra } = caller
  const isDoubtful = caller.vouchedBy === 'front-proxy' && !isAskedUpstream
  return { username, uid, groups: isDoubtful ? groups.filter((group) => group !== MASTERS) : groups, extra }
}
