/** Builds the result of a sweep for each user and each team. The results become the AccountSet's status. */

import { withOthers } from '../../../src/core/lists.ts'
import { ENDED_BY_DELETION } from '../../../src/core/stale-password.ts'
import { describeUnchecked } from '../../../src/core/unchecked-replicas.ts'
import type { ReplicasStatus } from '../../../src/k8s/crds/account-set.ts'
import {
  type DesiredTeam,
  type DesiredUser,
  type DualPassword,
  isRevoked,
  passwordsOf,
} from '../../databases/desired-user.ts'
import type { TeamResult, UserResult } from '../../databases/results.ts'
import { withPartnersSql } from './pairs.ts'
import { findPrivilegeSpecProblem } from './privileges.ts'
import { reportRetired } from './retired-passwords.ts'
import {
  AwaitsReplica,
  describeLag,
  describeUnreachable,
  type SessionSnapshot,
  sessionsOf,
} from './sessions.ts'
import { uncheckedOf } from './unchecked-replicas.ts'
import { describeInequality } from './unequal-users.ts'
import type { SweptUser } from './user.ts'
import {
  findBlockingCode,
  findMissingRole,
  findRevokeProblem,
  findTeamWarnings,
  findWarnings,
  type ServerFacts,
  warnOfReplicaOutage,
  warnOfStoredCode,
} from './warnings.ts'

const MAX_ADDRESSES = 5

export function toUserResult(user: SweptUser, facts: ServerFacts, snapshot: SessionSnapshot): UserResult {
  const { desired, found, plan } = user
  const leftAlone = plan?.leftAlone === undefined ? [] : [plan.leftAlone]
  const ownWarnings = [...leftAlone, ...(plan?.warnings ?? []), ...findWarnings(facts, user)]
  const { warnings, unequalUsers, exclusiveAccess } = withPairWarnings(facts, desired, ownWarnings)
  // A removed team member's warnings disappear with their Secret, so `leftBehind` reports what remains on the server.
  // Only team members have an `identity`.
  const isLeavingPerson = desired.identity !== undefined && desired.isRemoved
  const [leftBehind] = isLeavingPerson ? [...leftAlone, ...warnOfStoredCode(facts, desired)] : []
  const blockingCode = findBlockingCode(facts, desired)
  const result: UserResult = {
    username: desired.username,
    ...(desired.identity && { identity: desired.identity }),
    secretVersion: desired.secretVersion,
    ...stateOf(user),
    ...(warnings.length > 0 && { warnings }),
    ...(unequalUsers && { unequalUsers }),
    ...(exclusiveAccess && { exclusiveAccess }),
    ...(blockingCode && { blockingCode }),
    ...(leftBehind && { leftBehind }),
    ...(leftAlone.length > 0 && { isLeftAlone: true }),
    ...(plan?.hasOtherPassword && { hasOtherPassword: true }),
    ...(plan?.hasStalePassword && { hasStalePassword: true }),
    ...(plan?.isEndedByDeletion && { isEndedByDeletion: true, message: ENDED_BY_DELETION }),
    ...(desired.password.is === 'dual'
      ? { accounts: toAccountResults(desired.password, user) }
      : reportRetired(desired.password, found?.marker)),
    ...(!facts.canTerminateSessions && { keepsSessions: true }),
    ...(desired.countsSessions && snapshot.isComplete && { sessions: summarize(snapshot, desired) }),
  }
  const unchecked = result.state === 'Applied' || result.hasStalePassword ? uncheckedOf(user) : undefined
  return unchecked ? withUnchecked(result, desired, unchecked.replicas, facts) : result
}

/**
 * Adjusts a user's warnings for its partner, and adds any differences between the two. Only the user whose name sorts
 * first gets the warning about differences, so that it causes one Event. Both get the summary.
 */
function withPairWarnings(
  { server, survey, pairs }: ServerFacts,
  { username }: DesiredUser,
  ownWarnings: readonly string[],
): {
  readonly warnings: readonly string[]
  readonly unequalUsers?: string | undefined
  readonly exclusiveAccess?: string | undefined
} {
  const pair = pairs.get(username)
  if (pair === undefined) return { warnings: ownWarnings }
  const warnings = ownWarnings.map((warning) => withPartnersSql(warning, pair))
  const inequality = describeInequality(server, pair, survey.differences ?? [])
  if (inequality && username < pair[1].desired.username) warnings.unshift(inequality.warning)
  return {
    warnings,
    unequalUsers: inequality?.summary,
    exclusiveAccess: inequality?.exclusiveAccess.get(username),
  }
}

