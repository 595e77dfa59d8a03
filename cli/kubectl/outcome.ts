/**
 * Turns the result of a wait into the exit code and the messages of `kubectl mint` and `kubectl revoke`. They succeed
 * only if the outcome holds, or if nobody could have found out. A command's cleanup has its own rules.
 */
import { findBlocker } from '../../src/client/applied.ts'
import type { Issued } from '../../src/client/client.ts'
import { judgeKeptSessions, type Verdict } from '../../src/client/verdict.ts'
import type { Issue } from './command-line.ts'
import { EXIT, type Exit } from './exit-codes.ts'
import { ASK_DOCTOR, notYet, type Waited } from './wait.ts'

type Wait = Pick<Issue, 'isWaitExplicit'>

export const MAY_STILL_WORK = `The old password and its sessions may still work. ${ASK_DOCTOR}`

/**
 * Adds what the response to a revocation has already shown. A caller who cannot follow the Credential must not succeed
 * if the password or a session is known to be at risk.
 */
export function withKnownDoubts(waited: Waited, issued: Issued): Waited {
  if (!waited.isUnobservable) return waited
  const blocker = findBlocker(issued)
  if (blocker) return notYet(blocker.message)
  const survivors = judgeKeptSessions(issued.status)
  return survivors ? { code: EXIT.notReported, but: `${waited.but}, and ${survivors.message}` } : waited
}

/** Reports a change that the engine has not confirmed. Undefined if it has. `change` is the subject of the message. */
export function judgeUnconfirmed(change: string, waited: Waited, wait: Wait): Exit | undefined {
  if (!waited.but) return undefined
  const message = `${change} is stored, but ${waited.but}`
  return waited.isUnobservable && !wait.isWaitExplicit
    ? { code: EXIT.done, lines: [`note: ${message}`] }
    : { code: waited.code, lines: [`error: ${message}`] }
}

/** Reports an applied revocation that a session may have survived. Undefined if none has. */
export const judgeSurvivors = (survivors: Verdict | undefined, prefix = ''): Exit | undefined =>
  survivors && { code: EXIT.notReported, lines: [`error: ${prefix}${survivors.message}`] }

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
  return (
    judgeSurvivors(waited.survivors) ?? { code: EXIT.done, lines: waited.report ? [`${waited.report}.`] : [] }
  )
}
