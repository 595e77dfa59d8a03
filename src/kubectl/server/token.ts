/** Reads the claims of the caller's own token, without verifying it. Only the mint service decides whether it is valid. */
import { hash } from 'node:crypto'
import { own, parseJson, textAt } from '../../core/json.ts'
import { toTimestamp } from '../../core/text.ts'

/** Undefined unless the token is a JSON Web Token. */
const claimsOf = (token: string): unknown =>
  parseJson(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString())

/** A digest that differs for each identity, and stays the same when a JSON Web Token is renewed. */
export function identifyToken(token: string): string {
  const claims = claimsOf(token)
  const subject = textAt(claims, 'sub')
  return hash('sha256', JSON.stringify(subject ? [textAt(claims, 'iss'), subject] : [token]))
}

/** Explains a 401. The mint service gives a reason only for a wrong audience, so this adds the expiry time. */
export function explainRejection(token: string, serverMessage: string | undefined, now: number): string {
  const hint = serverMessage?.replace(/^Unauthorized(: |$)/, '').replaceAll(token, '[token]')
  const expiry = own(claimsOf(token), 'exp')
  if (typeof expiry === 'number' && expiry > 0 && expiry * 1000 <= now)
    return `the token of --token-file expired at ${toTimestamp(expiry * 1000)}: ${hint || 'get a new one'}`
  const advice =
    'check that it comes from the cluster of this server, or from an issuer that the server trusts. The log of the mint service has the reason'
  return `the server rejected the token of --token-file: ${hint || advice}`
}
