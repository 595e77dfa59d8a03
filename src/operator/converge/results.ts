/** What a sweep says about each user and each team. */
import type { DualPassword, TeamResult, UserResult, WantedTeam, WantedUser } from '../database.ts'
import type { Plan } from './plan.ts'
import { findRightsProblem } from './rights.ts'
import { type Look, sessionsOf } from './sessions.ts'
import type { Visited } from './user.ts'
import {
  findMissingRole,
  findRevokeProblem,
  findTeamWarnings,
  findWarnings,
  type Surroundings,
} from './warnings.ts'

const MAX_ADDRESSES = 5

export function toUserResult(visited: Visited, around: Surroundings, look: Look): UserResult {
  const { wanted, plan } = visited
  const warnings = [...(plan?.warnings ?? []), ...findWarnings(around, visited)]
  return {
    username: wanted.username,
    ...(wanted.identity && { identity: wanted.identity }),
    secretVersion: wanted.secretVersion,
    ...stateOf(visited),
    ...(warnings.length > 0 && { warnings }),
    ...(plan?.hasOtherPassword && { hasOtherPassword: true }),
    ...(wanted.password.is === 'dual' && { accounts: toAccountResults(wanted.password, plan) }),
    ...(!around.endsSessions && { keepsSessions: true }),
    ...(wanted.countsSessions && look.isComplete && { sessions: summarize(look, wanted) }),
  }
}

/** A user is applied if neither the plan nor the server has refused anything. */
function stateOf({ plan, refusal }: Visited): Pick<UserResult, 'state' | 'message'> {
  if (plan?.refusal) return { state: 'Failed', message: plan.refusal }
  return refusal ? { state: refusal.state, message: refusal.message } : { state: 'Applied' }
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
