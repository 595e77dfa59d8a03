/** Warnings for the response to a mint or revoke request, in addition to those from the write itself. */
import { SESSIONS_STAY } from '../core/kept-sessions.ts'
import type { Notice, Warning } from '../core/notice.ts'
import { describeSlotsInUse } from '../core/slots-in-use.ts'
import { timeLimit, whenAborted } from '../core/time-limit.ts'
import { UNLISTED_REPLICAS } from '../core/unchecked-replicas.ts'
import type { Account, Target, UseCheck } from '../credentials/account.ts'
import { countMembers, type Member } from '../credentials/team/member.ts'
import { findRelease, listSlots } from '../credentials/team/slots.ts'
import { warnOfUnsafeName } from '../credentials/team/unsafe-names.ts'
import { readCredential } from '../credentials/view/view.ts'
import type { WaitResult } from '../credentials/view/wait.ts'
import type { IssueOptions } from '../credentials/write/issue.ts'
import type { Applied, Engines } from '../engines/applied.ts'
import type { DatabaseReport } from '../engines/engine.ts'
import type { Kube } from '../k8s/kube.ts'
import type { StoredSecret } from '../k8s/objects.ts'

export function warnOfTeamMint({ person }: Member): readonly string[] {
  const warning = warnOfUnsafeName(person)
  return warning ? [warning] : []
}

/**
 * Returns the warnings for a member who revokes by the team's name. After a leak, an administrator may believe that
 * this revokes the password of every member.
 */
export function warnOfTeamRevoke(member: Member, { name, namespace }: Target): readonly Warning[] {
  const endAll = `an administrator can revoke the passwords of the whole team with "kubectl revoke --everyone ${name} -n ${namespace}"`
  if (member.secret)
    return [{ reason: 'OwnPasswordOnly', message: `this revokes only your own password: ${endAll}` }]
  const message = `you have no password in this team, so nothing was revoked: ${endAll}`
  // The caller may have minted under an earlier name.
  return [{ reason: 'NoPasswordInTeam', message }, ...warnOfTeamMint(member)]
}

/**
 * The timeout of each check in this file. The password may be stored by now, so a slow read must not hold back the
 * response for long.
 */
const CHECK_MS = 2000

/** Checks whether anything uses the account Secret. This requires an API call only for platform accounts. */
export async function checkIfUsed({ checkUse }: Account, deadline: AbortSignal): Promise<UseCheck> {
  if (!checkUse) return { suspicions: [] }
  const { signal, clear } = timeLimit(CHECK_MS, deadline)
  return checkUse(signal).finally(clear)
}

/**
 * Warns if the caller still has slots in use, because revoking by a team's name without an id affects only the ordinary
 * account. A failed read results in no warning.
 */
export async function warnOfSlotsInUse(
  kube: Pick<Kube, 'listCachedSecrets'>,
  { member }: Account,
  { operation, preconditions, writeSignal }: IssueOptions,
): Promise<readonly Notice[]> {
  if (!member || operation !== 'Revoke' || preconditions.id !== undefined) return []
  const { signal, clear } = timeLimit(CHECK_MS, writeSignal)
  const slots = await listSlots(kube.listCachedSecrets, member, { signal }).finally(clear)
  const inUse = slots.ok ? slots.value.filter((slot) => findRelease(slot) === undefined) : []
  if (inUse.length === 0) return []
  return [{ reason: 'SlotsInUse', message: describeSlotsInUse('your', inUse.length) }]
}

/**
 * Returns the condition and the warnings after a wait. For a revocation, they name what keeps the password or a session
 * alive.
 */
export function explainWait(operation: IssueOptions['operation'], { applied, blocker, report }: WaitResult) {
  if (operation !== 'Revoke') return { applied }
  const isApplied = applied.status === 'True'
  const warnings: Notice[] = []
  if (isApplied && report?.keepsSessions) warnings.push({ reason: 'SessionsKept', message: SESSIONS_STAY })
  if (isApplied && report?.hasUnlistedReplicas)
    warnings.push({ reason: 'UnlistedReplicas', message: UNLISTED_REPLICAS })
  return { applied: { ...applied, message: blocker ?? applied.message }, warnings }
}

export interface RevokeCheck {
  readonly warnings: readonly Warning[]
  /** The condition Applied, only if something keeps the AccountSet from applying the revocation. */
  readonly blocker?: Applied
  readonly report?: DatabaseReport | undefined
}

/** An age that no finished read has. Only a read in progress or a list that a watch keeps current can be shared. */
const CURRENT_MS = 1

/**
 * Checks whether the AccountSet can apply a revocation. It reads after the write, so it never delays the revocation
 * itself. Other operators are not checked: most of them do not report, and their failures may be about an earlier
 * value. Concurrent revocations share the read, but a blocker is confirmed with a consistent one.
 */
export async function checkRevoke(
  engines: Pick<Engines, 'check'>,
  written: StoredSecret,
  deadline: AbortSignal,
  maxAgeMs = CURRENT_MS,
): Promise<RevokeCheck> {
  const credential = readCredential(written)
  if (credential?.stored.accountSet === undefined) return { warnings: [] }
  const { namespace, accountSet } = credential.stored
  const unread = `AccountSet ${namespace}/${accountSet} could not be read in time: check the Credential's condition Applied`

  const { signal, clear } = timeLimit(CHECK_MS, deadline)
  const check = async () => {
    const [first] = await engines.check([credential], maxAgeMs)
    return first?.blocker && maxAgeMs > 0 ? (await engines.check([credential]))[0] : first
  }
  const checked = await Promise.race([check(), whenAborted(signal)])
    .catch(() => undefined)
    .finally(clear)
  if (!checked) return { warnings: [describeBlocker(unread)] }
  const { applied, blocker, report } = checked
  return {
    warnings: blocker ? [{ reason: 'NotApplied', message: describeBlocker(blocker) }] : [],
    ...(blocker && { blocker: { ...applied, message: blocker } }),
    report,
  }
}

const LOST_MEMBER: Applied = {
  type: 'Applied',
  status: 'False',
  reason: 'Pending',
  message:
    "a member's Secret may have been deleted, and the operator has not confirmed that their user is locked. If that was your Secret, your password may still work",
}

/**
 * Checks a revocation by a caller who has no Secret in the team. If that Secret was deleted, the password works until the
 * operator has locked the user. Nothing names such a member, so any of them counts. A failed read results in no warning.
 */
export async function checkLostMembers(
  { kube, engines }: { readonly kube: Pick<Kube, 'listSecrets'>; readonly engines: Pick<Engines, 'check'> },
  teamSecret: StoredSecret,
  deadline: AbortSignal,
): Promise<RevokeCheck> {
  // The read is consistent, because the result can confirm the revocation.
  const { report = {} } = await checkRevoke(engines, teamSecret, deadline, 0)
  const { reportedMembers = 0, mayHaveLostMembers } = report
  const { signal, clear } = timeLimit(CHECK_MS, deadline)
  const members = reportedMembers > 0 ? await countMembers(kube, teamSecret, { signal }) : undefined
  clear()
  const isLost = mayHaveLostMembers || (members?.ok && members.value < reportedMembers)
  return isLost
    ? { warnings: [{ reason: 'NotApplied', message: LOST_MEMBER.message }], blocker: LOST_MEMBER }
    : { warnings: [] }
}

const describeBlocker = (blocker: string): string =>
  `the revocation is stored, but the password may still work: ${blocker}`
