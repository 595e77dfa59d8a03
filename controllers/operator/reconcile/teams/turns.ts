/** Records what the database has done for each member in a batch, and deletes the Secrets of those who have left. */
import { tidy } from '../../../../src/core/text.ts'
import { SECRET_SUFFIX } from '../../../../src/credentials/naming.ts'
import type { AccountSet } from '../../../../src/k8s/crds/account-set.ts'
import { type DesiredUser, indexByUser } from '../../../databases/desired-user.ts'
import type { Converged, TeamResult, UserResult } from '../../../databases/results.ts'
import { CallError } from '../../../k8s/call-error.ts'
import type { AccountSecret } from '../../kubernetes/account-secret.ts'
import type { OperatorCluster } from '../../kubernetes/cluster.ts'
import type { Reread } from '../../kubernetes/rereads.ts'
import { announce } from '../report.ts'
import type { OperatorServices } from '../services.ts'
import type { MemberResult, ScheduledMember } from './members.ts'
import type { Scheduler } from './scheduler.ts'

/** One member's part in this reconciliation. */
export interface Turn {
  readonly member: ScheduledMember
  /** Undefined if the Secret's name or username does not match its person, so that it has no user (see `NOT_GENUINE`). */
  readonly desired: DesiredUser | undefined
  readonly isLeaving: boolean
}

export interface Context extends OperatorServices {
  readonly set: AccountSet
  readonly scheduler: Scheduler
  readonly reread: Reread
}

/** Deletes the Secret. Returns undefined on success, and otherwise the reason why the Secret still exists. */
export async function tryDelete(
  cluster: OperatorCluster,
  secret: AccountSecret,
): Promise<string | undefined> {
  if (secret.isDeleted) return `a finalizer keeps Secret "${secret.credential}${SECRET_SUFFIX}"`
  try {
    await cluster.deleteSecret(secret)
    return undefined
  } catch (error) {
    if (!(error instanceof CallError)) throw error
    return `the operator ${error.message}`
  }
}

const NOT_GENUINE: MemberResult = {
  state: 'Failed',
  message:
    "The Secret's name or username does not match its person, so the operator does not apply it. Delete the Secret and mint the team's Credential.",
}

export async function finishTurns(
  context: Context,
  turns: readonly Turn[],
  { results, teams }: Converged,
): Promise<void> {
  const resultOf = indexByUser(results)
  for (const turn of turns)
    await finishTurn(context, turn, turn.desired && resultOf(turn.desired), teams?.get(turn.member.team))
  context.scheduler.endReconcile(context.now())
}

/**
 * Records a member's result, or deletes their Secret if they are leaving and their user is locked. `result` is
 * undefined for a member without a user, and `ofTeam` is undefined if the team has been removed.
 */
async function finishTurn(
  context: Context,
  { member, isLeaving }: Turn,
  result: UserResult | undefined,
  ofTeam: TeamResult | undefined,
): Promise<void> {
  const { cluster, scheduler, now } = context
  const isLocked = isLeaving && (result === undefined || result.state === 'Applied')
  if (!isLocked) {
    scheduler.record(member, result ? toMemberResult(member, result, ofTeam) : NOT_GENUINE, now())
    return
  }
  const problem = member.secret && (await tryDelete(cluster, member.secret))
  if (problem) {
    const message = `the database needs no further change, but ${problem}`
    scheduler.record(member, { state: 'Pending', message }, now())
    return
  }
  scheduler.forget(member)
  if (result?.leftBehind) await announceLeftBehind(context, member, result)
}

/**
 * Warns about what a member's removal has left behind. The member has neither a Secret nor a row, so only an Event can
 * report it.
 */
async function announceLeftBehind(
  context: Context,
  member: ScheduledMember,
  { username, leftBehind }: UserResult,
) {
  context.scheduler.teamsWithRemnants.add(member.team)
  const note = tidy(
    `${member.credential}, with the user ${JSON.stringify(username)}, has left. ${leftBehind}`,
  )
  await announce(context, context.set, { reason: 'UserWarning', note, isWarning: true })
}

function toMemberResult(
  member: ScheduledMember,
  result: UserResult,
  ofTeam: TeamResult | undefined,
): MemberResult {
  if (result.secretVersion !== member.version)
    return { state: 'Pending', message: 'its Secret has just changed' }
  const { state, message, warnings = [], uncheckedReplicas, hasStalePassword, awaitsInspection } = result
  // Keep only the member's own warnings, because the team's would be repeated for every member. If the team is not
  // applied, keep none, because they may only repeat its problem.
  const own = ofTeam?.state === 'Applied' ? warnings.filter((each) => !ofTeam.warnings?.includes(each)) : []
  return {
    state,
    ...(message && { message }),
    warnings: own,
    ...(result.expiredAt && { expiredAt: result.expiredAt }),
    ...(uncheckedReplicas && { uncheckedReplicas }),
    ...(hasStalePassword && { hasStalePassword }),
    ...(result.isEndedByDeletion && { isEndedByDeletion: true }),
    ...(awaitsInspection && { awaitsInspection }),
  }
}
