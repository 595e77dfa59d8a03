/** Lets `mintonce demo` check a password against a stored SCRAM verifier without a database. */
import { createHash, createHmac, pbkdf2Sync } from 'node:crypto'

const SCRAM = /^SCRAM-SHA-256\$(\d+):([^$:]+)\$([^$:]+):([^$:]+)$/

/**
 * Whether PostgreSQL would accept this password (RFC 5802, section 3; RFC 7677). Deliberately independent of
 * `src/formats`, so that it can catch a bug there.
 */
export function scramAccepts(verifier: string, password: string): boolean {
  const [, iterations, salt = '', storedKey = '', serverKey = ''] = SCRAM.exec(verifier) ?? []
  if (iterations === undefined) return false
  const salted = pbkdf2Sync(password, Buffer.from(salt, 'base64'), Number(iterations), 32, 'sha256')
  const hmac = (text: string) => createHmac('sha256', salted).update(text).digest()
  const clientHash = createHash('sha256').update(hmac('Client Key')).digest('base64')
  return clientHash === storedKey && hmac('Server Key').toString('base64') === serverKey
}
