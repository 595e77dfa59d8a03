/**
 * Asks Kubernetes who a bearer token belongs to. This is the last authenticator, so it gets every token that is not
 * from a configured OIDC issuer, such as a ServiceAccount's. `event-sender.ts` uses it too, with another audience.
 */
import type { Deps } from '../core/deps.ts'
import { own, textAt } from '../core/json.ts'
import { ok, type Result } from '../core/result.ts'
import { cutBytes } from '../core/text.ts'
import type { Kube, TokenReviewStatus } from '../k8s/kube.ts'
import {
  type Authenticator,
  askForAudience,
  type Caller,
  isAnonymous,
  isCleanName,
  unauthenticated,
  withAuthenticated,
} from './authenticator.ts'
import { unverifiedClaims } from './claims.ts'

export interface TokenReviewAuthenticatorOptions extends Pick<Deps, 'log'> {
  readonly kube: Pick<Kube, 'reviewToken'>
  /** The accepted audiences. A token must have at least one of them. */
  readonly audiences: readonly string[]
}

const MAX_ERROR_BYTES = 512
/** The minimum length of a token part that is redacted. Shorter parts reveal nothing, and would match ordinary text. */
const MIN_PART_LENGTH = 8

/**
 * Authenticates a bearer token with a TokenReview, which also detects deleted ServiceAccounts and pods. It
 * never passes a token to the next authenticator. An API server failure is returned as such, not as a 401.
 */
export function createTokenReviewAuthenticator(options: TokenReviewAuthenticatorOptions): Authenticator {
  const { kube, audiences, log } = options
  return {
    name: 'token-review',
    async authenticate({ token, signal }) {
      if (token === undefined) return ok(undefined)
      const reviewed = await kube.reviewToken(token, audiences, signal === undefined ? {} : { signal })
      if (!reviewed.ok) return reviewed
      const { error } = reviewed.value
      if (error) log('info', 'token_review_error', { error: withoutToken(error, token) })
      return readReviewedCaller(reviewed.value, token, audiences)
    },
  }
}

/**
 * Returns the caller that a TokenReview reports. It checks the audiences too, because an API server that ignores them
 * accepts tokens meant for other services.
 */
function readReviewedCaller(
  status: TokenReviewStatus,
  token: string,
  wanted: readonly string[],
): Result<Caller> {
  if (status.authenticated !== true) {
    const hint = lacksAudience(token, wanted) ? audienceHint(token, wanted) : undefined
    return unauthenticated('the TokenReview rejected the token', hint)
  }
  if (!wanted.some((audience) => status.audiences.includes(audience))) {
    return unauthenticated('the token is for another audience', audienceHint(token, wanted))
  }
  const { username, groups, uid, extra } = status.user
  if (username === '') return unauthenticated('the TokenReview has no username')
  if (isAnonymous({ username, groups })) {
    return unauthenticated('the TokenReview names the anonymous user')
  }
  if (![username, uid ?? '', ...groups].every(isCleanName)) {
    return unauthenticated('a name in the TokenReview has white space or control characters')
  }
  return ok({ username, uid: uid || undefined, groups: withAuthenticated(groups), extra })
}

/**
 * Whether the token is a JWT without any of the wanted audiences. `aud` is a string or a list of strings (RFC 7519,
 * section 4.1.3). An opaque token may have any audience.
 */
function lacksAudience(token: string, wanted: readonly string[]): boolean {
  const claims = unverifiedClaims(token)
  return claims !== undefined && !wanted.some((audience) => [own(claims, 'aud')].flat().includes(audience))
}

/**
 * Explains how to get a token with the right audience. Not every caller can get such a token. For example, a Cozystack
 * tenant may not create one.
 */
const audienceHint = (token: string, wanted: readonly string[]): string =>
  textAt(unverifiedClaims(token), 'sub')?.startsWith('system:serviceaccount:')
    ? `${askForAudience(wanted)}: kubectl create token NAME --audience ${wanted[0]}; if that is forbidden, an administrator must allow you to create tokens for a ServiceAccount that may mint`
    : `${askForAudience(wanted)}; an administrator must also add its issuer to the mint service`

/** Redacts the token from the API server's error. */
function withoutToken(error: string, token: string): string {
  const parts = [token, ...token.split('.').filter((part) => part.length >= MIN_PART_LENGTH)]
  const redacted = parts.reduce((text, part) => text.replaceAll(part, '[token]'), error)
  return cutBytes(redacted, MAX_ERROR_BYTES)
}
