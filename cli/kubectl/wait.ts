/**
 * Decides whether the engine has applied a stored password or revocation, and waits for that. It serves the wait
 * after a change and the one before a command starts. The other code that waits, such as `revoke-all/`, shares its results and messages.
 */
import { findApplied, isAppliedByRemoval, isSuperseded, judgeCondition } from '../../src/client/applied.ts'
import type { Client, Credential, Issued } from '../../src/client/client.ts'
import { judgeAccess, judgeKeptSessions, type Verdict } from '../../src/client/verdict.ts'
import { findExpiry } from '../../src/core/expired.ts'
import { own, parseJson } from '../../src/core/json.ts'
import { createAlarm, timeLimit } from '../../src/core/time-limit.ts'
import { EXIT, type ExitCode } from './exit-codes.ts'

/**
 * The first pause between reads. It is short, because the operator needs only tens of milliseconds, and the Role of a
 * team does not allow a watch.
 */
const FIRST_PAUSE_MS = 10
const LONGEST_PAUSE_MS = 1000
/** The shortest pause while a watch is opening. The watch would usually overtake an earlier read, which then has to be canceled. */
const OPENING_PAUSE_MS = 250
/** The pause between reads while a watch is open. Those reads only guard against a connection that has silently died. */
const WATCHED_PAUSE_MS = 10_000

interface CredentialSource extends Pick<Client, 'get'> {
  readonly watch?: ((onLine: (line: string) => void, signal: AbortSignal) => Promise<unknown>) | undefined
}

/** The result of waiting for a stored change to be applied. */
export interface Waited {
  readonly code: ExitCode
  /** The reason why the change is not confirmed. It continues the sentence "the change is stored, but". */
  readonly but?: string
  /** Set if no wait could confirm the change, because its engine never reports or the caller may not read the report. */
  readonly isUnobservable?: true
  /** Set if the change is applied, but the AccountSet has not terminated all sessions of the old password. */
  readonly survivors?: Verdict | undefined
  /** Describes the privileges of its access level that the user lacks, although the change is applied. */
  readonly missingRights?: string
  /** The action that an AccountSet took. After a revocation, this includes what happened to the sessions. */
  readonly report?: string
  /** The replicas on which the change is not confirmed, although the primary has it. Only set with `skipsReplicas`. */
  readonly uncheckedReplicas?: readonly string[]
}

export interface WaitOptions {
  /** Ends the wait when only an unchecked replica is left, which may be down for days. */
  readonly skipsReplicas?: boolean
}

export const cannotTell = (why: string, { isUnobservable = false } = {}): Waited => ({
  code: EXIT.notReported,
  but: `mintonce cannot tell when the engine applies it: ${why}`,
  ...(isUnobservable && { isUnobservable }),
})

/** Follows the Credential until the engine has applied the change. It polls if the user may not watch. */
export async function waitUntilApplied(
  { get, watch }: CredentialSource,
  { metadata, status }: Issued,
  waitMs: number,
  interruption?: AbortSignal,
  options: WaitOptions = {},
): Promise<Waited> {
  const { signal, abort } = timeLimit(waitMs, interruption)
  const alarm = createAlarm()
  signal.addEventListener('abort', alarm.ring)
  let result = notYet('the credential could not be read')
  let shortestPause = watch ? OPENING_PAUSE_MS : 0
  let hasRead = false
  const hear = (outcome: Waited | string) => {
    if (signal.aborted) return
    result = typeof outcome === 'string' ? notYet(outcome) : outcome
    if (typeof outcome !== 'string') abort()
  }
  const poll = () => {
    shortestPause = 0
    alarm.ring()
  }
  // A watch may use shared, older reads, so any result other than success must be confirmed by a read.
  const onLine = (line: string) => {
    const credential = parseEvent(line)
    const outcome = credential && outcomeOf(credential, status, options)
    shortestPause = WATCHED_PAUSE_MS
    if (typeof outcome === 'string' || outcome?.code === EXIT.done) hear(outcome)
    else poll()
  }
  watch?.(onLine, signal).then(poll, poll)

  try {
    for (let pause = FIRST_PAUSE_MS; !signal.aborted; pause = Math.min(pause * 1.3, LONGEST_PAUSE_MS)) {
      const read = await get(metadata, { id: idOfSlot(status), signal })
      if (read.ok) hear(outcomeOf(read.value, status, options))
      else if (read.failure.kind === 'status' && [401, 403, 404].includes(read.failure.code))
        hear(judgeRejectedRead(read.failure, status, hasRead))
      hasRead ||= read.ok
      await alarm.sleep(Math.max(shortestPause, pause))
    }
    return result
  } finally {
    abort()
  }
}

/** The result of a wait whose read was rejected. A caller who has read the Credential before knows that it is pending. */
function judgeRejectedRead(
  { code, message }: { readonly code: number; readonly message: string },
  issued: Issued['status'],
  hasRead: boolean,
): Waited {
  const { accountSet } = issued
  if (code === 404 && isAppliedByRemoval(issued)) return finishedRemoval(issued)
  if (code === 404 && accountSet) return cannotTell(hasLeft(accountSet))
  return cannotTell(message, { isUnobservable: code === 403 && !hasRead })
}

