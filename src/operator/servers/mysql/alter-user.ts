/** The SQL for each change of a user. */
import type { Change, Right } from '../connection.ts'
import { Denied, Refusal } from '../errors.ts'
import { writeNote } from '../ownership-marker.ts'
import { identifier } from './client.ts'
import { accountOf, PRIVILEGES, patternOf } from './names.ts'
import { findHosts, findPrivilegesByWildcard } from './read-users.ts'
import type { Dialect, Server } from './server.ts'

export const WRITE_NOTE =
  'INSERT INTO mintonce.users (username, note) VALUES (?, ?) ON DUPLICATE KEY UPDATE note = ?'

export async function applyChange(server: Server, username: string, change: Change): Promise<void> {
  if ('note' in change) {
    // The note comes first, so a crash never leaves a user without its owner. The next pass sees what is missing.
    const note = writeNote(change.note)
    await server.query(WRITE_NOTE, [username, note, note])
  }
  if ('rights' in change) return changeRights(server, username, change.do === 'grant', change.rights)

  for (const sql of await statementsOf(server, username, change)) {
    await server.query(sql, [], verifiersIn(change)).catch((error: unknown) => {
      if (!(error instanceof Denied)) throw error
      const grant = `GRANT CREATE USER ON *.* TO ${server.login.account};`
      throw new Refusal(
        'Failed',
        `${error.message} If the user is an administrator, lock it by hand. Otherwise run: ${grant}`,
      )
    })
  }
}

/**
 * Somebody may have renamed the user to another host, or created its name there. A new revoke locks each of them. The
 * operator changes nothing else at another host, because that password may be somebody's only copy.
 */
async function statementsOf(server: Server, username: string, change: Change): Promise<readonly string[]> {
  if (change.do === 'lock') {
    const hosts = change.sparesOtherHosts ? ['%'] : await findHosts(server, username)
    return hosts.map((host) => `ALTER USER ${accountOf(username, host)} ACCOUNT LOCK`)
  }
  const isPartOfRevoke = change.do === 'removePassword' || (change.do === 'setPasswords' && change.isLocked)
  if (isPartOfRevoke && !(await findHosts(server, username)).includes('%')) return []
  const sql = statementOf(server.dialect, accountOf(username), change)
  return sql === undefined ? [] : [sql]
}

function verifiersIn(change: Change): readonly string[] {
  if ('verifiers' in change) return change.verifiers
  return 'verifier' in change ? [change.verifier] : []
}

/** A new password leaves PASSWORD EXPIRE as it is, because an administrator may have given the user an interval. */
function statementOf(dialect: Dialect, account: string, change: Change): string | undefined {
  const setVerifier = (verifier: string) =>
    `ALTER USER ${account} ${dialect.identified(verifier)}${dialect.discardOthers(account)}`
  switch (change.do) {
    case 'create':
      return `CREATE USER ${account} ${dialect.identified(dialect.noPassword)} PASSWORD EXPIRE NEVER ACCOUNT LOCK`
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

async function changeRights(server: Server, username: string, isGrant: boolean, rights: readonly Right[]) {
  const account = accountOf(username)
  const change = (what: string, option: string) =>
    server
      .query(isGrant ? `GRANT ${what} TO ${account}` : `REVOKE ${what} FROM ${account}`)
      .catch((error: unknown) => {
        if (!(error instanceof Denied)) throw error
        const grant = `GRANT ${what} TO ${server.login.account} WITH ${option} OPTION;`
        throw new Refusal('Failed', `${error.message} Run as an administrator: ${grant}`)
      })

  const privileges = rights.filter((right) => 'privilege' in right)
  for (const [database, group] of Map.groupBy(privileges, (right) => right.database)) {
    const kept = isGrant ? await findPrivilegesByWildcard(server, username, database) : []
    const names = PRIVILEGES.filter(
      (name) => kept.includes(name) || group.some((right) => right.privilege === name),
    )
    await change(`${names.join(', ')} ON ${identifier(patternOf(server, database))}.*`, 'GRANT')
  }
  const roles = rights.filter((right) => 'memberOf' in right)
  for (const role of roles) await change(accountOf(role.memberOf), 'ADMIN')
  // A session gets only the default roles.
  if (isGrant && roles.length > 0) await server.query(`ALTER USER ${account} DEFAULT ROLE ALL`)
}
