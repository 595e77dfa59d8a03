/** What a sweep says about each user and each team. */
import {
  type DualPassword,
  passwordsOf,
  type TeamResult,
  type UserResult,
  type WantedTeam,
  type WantedUser,
} from '../database.ts'
import type { Plan } from './plan.ts'
import { findRightsProblem } from './privileges.ts'
import { type Look, sessionsOf } from './sessions.ts'
import type { Visited } from './user.ts'
import {
  findMissingRole,
  findRevokeProblem,
  findTeamWarnings,
  findWarnings,
  type Surroundings,
  warnOfStoredCode,
} from './warnings.ts'

const MAX_ADDRESSES = 5

export function toUserResult(visited: Visited, around: Surroundings, look: Look): UserResult {
  const { wanted, plan } = visited
  const leftAlone = plan?.leftAlone === undefined ? [] : [plan.leftAlone]
  const warnings = [...leftAlone, ...(plan?.warnings ?? []), ...findWarnings(around, visited)]
  const isLeavingPerson = wanted.identity !== undefined && wanted.isRemoved
  const [leftBehind] = isLeavingPerson ? [...leftAlone, ...warnOfStoredCode(around, wanted)] : []
  return {
    username: wanted.username,
    ...(wanted.identity && { identity: wanted.identity }),
    secretVersion: wanted.secretVersion,
    ...stateOf(visited),
    ...(warnings.length > 0 && { warnings }),
    ...(leftBehind && { leftBehind }),
    ...(leftAlone.length > 0 && { isLeftAlone: true }),
    ...(plan?.hasOtherPassword && { hasOtherPassword: true }),
    ...(wanted.password.is === 'dual' && { accounts: toAccountResults(wanted.password, plan) }),
    ...(!around.endsSessions && { keepsSessions: true }),
    ...(wanted.countsSessions && look.isComplete && { sessions: summarize(look, wanted) }),
  }
}

/** A user is applied if neither the plan nor the server has refused anything. */
function stateOf(visited: Visited): Pick<UserResult, 'state' | 'message'> {
  const { plan, refusal } = visited
  if (plan?.refusal) return { state: 'Failed', message: plan.refusal }
  if (refusal === undefined) return { state: 'Applied' }
  const consequence = describeConsequence(visited)
  return {
    state: refusal.state,
    message: consequence ? `${consequence} ${refusal.message}` : refusal.message,
  }
}

/** What a refusal means for the user's passwords, where the server's message would not show it. */
function describeConsequence(visited: Visited): string | undefined {
  if (visited.plan?.withholdsPassword)
    return 'The user keeps a right that it should have lost, so it gets no new password.'
  if (locksOutOtherPassword(visited))
    return "The user's other password does not work either until this is over, so its application cannot log in."
  return undefined
}

/** With `dualPassword`, the revoke of one password locks the user until its sessions have ended on every host. */
function locksOutOtherPassword({ wanted, found }: Visited): boolean {
  const passwords = passwordsOf(wanted)
  const hasOneOfEach =
    passwords.some(({ is }) => is === 'live') && passwords.some(({ is }) => is === 'revoked')
  return hasOneOfEach && found?.isLocked === true
}

export function toTeamResult(team: WantedTeam, around: Surroundings): TeamResult {
  const message = findRightsProblem(around.server, team) ?? findMissingRole(around, team)
  const warnings = findTeamWarnings(around, team)
  return {
    ...(message ? { state: 'Failed', message } : { state: 'Applied' }),
    ...(warnings.length > 0 && { warnings }),
    ...(!around.endsSessions && { keepsSessions: true }),
  }
}

const toAccountResults = ({ accounts }: DualPassword, plan: Plan | undefined) =>
  new Map(
    accounts.map(({ credential, secretVersion }) => [
      credential,
      { ...plan?.accounts?.get(credential), secretVersion },
    ]),
  )

function summarize(look: Look, user: WantedUser): NonNullable<UserResult['sessions']> {
  const sessions = sessionsOf(look, user.username)
  const addresses = [...new Set(sessions.map((session) => session.address))].sort()
  return { count: sessions.length, addresses: addresses.slice(0, MAX_ADDRESSES), checkedAt: look.checkedAt }
}

export function describeRevokeProblems(users: readonly Visited[]): string | undefined {
  // People do not decide whether the AccountSet is ready. Their team gets the warning.
  const ofAccounts = users.filter(({ wanted }) => !wanted.identity)
  const [first, ...others] = ofAccounts.filter((user) => findRevokeProblem(user) !== undefined)
  if (first === undefined) return undefined
  const more = others.length > 0 ? ` (and ${others.length} more in status.users)` : ''
  const user = JSON.stringify(first.wanted.username)
  return `The operator's login could not revoke the user ${user}${more}. ${findRevokeProblem(first)}`
}
