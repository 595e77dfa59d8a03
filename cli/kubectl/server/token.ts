/** Reads the caller's own token, without verifying it. Only the mint service decides whether it is valid. */
import { hash } from 'node:crypto'
import { isBearerToken } from '../../../src/core/headers.ts'
import { own, textAt } from '../../../src/core/json.ts'
import { readClaims } from '../../../src/core/jwt.ts'
import { toTimestamp } from '../../../src/core/text.ts'

/** Provides the tokens of `--token-file` or `--token-command`. Its functions never reject. */
export interface TokenSource {
  readonly flag: '--token-file' | '--token-command'
  /** The token for the next request. */
  readonly get: () => Promise<string>
  /** Tries once to get another token in place of one that the mint service has rejected. May return the same token. */
  readonly replace?: (rejected: string) => Promise<string>
  /** Lets the next renewal use the terminal. */
  readonly allowSignIn?: () => void
  /** Why the last attempt to renew the token has failed, if it has. */
  readonly describeFailure?: () => string | undefined
}

/** Names the form of a text that is not a token, without quoting it. */
export function findTokenProblem(text: string): string | undefined {
  if (/^[[{]/.test(text)) return 'it is a JSON document. Extract only the token, for example with jq -r'
  if (/^["']/.test(text)) return 'it is in quotes. Remove them, for example with the -r of jq'
  if (text === 'null' || text === 'undefined')
    return `it is the word "${text}". Check the request for the token, and the name of the field that is extracted`
  return isBearerToken(text) ? undefined : 'it must contain only the token, on one line and without "Bearer"'
}

/** When a JSON Web Token expires, in milliseconds. */
export function expiryOf(token: string): number | undefined {
  const expiry = own(readClaims(token), 'exp')
  return typeof expiry === 'number' && expiry > 0 ? expiry * 1000 : undefined
}

/** The issuer and the subject of a JSON Web Token, as one text. */
function identityOf(token: string): string | undefined {
  const claims = readClaims(token)
  const subject = textAt(claims, 'sub')
  return subject ? JSON.stringify([textAt(claims, 'iss'), subject]) : undefined
}

/** Whether the tokens are known to name different callers. Two opaque tokens are not. */
export const isOtherIdentity = (token: string, other: string): boolean =>
  identityOf(token) !== identityOf(other)

/** A digest that differs for each identity, and stays the same when a JSON Web Token is renewed. */
export const identifyToken = (token: string): string =>
  hash('sha256', identityOf(token) ?? JSON.stringify([token]))

/** Explains a 401. The mint service gives a reason only for a wrong audience, so this adds the expiry time. */
export function explainRejection(
  token: string,
  { flag, describeFailure }: TokenSource,
  serverMessage: string | undefined,
): string {
  const failure = describeFailure?.()
  const hint = failure
    ? `it was not renewed, because ${failure}`
    : serverMessage?.replace(/^Unauthorized(: |$)/, '').replaceAll(token, '[token]')
  const expiry = expiryOf(token)
  if (expiry !== undefined && expiry <= Date.now()) {
    const advice =
      flag === '--token-file'
        ? 'get a new one, or use --token-command'
        : 'check that the command gets a new one'
    return `the token of ${flag} expired at ${toTimestamp(expiry)}: ${hint || advice}`
  }
  const advice =
    'check that it comes from the cluster of this server, or from an issuer that the server trusts. The log of the mint service has the reason'
  return `the server rejected the token of ${flag}: ${hint || advice}`
}
