/**
 * Turns the result of a wait into the exit code and the messages of `kubectl mint` and `kubectl revoke`. They succeed
 * only if the outcome holds, or if nobody could have found out. A command's cleanup has its own rules.
 */
import { findBlocker } from '../client/applied.ts'
import type { Issued } from '../client/client.ts'
import { SESSIONS_STAY } from '../core/kept-sessions.ts'
import { UNLISTED_REPLICAS } from '../core/unchecked-replicas.ts'
import type { Issue } from './command-line.ts'
import { EXIT, type Exit } from './exit-codes.ts'
import { ASK_DOCTOR, notYet, type Waited } from './wait.ts'

type Wait = Pick<Issue, 'isWaitExplicit'>
type SessionFacts = Pick<Waited, 'keepsSessions' | 'hasUnlistedReplicas'>

export const MAY_STILL_WORK = `The old password and its sessions may still work. ${ASK_DOCTOR}`

/**
 * Adds what the response to a revocation has already shown. A caller who cannot follow the Credential must not succeed
 * if the password or a session is known to be at risk.
 */
export function withKnownDoubts(waited: Waited, issued: Issued): Waited {
  if (!waited.isUnobservable) return waited
  const blocker = findBlocker(issued)
  if (blocker) return notYet(blocker.message)
  const [survivors] = explainSurvivors(issued.status)
  return survivors ? { code: EXIT.notReported, but: `${waited.but}, and ${survivors}` } : waited
}

/** Reports a change that the engine has not confirmed. Undefined if it has. `change` is the subject of the message. */
export function judgeUnconfirmed(change: string, waited: Waited, wait: Wait): Exit | undefined {
  if (!waited.but) return undefined
  const message = `${change} is stored, but ${waited.but}`
  return waited.isUnobservable && !wait.isWaitExplicit
    ? { code: EXIT.done, lines: [`note: ${message}`] }
    : { code: waited.code, lines: [`error: ${message}`] }
}

/** Returns the reasons why a session may have survived an applied revocation. */
export const explainSurvivors = ({ keepsSessions, hasUnlistedReplicas }: SessionFacts): readonly string[] => [
  ...(keepsSessions ? [SESSIONS_STAY] : []),
  ...(hasUnlistedReplicas ? [`the revocation does not reach every server. ${UNLISTED_REPLICAS}`] : []),
]

/** Reports an applied revocation that a session may have survived. Undefined if none has. */
export function judgeSurvivors(facts: SessionFacts, prefix = ''): Exit | undefined {
  const lines = explainSurvivors(facts).map((why) => `error: ${prefix}${why}`)
  return lines.length > 0 ? { code: EXIT.notReported, lines } : undefined
}

export function judgeMint(waited: Waited, wait: Wait): Exit {
  const unconfirmed = judgeUnconfirmed('the change', waited, wait)
  if (unconfirmed?.code === EXIT.notApplied)
    return { ...unconfirmed, lines: [...unconfirmed.lines, ASK_DOCTOR] }
  const { missingRights } = waited
  return unconfirmed ?? { code: EXIT.done, lines: missingRights ? [`warning: ${missingRights}`] : [] }
}

export function judgeRevocation(change: string, waited: Waited, wait: Wait): Exit {
  const unconfirmed = judgeUnconfirmed(change, waited, wait)
  if (unconfirmed?.code === EXIT.done) return unconfirmed
  if (unconfirmed) return { ...unconfirmed, lines: [...unconfirmed.lines, MAY_STILL_WORK] }
  return judgeSurvivors(waited) ?? { code: EXIT.done, lines: waited.report ? [`${waited.report}.`] : [] }
}
