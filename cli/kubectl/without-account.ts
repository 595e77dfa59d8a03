/** Judges `kubectl revoke TEAM` by a caller who has no account in the team, so that nothing was revoked. */
import { findBlocker } from '../../src/client/applied.ts'
import type { Credential, Issued } from '../../src/client/client.ts'
import { judgeAmong, mayLogIn } from '../../src/client/verdict.ts'
import type { Calls } from './calls.ts'
import type { Issue } from './command-line.ts'
import { type Attempt, EXIT, type Exit } from './exit-codes.ts'
import { passwordStateOf } from './revoke-all/choose.ts'
import { LIST_TIMEOUT_MS } from './revoke-all/context.ts'
import { revokeCommand } from './revoke-command.ts'
import { ASK_DOCTOR } from './wait.ts'

/** Fails if the caller may have meant the other members, or may have a password whose Secret was deleted. */
export async function judgeWithoutAccount(
  command: Issue & Attempt,
  issued: Issued,
  calls: Calls,
): Promise<Exit> {
  const others = await checkOthersInTeam(command, issued, calls)
  const blocker = findBlocker(issued)
  if (others.code !== EXIT.done || !blocker) return others
  return command.waitMs
    ? { code: EXIT.notApplied, lines: [`error: ${blocker.message}`, ASK_DOCTOR] }
    : { code: EXIT.done, lines: [`warning: ${blocker.message}`] }
}

/** Fails if another member's password may work. A caller who may not list Credentials is a member, and meant their own. */
async function checkOthersInTeam(command: Issue & Attempt, issued: Issued, calls: Calls): Promise<Exit> {
  const { name: team, timeoutMs } = command
  const listed = await calls.list(false, timeoutMs ?? LIST_TIMEOUT_MS)
  if (!listed.ok && listed.code === EXIT.forbidden) return { code: EXIT.done, lines: [] }
  if (!listed.ok) {
    const doubt = `Nothing was revoked, and other members of ${team} may have passwords.`
    return { code: listed.code, lines: [...listed.lines, doubt] }
  }
  const judge = judgeAmong(listed.value, Date.now())
  const mayWork = (each: Credential) =>
    passwordStateOf(each, { team }) !== 'unrelated' && mayLogIn(judge(each))
  const hasOthers = listed.value.some((each) => mayWork(each) && each.spec.person !== issued.status.person)
  if (!hasOthers) return { code: EXIT.done, lines: [] }
  return {
    code: EXIT.notFound,
    lines: [
      `error: you have no account in the team ${team}, so nothing was revoked. To revoke the passwords of all its members, run:`,
      `  ${revokeCommand(['--everyone', team], command)}`,
    ],
  }
}
