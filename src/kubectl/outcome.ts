/**
 * Turns the result of a wait into the exit code and the messages of `kubectl mint` and `kubectl revoke`. They succeed
 * only if the outcome holds, or if nobody could have found out. A command's cleanup has its own rules.
 */
import { SESSIONS_STAY } from '../core/kept-sessions.ts'
import type { Issue } from './command-line.ts'
import { EXIT, type Exit } from './exit-codes.ts'
import { ASK_DOCTOR, type Waited } from './wait.ts'

type Wait = Pick<Issue, 'isWaitExplicit'>

const UNLISTED_REPLICAS =
  'the user is locked, but its sessions may survive on a standby that the AccountSet does not list. Add each standby to spec.server.replicas, or set "replicas: []" if none serves clients'

/** Reports a change that the engine has not confirmed. Undefined if it has. `change` is the subject of the message. */
export function judgeUnconfirmed(change: string, waited: Waited, wait: Wait): Exit | undefined {
  if (!waited.but) return undefined
  const message = `${change} is stored, but ${waited.but}`
  return waited.isUnobservable && !wait.isWaitExplicit
    ? { code: EXIT.done, lines: [`note: ${message}`] }
    : { code: waited.code, lines: [`error: ${message}`] }
}

/** Returns the reasons why a session may have survived an applied revocation. */
export const explainSurvivors = ({ keepsSessions, hasUnlistedReplicas }: Waited): readonly string[] => [
  ...(keepsSessions ? [SESSIONS_STAY] : []),
  ...(hasUnlistedReplicas ? [UNLISTED_REPLICAS] : []),
]

/** Reports an applied revocation that a session may have survived. Undefined if none has. */
export function judgeSurvivors(waited: Waited, prefix = ''): Exit | undefined {
  const lines = explainSurvivors(waited).map((why) => `error: ${prefix}${why}`)
  return lines.length > 0 ? { code: EXIT.notReported, lines } : undefined
}

export const judgeMint = (waited: Waited, wait: Wait): Exit =>
  judgeUnconfirmed('the change', waited, wait) ?? {
    code: EXIT.done,
    lines: waited.missingRights ? [`warning: ${waited.missingRights}`] : [],
  }

export function judgeRevocation(change: string, waited: Waited, wait: Wait): Exit {
  const unconfirmed = judgeUnconfirmed(change, waited, wait)
  if (unconfirmed?.code === EXIT.done) return unconfirmed
  if (unconfirmed) {
    const advice = `The old password and its sessions may still work. ${ASK_DOCTOR}`
    return { ...unconfirmed, lines: [...unconfirmed.lines, advice] }
  }
  return judgeSurvivors(waited) ?? { code: EXIT.done, lines: waited.report ? [`${waited.report}.`] : [] }
}