/** Adds the unchecked replicas to a result. They keep a revocation `Pending`, but only add a warning to a new password. */
function withUnchecked(
  result: UserResult,
  desired: DesiredUser,
  uncheckedReplicas: readonly string[],
  { replicas }: ServerFacts,
): UserResult {
  const warning = describeUnchecked(uncheckedReplicas)
  const causes = replicas
    .filter(({ name }) => uncheckedReplicas.includes(name))
    .map(({ name, outage }) => (outage ? describeUnreachable(outage) : describeLag(name)))
  const pending = { state: 'Pending', message: [warning, ...causes].join(' ') } as const
  if (isRevoked(desired)) return { ...result, uncheckedReplicas, ...pending }

  const accounts = new Map(result.accounts)
  const dualAccounts = desired.password.is === 'dual' ? desired.password.accounts : []
  for (const { credential, password, secretVersion, fullRevokeId } of dualAccounts) {
    // Only a revocation that terminates sessions (`fullRevokeId`) waits for the replicas. A retirement does not.
    if (password.is === 'revoked' && password.id === fullRevokeId)
      accounts.set(credential, { secretVersion, ...pending })
  }
  const warnings = [warning, ...(result.warnings ?? [])]
  return { ...result, uncheckedReplicas, warnings, ...(result.accounts && { accounts }) }
}

/** A user is applied if neither the plan nor the server has rejected anything. */
function stateOf(user: SweptUser): Pick<UserResult, 'state' | 'message' | 'staysLocked'> {
  const { plan, rejection } = user
  if (plan?.rejection) return { state: 'Failed', message: plan.rejection }
  if (rejection === undefined) return { state: 'Applied' }
  const consequence = describeConsequence(user)
  const staysLocked = rejection instanceof AwaitsReplica || locksOutOtherPassword(user)
  return {
    state: rejection.state,
    message: consequence ? `${consequence} ${rejection.message}` : rejection.message,
    ...(staysLocked && { staysLocked }),
  }
}

/** What a rejection means for the user's passwords, where the server's message would not show it. */
function describeConsequence(user: SweptUser): string | undefined {
  if (user.plan?.withholdsPassword)
    return 'The user still has a privilege that should have been revoked, so it does not get a new password.'
  if (locksOutOtherPassword(user))
    return "The user's other password does not work either until this is over, so its application cannot log in."
  return undefined
}

/**
 * Whether the lock also blocks a valid password. With `dualPassword`, revoking one password locks the user until its
 * sessions are terminated.
 */
function locksOutOtherPassword({ desired, found }: SweptUser): boolean {
  const passwords = passwordsOf(desired)
  const hasOneOfEach =
    passwords.some(({ is }) => is === 'live') && passwords.some(({ is }) => is === 'revoked')
  return hasOneOfEach && found?.isLocked === true
}

export function toTeamResult(team: DesiredTeam, facts: ServerFacts): TeamResult {
  const message = findPrivilegeSpecProblem(facts.server, team) ?? findMissingRole(facts, team)
  const warnings = findTeamWarnings(facts, team)
  return {
    ...(message ? { state: 'Failed', message } : { state: 'Applied' }),
    ...(warnings.length > 0 && { warnings }),
    ...(!facts.canTerminateSessions && { keepsSessions: true }),
  }
}

/** Builds `status.replicas`. If the admin user cannot terminate sessions at all, `keepsSessions` covers the replicas too. */
export function toReplicasStatus(facts: ServerFacts): ReplicasStatus | undefined {
  const { canTerminateSessions, unlistedReplicas: unlisted } = facts
  const [unreachable] = warnOfReplicaOutage(facts)
  if (!canTerminateSessions || (unlisted === 0 && !unreachable)) return undefined
  return { ...(unlisted > 0 && { unlisted }), ...(unreachable && { unreachable }) }
}

const toAccountResults = ({ accounts }: DualPassword, { plan, found }: SweptUser) =>
  new Map(
    accounts.map(({ credential, password, secretVersion }) => [
      credential,
      { ...plan?.accounts?.get(credential), ...reportRetired(password, found?.marker), secretVersion },
    ]),
  )

function summarize(snapshot: SessionSnapshot, user: DesiredUser): NonNullable<UserResult['sessions']> {
  const sessions = sessionsOf(snapshot, user.username)
  const addresses = [...new Set(sessions.map((session) => session.address))].sort()
  return {
    count: sessions.length,
    addresses: addresses.slice(0, MAX_ADDRESSES),
    checkedAt: snapshot.checkedAt,
  }
}

/** Returns a message if the admin user would be unable to revoke the user of any account. */
export function describeRevokeProblems(users: readonly SweptUser[]): string | undefined {
  // Team members do not affect whether the AccountSet is ready. Their team gets the warning.
  const ofAccounts = users.filter(({ desired }) => !desired.identity)
  const [first, ...others] = ofAccounts.filter((user) => findRevokeProblem(user) !== undefined)
  if (first === undefined) return undefined
  const user = withOthers(JSON.stringify(first.desired.username), others.length, 'status.users')
  return `The admin user would be unable to revoke the user ${user}. ${findRevokeProblem(first)}`
}
