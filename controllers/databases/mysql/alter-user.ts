/** The SQL for each change of a user. */
import { settleAll } from '../../core/settle.ts'
import type { Change } from '../change.ts'
import { coalesce } from '../coalesce.ts'
import { Denied, Rejection, rejectionOf } from '../errors.ts'
import { writeMarker } from '../ownership-marker.ts'
import type { Privilege } from '../privilege.ts'
import { identifier } from './client.ts'
import { forgetDefiners } from './definers.ts'
import { accountOf, PRIVILEGES, patternOf } from './names.ts'
import { findHosts, findPrivilegesByWildcard } from './read-users.ts'
import { withTlsRequirement } from './require-tls.ts'
import type { Dialect, Server } from './server.ts'

/** Inserts or replaces a marker. The parameters are the username and then the marker's text twice. */
export const WRITE_MARKER =
  'INSERT INTO mintonce.users (username, note) VALUES (?, ?) ON DUPLICATE KEY UPDATE note = ?'

export const storeMarker = ({ query }: Server, key: string, marker: string) =>
  query(WRITE_MARKER, [key, marker, marker])

export async function applyChange(server: Server, username: string, planned: Change): Promise<void> {
  const change =
    planned.do === 'create' && planned.tlsRequirement
      ? { ...planned, marker: await withTlsRequirement(server, planned.marker, planned.tlsRequirement) }
      : planned
  if (change.do === 'lock') return lock(server, username, change.sparesOtherHosts)
  // The marker comes first, so that a crash never leaves a user without an owner. The next reconciliation completes the
  // change.
  const [, statements] = await settleAll([
    'marker' in change && storeMarker(server, username, writeMarker(change.marker)),
    statementsOf(server, username, change),
  ])
  if ('privileges' in change)
    return changePrivileges(server, username, change.do === 'grant', change.privileges)

  for (const sql of statements) await alter(server, sql, verifiersIn(change))
}

async function alter(server: Server, sql: string, verifiers: readonly string[] = []): Promise<void> {
  await server.query(sql, [], verifiers).catch((error: unknown) => {
    if (!(error instanceof Denied)) throw error
    const grant = `GRANT CREATE USER ON *.* TO ${server.adminUser.account};`
    throw new Rejection(
      'Failed',
      `${error.message} If the user is an administrator, lock it manually. Otherwise run: ${grant}`,
    )
  })
}

/** Somebody may have moved the user to another host or created its name there, so a new revocation locks it at every host. */
async function lock(server: Server, username: string, sparesOtherHosts = false): Promise<void> {
  // Discard the cached definers, because the user may have created stored code since the last search.
  forgetDefiners(server)
  const hosts = sparesOtherHosts ? ['%'] : await findHosts(server, username)
  const accounts = hosts.map((host) => accountOf(username, host))
  if (accounts.length === 0 || (await lockWithOthers(server, accounts))) return
  for (const account of accounts) await alter(server, toLock([account]))
}

const toLock = (accounts: readonly string[]): string => `ALTER USER ${accounts.join(', ')} ACCOUNT LOCK`

const lockers = new WeakMap<Server, (accounts: readonly string[]) => Promise<boolean>>()

/**
 * Locks the accounts of overlapping calls in one statement, because each ALTER USER can wait for the disk several times.
 * Returns false if the caller must lock its own: it is alone, or one account may have failed the others.
 */
function lockWithOthers(server: Server, accounts: readonly string[]): Promise<boolean> {
  const lockAll = async (lists: readonly (readonly string[])[]) =>
    lists.length > 1 && (await rejectionOf(server.query(toLock(lists.flat())))) === undefined
  return lockers.getOrInsertComputed(server, () => coalesce(lockAll))(accounts)
}

/**
 * Returns the statements for a change other than a lock. They change nothing at another host, because that account may be
 * somebody else's, and its password could not be restored.
 */
async function statementsOf(server: Server, username: string, change: Change): Promise<readonly string[]> {
  const isPartOfRevoke = change.do === 'removePassword' || (change.do === 'setPasswords' && change.isLocked)
  // A user that was dropped or moved to another host has no account at '%', and its revocation must still finish.
  if (isPartOfRevoke && !(await findHosts(server, username)).includes('%')) return []
  const sql = statementOf(server.dialect, accountOf(username), change)
  return sql === undefined ? [] : [sql]
}

function verifiersIn(change: Change): readonly string[] {
  if ('verifiers' in change) return change.verifiers
  return 'verifier' in change ? [change.verifier] : []
}

/**
 * Returns the statement for a change to one account, if it needs one. Setting a password leaves PASSWORD EXPIRE
 * unchanged, because an administrator may have given the user an interval.
 */
function statementOf(dialect: Dialect, account: string, change: Change): string | undefined {
  const setVerifier = (verifier: string) =>
    `ALTER USER ${account} ${dialect.identified(verifier)}${dialect.discardOthers(account)}`
  switch (change.do) {
    case 'create': {
      const requirement = change.marker.requiresTls ? ' REQUIRE SSL' : ''
      return `CREATE USER ${account} ${dialect.identified(dialect.noPassword)}${requirement} PASSWORD EXPIRE NEVER ACCOUNT LOCK`
    }
    case 'allowPlaintext':
      return `ALTER USER ${account} REQUIRE NONE`
    case 'removePassword':
      return `${setVerifier(dialect.noPassword)} ACCOUNT LOCK`
    case 'removeLifetime':
      return `ALTER USER ${account} PASSWORD EXPIRE NEVER`
    case 'setPassword':
      return `${setVerifier(change.verifier)} ACCOUNT UNLOCK`
    case 'setPasswords': {
      const [newer = dialect.noPassword, older] = change.verifiers.toReversed()
      const lock = change.isLocked ? 'LOCK' : 'UNLOCK'
      return `ALTER USER ${dialect.setBoth(account, newer, older)} ACCOUNT ${lock}`
    }
    case 'unlock':
      return `ALTER USER ${account} ACCOUNT UNLOCK`
    default:
      return undefined
  }
}

async function changePrivileges(
  server: Server,
  username: string,
  isGrant: boolean,
  privileges: readonly Privilege[],
) {
  const account = accountOf(username)
  const change = (what: string, option: string) =>
    server
      .query(isGrant ? `GRANT ${what} TO ${account}` : `REVOKE ${what} FROM ${account}`)
      .catch((error: unknown) => {
        if (!(error instanceof Denied)) throw error
        const grant = `GRANT ${what} TO ${server.adminUser.account} WITH ${option} OPTION;`
        throw new Rejection('Failed', `${error.message} Run as an administrator: ${grant}`)
      })

  const onDatabases = privileges.filter((grant) => 'privilege' in grant)
  for (const [database, group] of Map.groupBy(onDatabases, (grant) => grant.database)) {
    // A first grant on exactly this database overrides a wildcard grant, so it must repeat the privileges of that grant.
    const kept = isGrant ? await findPrivilegesByWildcard(server, username, database) : []
    const names = PRIVILEGES.filter(
      (name) => kept.includes(name) || group.some((grant) => grant.privilege === name),
    )
    await change(`${names.join(', ')} ON ${identifier(patternOf(server, database))}.*`, 'GRANT')
  }
  const roles = privileges.filter((grant) => 'memberOf' in grant)
  for (const role of roles) await change(accountOf(role.memberOf), 'ADMIN')
  // A session gets only the default roles.
  if (isGrant && roles.length > 0) await server.query(`ALTER USER ${account} DEFAULT ROLE ALL`)
}
