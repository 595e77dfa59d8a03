/**
 * Records each AccountSet's lookup user (`poolerAuth.user`), which PgBouncer logs in as to read verifiers, and keeps the
 * privileges in the schema limited to those users. `owner` identifies an AccountSet.
 */
import { Rejection } from '../../errors.ts'
import { readMarker } from '../../ownership-marker.ts'
import type { AdminUser } from '../admin-user.ts'
import { identifier, literal, type Query } from '../client.ts'
import { printSql } from '../printed-sql.ts'
import { LOOKUP_USERS } from './names.ts'
import { FUNCTION_TARGET, SCHEMA_TARGET, type SchemaObject, type SchemaState } from './schema.ts'

/** The privilege that a lookup user needs on each object. It has none on the tables. */
const PRIVILEGES: Readonly<Record<string, string>> = {
  [SCHEMA_TARGET]: 'USAGE',
  [FUNCTION_TARGET]: 'EXECUTE',
}

/** Rejects if PgBouncer could not, or should not, log in as this user. */
export function requireLookupUser(name: string, adminUser: AdminUser, state: SchemaState): void {
  const user = `The user ${identifier(name)} in poolerAuth.user`
  const reject = (problem: string) => new Rejection('Failed', `${user} ${problem}`)
  const run = (sql: string) => `Run as an administrator: ${printSql([sql])}`
  if (name === adminUser.name) throw reject('is the admin user. Create a separate user for PgBouncer.')
  if (state.lookupUser === null) throw reject('does not exist. Create it, as in docs/databases/pgbouncer.md.')
  const owner = readMarker(state.lookupUser.comment)?.owner
  if (owner !== undefined)
    throw reject(
      `is managed by the AccountSet ${owner}. Anyone who can mint its password could read every verifier. Create a separate user for PgBouncer.`,
    )
  if (!state.lookupUser.canLogIn)
    throw reject(`cannot log in. ${run(`ALTER ROLE ${identifier(name)} LOGIN`)}`)
  if (!state.lookupUser.mayConnect) {
    const grant = `GRANT CONNECT ON DATABASE ${identifier(state.database)} TO ${identifier(name)}`
    throw reject(`cannot connect to the admin database. ${run(grant)}`)
  }
}

interface Registration {
  readonly accountSet: string
  readonly lookupUser: string
  readonly exists: boolean
}

const REGISTRATIONS = `
  SELECT account_set AS "accountSet", lookup_user AS "lookupUser",
    EXISTS (SELECT FROM pg_roles WHERE rolname = lookup_user) AS exists
  FROM ${LOOKUP_USERS}`

/**
 * Records the AccountSet's lookup user, or removes the record if `lookupUser` is undefined. Then limits the privileges in
 * the schema to the recorded users. Writes nothing if everything is in sync.
 */
export async function syncLookupUsers(
  query: Query,
  { objects }: SchemaState,
  owner: string,
  lookupUser: string | undefined,
): Promise<void> {
  const registrations = await query<Registration>(REGISTRATIONS)
  const own = registrations.find(({ accountSet }) => accountSet === owner)
  const ofOthers = registrations.filter((each) => each !== own && each.exists).map((each) => each.lookupUser)
  const allowed = [...new Set(ofOthers.concat(lookupUser ?? []))]
  const statements = [
    ...(own?.lookupUser === lookupUser ? [] : [toRegister(owner, lookupUser)]),
    ...objects.flatMap((object) => planGrants(object, allowed)),
  ]
  if (statements.length > 0) await query(statements.join('; '))
}

function toRegister(owner: string, lookupUser: string | undefined): string {
  if (lookupUser === undefined) return `DELETE FROM ${LOOKUP_USERS} WHERE account_set = ${literal(owner)}`
  return `INSERT INTO ${LOOKUP_USERS} VALUES (${literal(owner)}, ${literal(lookupUser)})
    ON CONFLICT (account_set) DO UPDATE SET lookup_user = excluded.lookup_user`
}

/**
 * The statements that leave only the `allowed` users with the needed privilege on the object. They also revoke what
 * default privileges or an administrator have granted.
 */
function planGrants({ target, grants }: SchemaObject, allowed: readonly string[]): readonly string[] {
  const needed = PRIVILEGES[target]
  const grantees = needed === undefined ? [] : allowed
  const excess = grants.filter(
    ({ grantee, privilege }) => privilege !== needed || grantee === null || !grantees.includes(grantee),
  )
  const missing = grantees.filter(
    (name) => !grants.some(({ grantee, privilege }) => grantee === name && privilege === needed),
  )
  return [
    ...excess.map(
      ({ grantee, privilege }) =>
        `REVOKE ${privilege} ON ${target} FROM ${grantee === null ? 'PUBLIC' : identifier(grantee)} CASCADE`,
    ),
    ...missing.map((name) => `GRANT ${needed} ON ${target} TO ${identifier(name)}`),
  ]
}
