/** Checks a password against the stored verifier, or by logging in if the admin user cannot read the verifier. */

import type { Query } from '../../../controllers/databases/postgresql/client.ts'
import type { ConnectedServer } from '../connect.ts'
import type { CheckPassword, UserCredentials } from '../credentials.ts'
import { matchesServerVerifier } from '../server-verifier.ts'
import { asAdmin, logIn } from './connection.ts'

/**
 * The maximum number of test logins for one user. More failed logins could set off an alert, or lock the user on a
 * server that counts them.
 */
const MAX_LOGINS_PER_USER = 2

/**
 * The SQLSTATEs that prove the password right, because the server checks CONNECT, whether the database exists, and the
 * connection limits only after the password.
 */
const AFTER_AUTHENTICATION = ['42501', '3D000', '53300']

/** Reads the verifiers by username. Empty if the admin user may not read them. */
export async function readVerifiers(query: Query): Promise<ReadonlyMap<string, string>> {
  const mayRead = (await query("SELECT WHERE has_table_privilege('pg_authid', 'SELECT')")).length > 0
  const sql = 'SELECT rolname AS name, rolpassword AS verifier FROM pg_authid WHERE rolpassword IS NOT NULL'
  const rows = mayRead ? await query<{ name: string; verifier: string }>(sql) : []
  return new Map(rows.map(({ name, verifier }) => [name, verifier]))
}

export function createPasswordCheck(connected: ConnectedServer, database: string): CheckPassword {
  let verifiers: Promise<ReadonlyMap<string, string>> | undefined
  const logins = new Map<string, number>()

  async function checkByLogin(credentials: UserCredentials): Promise<boolean | undefined> {
    const count = logins.get(credentials.username) ?? 0
    if (count >= MAX_LOGINS_PER_USER) return undefined
    logins.set(credentials.username, count + 1)

    const attempt = await logIn(connected, credentials, { database })
    if (!attempt.failure) attempt.session.close()
    if (!attempt.wasAskedForPassword) return undefined
    if (!attempt.failure || AFTER_AUTHENTICATION.includes(attempt.failure.code ?? '')) return true
    return attempt.failure.isWrongPassword ? false : undefined
  }

  return async (credentials, mayLogIn) => {
    const { username, password } = connected.endpoint
    if (credentials.username === username && password !== undefined) return credentials.password === password
    verifiers ??= asAdmin(connected, undefined, readVerifiers)
    const verifier = (await verifiers).get(credentials.username)
    const verdict = verifier === undefined ? undefined : await matchesServerVerifier(verifier, credentials)
    return verdict ?? (mayLogIn ? checkByLogin(credentials) : undefined)
  }
}
