import type { Deps } from '../core/deps.ts'
import type { Failed } from '../core/result.ts'
import { ok, type Result } from '../core/result.ts'
import { isOneOf } from '../core/same-secret.ts'
import type { CallOptions, Kube } from '../k8s/kube.ts'
import { refuse } from './refuse.ts'
import { createTokenReviewAuthenticator } from './token-review.ts'

/** A sender of events and ticks needs one of the keys, or a token of one of these users for this audience. */
export interface EventSenders {
  readonly keys: readonly string[]
  readonly oidc: { readonly audience: string; readonly usernames: readonly string[] } | undefined
}

/** The request's bearer token, and the `mintoncekey` attribute of each of its events. */
export interface SentWith {
  readonly token: string | undefined
  /** Set when the Authorization header is malformed. */
  readonly refused?: Failed
  readonly keys: readonly string[]
  readonly signal?: AbortSignal
}

export type AuthenticateSender = (sent: SentWith) => Promise<Result<undefined>>

interface Options extends Pick<Deps, 'log'> {
  readonly kube: Pick<Kube, 'reviewToken'>
}

/**
 * Returns undefined when no senders are configured. Each event of a batch carries its own key, and all of
 * them must be valid.
 */
export function createEventSender(
  { keys, oidc }: EventSenders,
  options: Options,
): AuthenticateSender | undefined {
  if (keys.length === 0 && oidc === undefined) return undefined
  const byIdentity = oidc === undefined ? noIdentity : createByIdentity(oidc, options)
  return async (sent) => {
    const right = await Promise.all([...new Set(sent.keys)].map((key) => isOneOf(keys, key)))
    if (right.length > 0 && !right.includes(false)) return ok(undefined)
    const { token, refused, signal } = sent
    if (refused !== undefined) return refused
    if (token === undefined) return refuse('no token, and an event key is missing or wrong')
    if (await isOneOf(keys, token)) return ok(undefined)
    return byIdentity(token, signal === undefined ? {} : { signal })
  }
}

const noIdentity = async (): Promise<Result<undefined>> => refuse('the token is not an event key')

function createByIdentity(
  { audience, usernames }: NonNullable<EventSenders['oidc']>,
  { kube, log }: Options,
): (token: string, options: CallOptions) => Promise<Result<undefined>> {
  const { authenticate } = createTokenReviewAuthenticator({ kube, audiences: [audience], log })
  return async (token, options) => {
    const known = await authenticate({ token, ...options })
    if (!known.ok) return known
    const username = known.value?.username ?? ''
    return usernames.includes(username)
      ? ok(undefined)
      : refuse('the token does not belong to an event source')
  }
}
