/** The rest of a revoke, once the user is locked: remove the password, end the sessions, and note that it is done. */
import { Refusal, refusalOf } from '../servers/errors.ts'
import type { Sweep } from './context.ts'
import { changeDespiteSessions } from './lock.ts'
import type { Finish } from './plan.ts'
import { endAllSessions } from './sessions.ts'

/** The user must be locked. Until this has succeeded, the revoke stays unfinished, and no mint unlocks the user. */
export async function finishRevoke(
  sweep: Sweep,
  username: string,
  { removal, finished, acceptsStoredCode }: Finish,
): Promise<void> {
  const { primary } = sweep
  const { endsSessions } = await sweep.checkLogin()
  const state = endsSessions ? 'The user is locked and has no session.' : 'The user is locked.'
  const refusal = await refusalOf(changeDespiteSessions(sweep, username, removal))

  // An event can delete itself and keep running, and a session can store code until it ends. So look twice.
  const before = await primary.findStoredCode(username)
  if (endsSessions) await endAllSessions(sweep, username)
  const [code, ...others] = before.length > 0 ? before : await primary.findStoredCode(username)

  if (refusal !== undefined)
    throw new Refusal(refusal.state, `${state} Its password could not be removed. ${refusal.message}`)
  if (code !== undefined && !acceptsStoredCode) {
    const more = others.length > 0 ? ` (and ${others.length} more)` : ''
    const danger = `${code.name}${more} could set its password again`
    throw new Refusal('Failed', `${state} No mint will unlock it, because ${danger}. ${code.remedy}`)
  }
  const note = code === undefined ? finished : { ...finished, unfinishedRevokeId: finished.revokeId }
  await primary.change(username, { do: 'note', note })
}
