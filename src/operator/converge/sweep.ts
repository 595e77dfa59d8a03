/**
 * A sweep goes over the users of an AccountSet once, on one connection. A pass usually needs one sweep.
 * It reads all users together, and visits only those that need a write.
 */
import {
  type Converged,
  type DualPassword,
  isRevoked,
  type UserResult,
  type WantedUser,
} from '../database.ts'
import type { FoundUser, Session } from '../servers/connection.ts'
import { Refusal } from '../servers/errors.ts'
import { findUsernameProblem } from '../servers/index.ts'
import { beginSweep, type Sweep, type SweepInput } from './context.ts'
import { type Plan, plan } from './plan.ts'
import { lockAtOnce } from './revoke.ts'
import { type Look, lookAtSessions } from './sessions.ts'
import { convergeUser, type Visited } from './user.ts'
import {
  findMissingRole,
  findRevokeProblem,
  findWarnings,
  readSurroundings,
  type Surroundings,
} from './warnings.ts'

export interface Swept extends Converged {
  /** With the passwords that the results are about. */
  readonly users: readonly WantedUser[]
}

const MAX_ADDRESSES = 5

const namesOf = (users: readonly WantedUser[]) => users.map((user) => user.username)

export async function sweepUsers(input: SweepInput, users: readonly WantedUser[]): Promise<Swept> {
  const sweep = beginSweep(input)
  const { server, owner } = sweep
  // The plan refuses the other names, and the server might refuse a whole query for one of them.
  const isValid = (user: WantedUser) => findUsernameProblem(server.engine, user.username) === undefined

  await sweep.primary.requireWritable()
  const all = await findUsers(sweep, namesOf(users.filter(isValid)))
  const outcomes = users.map((wanted): Visited => {
    const found = all.get(wanted.username)
    return { wanted, found, plan: plan({ server, owner, wanted, found, hasSessions: false }) }
  })
  for (const outcome of outcomes) {
    if (outcome.plan?.steps[0]?.do === 'lock') await lockAtOnce(sweep, outcome.wanted)
  }

  for (const [index, outcome] of revokesFirst(outcomes)) {
    if (outcome.plan?.steps.length) outcomes[index] = await convergeUser(sweep, outcome)
  }

  const { endsSessions } = await sweep.checkLogin()
  const valid = outcomes.map((outcome) => outcome.wanted).filter(isValid)
  const look = await lookAtSessions(
    sweep,
    namesOf(valid.filter((user) => isRevoked(user) || user.countsSessions)),
  )
  for (const [index, outcome] of outcomes.entries()) {
    const hasStraySessions = isRevoked(outcome.wanted) && sessionsOf(look, outcome.wanted).length > 0
    if (endsSessions && hasStraySessions && !outcome.refusal)
      outcomes[index] = await convergeUser(sweep, outcome)
  }

  const around = await readSurroundings(
    sweep,
    valid,
    users.filter((user) => user.isTeam),
  )
  return {
    users: outcomes.map((outcome) => outcome.wanted),
    results: outcomes.map((outcome) => toResult(outcome, around, look)),
    cannotRevoke: describeRevokeProblems(outcomes),
  }
}

async function findUsers(
  sweep: Sweep,
  usernames: readonly string[],
): Promise<ReadonlyMap<string, FoundUser>> {
  if (usernames.length === 0) return new Map()
  try {
    return await sweep.primary.findUsers(usernames)
  } catch (error) {
    // The check knows which GRANT is missing.
    if (error instanceof Refusal) await sweep.checkLogin()
    throw error
  }
}

/** Each outcome with its index. */
function revokesFirst(outcomes: readonly Visited[]): readonly (readonly [number, Visited])[] {
  const entries = [...outcomes.entries()]
  const isUrgent = ({ wanted, plan }: Visited) =>
    isRevoked(wanted) || (wanted.password.is === 'dual' && plan?.steps.at(-1)?.do === 'finishRevoke')
  const revoked = entries.filter(([, outcome]) => isUrgent(outcome))
  const others = entries.filter(([, outcome]) => !isUrgent(outcome))
  return [...revoked, ...others]
}

const sessionsOf = (look: Look, user: WantedUser): readonly Session[] =>
  look.sessions.filter((session) => session.username === user.username)

function toResult(outcome: Visited, around: Surroundings, look: Look): UserResult {
  const { wanted, plan, refusal } = outcome
  const message = plan?.refusal ?? (wanted.isTeam && findMissingRole(around, wanted))
  const failure = message ? { state: 'Failed' as const, message } : refusal
  const warnings = [...(plan?.warnings ?? []), ...findWarnings(around, outcome)]
  return {
    username: wanted.username,
    secretVersion: wanted.secretVersion,
    ...(failure === undefined ? { state: 'Applied' } : { state: failure.state, message: failure.message }),
    ...(warnings.length > 0 && { warnings }),
    ...(plan?.hasOtherPassword && { hasOtherPassword: true }),
    ...(wanted.password.is === 'dual' && { accounts: toAccountResults(wanted.password, plan) }),
    ...(!around.endsSessions && { keepsSessions: true }),
    ...(wanted.countsSessions && look.isComplete && { sessions: summarize(look, wanted) }),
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
  const sessions = sessionsOf(look, user)
  const addresses = [...new Set(sessions.map((session) => session.address))].sort()
  return { count: sessions.length, addresses: addresses.slice(0, MAX_ADDRESSES), checkedAt: look.checkedAt }
}

function describeRevokeProblems(outcomes: readonly Visited[]): string | undefined {
  // People do not decide whether the AccountSet is ready. Their team gets the warning.
  const ofAccounts = outcomes.filter(({ wanted }) => !wanted.identity)
  const [first, ...others] = ofAccounts.filter((outcome) => findRevokeProblem(outcome) !== undefined)
  if (first === undefined) return undefined
  const more = others.length > 0 ? ` (and ${others.length} more in status.users)` : ''
  const user = JSON.stringify(first.wanted.username)
  return `The operator's login could not revoke the user ${user}${more}. ${findRevokeProblem(first)}`
}