/** The id by which a team's name leads to the slot of a response. Undefined for any other account. */
export const idOfSlot = ({ slot, id }: Issued['status']): string | undefined => (slot ? id : undefined)

/** Returns a failed result if the response itself states that the change has no effect. Its warning has the details. */
export const findNoEffect = ({ status }: Issued): Waited | undefined =>
  status.applied === false
    ? { code: EXIT.notApplied, but: 'it has no effect: see the warning above' }
    : undefined

/** The result if the Credential of a removed account is gone. The operator deletes it once it has applied the revocation. */
export const finishedRemoval = (issued: Issued['status']): Waited => ({
  code: EXIT.done,
  survivors: judgeKeptSessions(issued),
  report: `AccountSet ${issued.accountSet} has applied the revocation and deleted the Credential, because it no longer lists the account`,
})

export const hasLeft = (accountSet: string): string =>
  `the Credential is gone. If its account or team was removed from AccountSet ${accountSet}, the operator locks the user. Otherwise the password may still work`

/**
 * Describes a change of the caller's Kubernetes username since the response, if there was one. A team's name refers to
 * the caller's own account, so it then refers to another account.
 */
export function describeNameChange({ person }: Issued['status'], { spec }: Credential): string | undefined {
  const hasChanged = person !== undefined && spec.person !== undefined && spec.person !== person
  if (!hasChanged) return undefined
  return `your name in Kubernetes has changed from ${person} to ${spec.person}, so the team's name now means another account`
}

export const ASK_DOCTOR = 'If you do not know the cause, run "mintonce doctor".'

export const notYet = (why: string): Waited => ({
  code: EXIT.notApplied,
  but: `the engine has not applied it yet: ${why}`,
})

/** Returns the Credential in a watch event, or undefined for an error, a deletion or a truncated line. */
function parseEvent(line: string): Credential | undefined {
  const event = parseJson(line)
  return /^(ADDED|MODIFIED)$/.test(`${own(event, 'type')}`) ? (own(event, 'object') as Credential) : undefined
}

/** The result of waiting, or the reason to keep waiting. */
function outcomeOf(
  now: Credential,
  issued: Issued['status'],
  { skipsReplicas }: WaitOptions,
): Waited | string {
  const { uncheckedReplicas } = now.status
  const nameChange = describeNameChange(issued, now)
  if (nameChange) return { code: EXIT.notApplied, but: nameChange }
  if (isSuperseded(issued, now)) return replacedBy(now)
  if (skipsReplicas && uncheckedReplicas) return { code: EXIT.done, uncheckedReplicas }
  return judgeApplied(now, issued.accountSet)
}

export const replacedBy = (now: Credential): Waited => ({
  code: EXIT.notApplied,
  but: findExpiry(now)
    ? 'it has expired since'
    : `${now.status.password.by ?? 'somebody'} has replaced it since`,
})

export const isApplied = (credential: Credential): boolean => findApplied(credential)?.status === 'True'

/**
 * Whether the condition `Applied` is false. This is not the opposite of `isApplied`, because many engines report
 * nothing.
 */
export const isUnapplied = (credential: Credential): boolean => findApplied(credential)?.status === 'False'

/** The result of waiting for the stored value, or the reason to keep waiting. */
export function judgeApplied(credential: Credential, accountSet: string | undefined): Waited | string {
  const { missingRights } = credential.status
  const applied = findApplied(credential)
  // An AccountSet always reports, so its silence is a failure.
  const silence = { isUnobservable: accountSet === undefined }
  if (applied === undefined) return cannotTell('the Credential has no Applied condition', silence)
  const progress = judgeCondition(applied, accountSet)
  if (progress === 'applied')
    return {
      code: EXIT.done,
      survivors: findSurvivors(credential),
      ...(missingRights && { missingRights }),
      ...(accountSet && { report: applied.message }),
    }
  if (progress === 'failed') return { code: EXIT.notApplied, but: applied.message }
  return progress === 'unreported' ? cannotTell(applied.message, silence) : applied.message
}

/** Only an AccountSet promises to terminate sessions. Other accounts get the advice in `open-sessions.ts`. */
function findSurvivors(credential: Credential): Verdict | undefined {
  // A new password may have followed the revocation.
  if (credential.status.password.origin !== 'Revoked') return judgeKeptSessions(credential.status)
  const verdict = judgeAccess(credential, { now: Date.now() })
  // On MySQL and MariaDB, the replica may be another client. The engine's report warns about it, and the command succeeds.
  if (verdict.reason === 'UnlistedReplicas' && !credential.status.hasUnlistedReplicas) return undefined
  return verdict.sessions === 'MayRemain' && verdict.reason !== 'SessionsNotManaged' ? verdict : undefined
}
