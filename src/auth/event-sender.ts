/**
 * Authenticates the senders of hints and ticks, for `POST /events` and `POST /tick` in `platform/hints/routes.ts`. A
 * *key* is a shared secret from `MINTONCE_EVENTS_KEYS`, sent as a bearer token or as an attribute of a CloudEvent.
 */
import type { Deps } from '../core/deps.ts'
import { ok, type Result } from '../core/result.ts'
import { isOneOf } from '../core/same-secret.ts'
import type { Kube } from '../k8s/kube.ts'
import { type Presented, unauthenticated } from './authenticator.ts'
import { createTokenReviewAuthenticator } from './token-review.ts'

/** Who may send events and ticks. A sender needs one of the keys, or a token of one of these users for this audience. */
export interface EventSenders {
  readonly keys: readonly string[]
  readonly oidc: { readonly audience: string; readonly usernames: readonly string[] } | undefined
}

/** The request's bearer token, and the `mintoncekey` attribute of each of its events. */
export interface SentWith extends Pick<Presented, 'token' | 'rejection' | 'signal'> {
  readonly keys: readonly string[]
}

export type AuthenticateSender = (sent: SentWith) => Promise<Result<undefined>>

interface Options extends Pick<Deps, 'log'> {
  readonly kube: Pick<Kube, 'reviewToken'>
}

/**
 * Returns the function that authenticates a sender, or undefined if no senders are configured. Each event of a batch
 * carries its own key, and all of them must be valid.
 */
export function createEventSender(
  { keys, oidc }: EventSenders,
  options: Options,
): AuthenticateSender | undefined {
  if (keys.length === 0 && oidc === undefined) return undefined
  const tokenReview = oidc && createTokenReviewAuthenticator({ ...options, audiences: [oidc.audience] })
  return async (sent) => {
    const matches = await Promise.all([...new Set(sent.keys)].map((key) => isOneOf(keys, key)))
    if (matches.length > 0 && !matches.includes(false)) return ok(undefined)
    const { token, rejection } = sent
    if (rejection !== undefined) return rejection
    if (token === undefined) return unauthenticated('no token, and an event key is missing or wrong')
    if (await isOneOf(keys, token)) return ok(undefined)
    if (tokenReview === undefined) return unauthenticated('the token is not an event key')
    const caller = await tokenReview.authenticate(sent)
    if (!caller.ok) return caller
    const isSource = oidc?.usernames.includes(caller.value?.username ?? '')
    return isSource ? ok(undefined) : unauthenticated('the token does not belong to an event source')
  }
}
