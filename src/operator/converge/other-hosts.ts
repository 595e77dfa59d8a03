/**
 * MySQL and MariaDB: a revoked user's name is unlocked at a host other than '%'. A new revoke locks it there too, since
 * the user may have been renamed. An account that appears after the revoke probably belongs to somebody else.
 */
import { isRevoked, passwordsOf } from '../database.ts'
import type { FoundUser, Note } from '../servers/connection.ts'
import { SERVERS } from '../servers/index.ts'
import { withoutPassword } from '../servers/ownership-marker.ts'
import { findNewRevoke } from './dual-password.ts'
import type { Plan, Situation } from './plan.ts'

function isRevokeFinished({ wanted }: Situation, found: FoundUser, note: Note): boolean {
  const { password, wasRevoked } = wanted
  if (wasRevoked) return true
  if (password.is !== 'dual') return password.is === 'revoked' && note.revokeId === password.id
  return (
    isRevoked(wanted) && !note.unfinishedRevokeId && findNewRevoke(password.accounts, found) === undefined
  )
}

/** Undefined if this is not the case. The server does not show which account a session has, so none is looked for. */
export function planAroundOtherHosts(situation: Situation, found: FoundUser, note: Note): Plan | undefined {
  const { server, wanted } = situation
  const { openHosts = [] } = found
  const others = openHosts.filter((host) => host !== '%')
  if (others.length === 0 || !isRevokeFinished(situation, found, note)) return undefined

  if (openHosts.includes('%')) return { steps: [{ do: 'lock', sparesOtherHosts: true }] }
  if (found.verifiers?.length || note.passwordId !== undefined) {
    const [password] = passwordsOf(wanted)
    const revokeId = wanted.wasRevoked && password?.is === 'revoked' ? password.id : note.revokeId
    return { steps: [{ do: 'removePassword', note: { ...withoutPassword(note), revokeId } }] }
  }
  const where = `The name ${JSON.stringify(wanted.username)} can log in at another host than '%'.`
  const why =
    'That account was created or unlocked after the revoke, so the operator leaves it and its sessions alone.'
  const sql = SERVERS[server.engine].lockSql(wanted.username, others)
  return {
    steps: [],
    warnings: [`${where} ${why} Rename it, or lock it as an administrator: ${sql}`],
    sparesSessions: true,
  }
}
