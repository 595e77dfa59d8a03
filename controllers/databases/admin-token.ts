/**
 * Explains a rejected admin token, which is a short-lived cloud credential that `adminAuth: token` uses as the admin
 * password. Servers report an expired token like any other wrong password.
 */
import { at } from '../../src/core/json.ts'
import { readClaims } from '../../src/core/jwt.ts'
import { fieldAt, type Message, message } from '../core/message.ts'

const PAGE = 'docs/databases/admin-user.md'

/** Returns the expiry time of an RDS token in milliseconds, or NaN. Such a token is a presigned URL without its scheme. */
function readRdsExpiry(token: string): number {
  const query = new URLSearchParams(token.split('?')[1])
  const signedAt = query.get('X-Amz-Date')?.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)/, '$1-$2-$3T$4:$5:')
  return Date.parse(signedAt ?? '') + Number(query.get('X-Amz-Expires') ?? Number.NaN) * 1000
}

/** Returns the expiry time of a JWT, such as an Azure token, in milliseconds. NaN for any other token. */
function readJwtExpiry(token: string): number {
  const seconds = at(readClaims(token), 'exp')
  return typeof seconds === 'number' ? seconds * 1000 : Number.NaN
}

/** Returns the token's expiry time. Undefined for an opaque token, such as Google's. */
const readExpiry = (token: string): Date | undefined =>
  [readRdsExpiry(token), readJwtExpiry(token)]
    .map((time) => new Date(time))
    .find((date) => !Number.isNaN(date.getTime()))

/** Returns advice for a token that the server has rejected. The advice reveals only the token's expiry time. */
export function adviseOnRejectedToken(token = ''): Message {
  const subject = message`The token in ${fieldAt('server.adminSecret')}`
  const checkCronJob = `Check the CronJob that refreshes it (see ${PAGE}).`
  const checkIdentity = 'that it was issued for this server and user, and that the cloud identity may log in'
  const expiry = readExpiry(token)
  if (!expiry)
    return message`${subject} may have expired. ${checkCronJob} If it is current, check ${checkIdentity}.`
  if (expiry.getTime() > Date.now())
    return message`${subject} has not expired. Check ${checkIdentity} (see ${PAGE}).`
  return message`${subject} expired at ${expiry.toISOString().replace('.000', '')}. ${checkCronJob}`
}
