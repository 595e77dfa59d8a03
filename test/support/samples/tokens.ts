/** Tokens in the shapes that cloud providers issue. None is signed. */
import { randomBytes } from 'node:crypto'

const MINUTES_15 = 900

export function rdsToken(expiresAt: Date): string {
  const signedAt = new Date(expiresAt.getTime() - MINUTES_15 * 1000)
  const query = new URLSearchParams({
    Action: 'connect',
    DBUser: 'mintonce',
    'X-Amz-Date': signedAt.toISOString().replace(/[-:]|\.\d+/g, ''),
    'X-Amz-Expires': String(MINUTES_15),
    'X-Amz-Security-Token': randomBytes(1100).toString('base64'),
    'X-Amz-Signature': randomBytes(32).toString('hex'),
  })
  return `orders.example.org:5432/?${query}`
}

export function azureToken(expiresAt: Date): string {
  const encode = (part: object) => Buffer.from(JSON.stringify(part)).toString('base64url')
  const claims = { exp: Math.floor(expiresAt.getTime() / 1000), groups: randomBytes(1200).toString('hex') }
  return [encode({ alg: 'RS256' }), encode(claims), randomBytes(256).toString('base64url')].join('.')
}

export const googleToken = (): string => `ya29.c.${randomBytes(750).toString('base64url')}`
