/** Keeps `kubectl revoke TEAM` from passing for a revocation of the whole team. */
import type { Issued } from '../client/client.ts'
import type { Calls } from './calls.ts'
import type { Issue } from './command-line.ts'
import { type Attempt, EXIT, type Exit } from './exit-codes.ts'
import { passwordStateOf } from './revoke-all/choose.ts'
import { LIST_TIMEOUT_MS } from './revoke-all/context.ts'
import { revokeCommand } from './revoke-command.ts'

/**
 * Judges a revocation by a caller who has no account in the team. It fails if other members have passwords, because the
 * caller probably meant those. A caller who may not list Credentials is a member, and meant their own.
 */
export async function checkOthersInTeam(
  command: Issue & Attempt,
  issued: Issued,
  calls: Calls,
): Promise<Exit> {
  const { name: team, timeoutMs } = command
  const listed = await calls.list(false, timeoutMs ?? LIST_TIMEOUT_MS)
  if (!listed.ok && listed.code === EXIT.forbidden) return { code: EXIT.done, lines: [] }
  if (!listed.ok) {
    const doubt = `Nothing was revoked, and other members of ${team} may have passwords.`
    return { code: listed.code, lines: [...listed.lines, doubt] }
  }
  const hasOthers = listed.value.some(
    (each) => passwordStateOf(each, { team }) === 'live' && each.spec.person !== issued.status.person,
  )
  if (!hasOthers) return { code: EXIT.done, lines: [] }
  return {
    code: EXIT.notFound,
    lines: [
      `error: you have no account in the team ${team}, so nothing was revoked. To revoke the passwords of all its members, run:`,
      `  ${revokeCommand(['--everyone', team], command)}`,
    ],
  }
}
