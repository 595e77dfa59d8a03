/** Authenticates the caller. front-proxy.ts, jwt.ts and token-review.ts each verify one kind of credential. */
import { ok, type Result } from '../core/result.ts'
import { type Authenticator, type Caller, type Presented, unauthenticated } from './authenticator.ts'

const SEND_TOKEN = 'send one header "Authorization: Bearer TOKEN"'

/**
 * Tries the authenticators in order, until one accepts or rejects. If none does, fails with
 * `unauthenticated`: there are no anonymous callers.
 */
export const createAuthenticate =
  (authenticators: readonly Authenticator[]) =>
  async (presented: Presented): Promise<Result<Caller>> => {
    for (const { name, authenticate } of authenticators) {
      const asked = await authenticate(presented)
      if (!asked.ok) return asked
      if (asked.value === undefined) continue
      // An access review could allow an empty username because of its groups.
      return asked.value.username === '' ? unauthenticated(`${name}: an empty username`) : ok(asked.value)
    }
    return presented.token === undefined
      ? unauthenticated('no credentials', SEND_TOKEN)
      : unauthenticated('no authenticator recognises the token')
  }

/**
 * Matches an Authorization header with one bearer token. The scheme is case-insensitive (RFC 9110, section 11.1). A
 * comma means that headers were joined.
 */
const BEARER = /^bearer +([!-+\--~]+)$/i

/**
 * Reads the bearer token (RFC 6750, section 2.1). Any other Authorization header is rejected rather than
 * ignored, because its sender expects to be identified by it.
 */
export function presentedBy(headers: Headers): Pick<Presented, 'token' | 'rejection'> {
  const header = headers.get('Authorization')
  if (header === null) return { token: undefined }
  const token = BEARER.exec(header.trim())?.[1]
  if (token !== undefined) return { token }
  const why = header.includes(',')
    ? 'more than one Authorization header, or a comma in it'
    : 'the Authorization header is not a bearer token'
  return {
    token: undefined,
    rejection: unauthenticated(why, SEND_TOKEN),
  }
}

/** Stops the chain when the Authorization header is malformed. */
export const authorizationHeader: Authenticator = {
  name: 'authorization-header',
  authenticate: async ({ rejection }) => rejection ?? ok(undefined),
}
