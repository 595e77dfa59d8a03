/**
 * The methods of `Kube` that ask the API server about identities and permissions: TokenReview to authenticate a caller,
 * SubjectAccessReview to authorize one, and SelfSubjectReview to learn the mint service's own username.
 */
import type { Log } from '../core/deps.ts'
import type { Access } from '../core/failure.ts'
import { isObject, type Json, own, textAt, textsOf } from '../core/json.ts'
import { fail, ok } from '../core/result.ts'
import { cutBytes } from '../core/text.ts'
import { type KubeCall, unexpectedResponse } from './call.ts'
import type { Kube, KubeCallOptions, Subject, TokenReviewStatus } from './kube.ts'
import { joinPath } from './names.ts'

/** The version of our own API, as an access review names it. */
const API_VERSION = 'v1alpha1'

export function createReviews(
  call: KubeCall,
  log?: Log,
): Pick<Kube, 'reviewToken' | 'reviewAccess' | 'whoAmI'> {
  /** Returns the review's `status`. A malformed response is a failure, not a denial. */
  async function review(group: string, kind: string, spec: Json, options?: KubeCallOptions) {
    const path = joinPath('apis', group, 'v1', `${kind.toLowerCase()}s`)
    const body = { apiVersion: `${group}/v1`, kind, spec }
    const what = `create ${kind}`
    const answer = await call({ method: 'POST', path, body, what, signal: options?.signal })
    if (!answer.ok) return answer
    const { status } = answer.value
    return answer.value.kind === kind && isObject(status) ? ok(status) : fail(unexpectedResponse(what, 201))
  }

  return {
    async reviewToken(token, audiences, options) {
      const status = await review('authentication.k8s.io', 'TokenReview', { token, audiences }, options)
      return status.ok ? ok(parseTokenStatus(status.value)) : status
    },
    async reviewAccess(subject, access, options) {
      const spec = toAccessSpec(subject, access)
      const status = await review('authorization.k8s.io', 'SubjectAccessReview', spec, options)
      if (!status.ok) return status
      const isAllowed = own(status.value, 'allowed') === true && own(status.value, 'denied') !== true
      const error = cutBytes(textAt(status.value, 'evaluationError') ?? '', 1000)
      if (error && !isAllowed)
        log?.('warn', 'access_review_error', { user: subject.username, ...access, error })
      return ok(isAllowed)
    },
    async whoAmI(options) {
      const status = await review('authentication.k8s.io', 'SelfSubjectReview', {}, options)
      if (!status.ok) return status
      const username = textAt(status.value, 'userInfo', 'username')
      return username ? ok(username) : fail(unexpectedResponse('create SelfSubjectReview', 201))
    },
  }
}

function parseTokenStatus(status: Json): TokenReviewStatus {
  const user = own(status, 'user')
  return {
    authenticated: own(status, 'authenticated'),
    audiences: textsOf(own(status, 'audiences')),
    user: {
      username: textAt(user, 'username') ?? '',
      uid: textAt(user, 'uid'),
      groups: textsOf(own(user, 'groups')),
      extra: extraOf(own(user, 'extra')),
    },
    error: textAt(status, 'error'),
  }
}

const extraOf = (extra: unknown): TokenReviewStatus['user']['extra'] =>
  isObject(extra)
    ? Object.fromEntries(Object.entries(extra).map(([key, values]) => [key, textsOf(values)]))
    : {}

function toAccessSpec({ username, uid, groups, extra }: Subject, access: Access): Json {
  const { verb, group, version = API_VERSION, resource, subresource, namespace, name } = access
  return {
    user: username,
    groups,
    uid,
    extra: Object.keys(extra).length === 0 ? undefined : extra,
    resourceAttributes: { verb, group, version, resource, subresource, namespace, name },
  }
}
