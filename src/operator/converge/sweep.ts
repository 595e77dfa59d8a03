/**
 * A sweep goes over the users of an AccountSet once, on one connection. A pass usually needs one sweep.
 * It reads all users together, and visits only those that need a write.
 */
import { type Converged, isRevoked, type WantedTeam, type WantedUser } from '../database.ts'
import type { FoundUser } from '../servers/connection.ts'
import { Refusal, refusalOf } from '../servers/errors.ts'
import { findUsernameProblem } from '../servers/index.ts'
import { beginSweep, type Sweep, type SweepInput } from './context.ts'
import { lockAtOnce } from './lock.ts'
import { plan } from './plan.ts'
import { describeRevokeProblems, toTeamResult, toUserResult } from './results.ts'
import { type Look, lookAtSessions, sessionsOf } from './sessions.ts'
import { findOpenUsers, findOtherUsers } from './unlisted.ts'
import { convergeUser, type Visited } from './user.ts'
import { readSurroundings } from './warnings.ts'

export interface Wanted {
  readonly users: readonly WantedUser[]
  readonly teams: readonly WantedTeam[]
}

export interface Swept extends Converged {
  /** With the passwords that the results are about. */
  readonly users: readonly WantedUser[]
}

/** The phases run in this order, the most urgent first. The last three only read. */
export async function sweepUsers(input: SweepInput, { users, teams }: Wanted): Promise<Swept> {
  const sweep = beginSweep(input)
  input.observer?.onServer(input.primary.serverId)
  const planned = await readAndPlan(sweep, users)
  const locked = await lockRevokedUsers(sweep, planned)
  await followRenames(sweep, locked)
  const written = await writeUsers(sweep, locked)
  const look = await findSessions(sweep, written)
  const finished = await endStraySessions(sweep, written, look)
  const openUsers = await findOpenUsers(sweep, input)
  const otherUsers = input.countsOtherUsers ? await findOtherUsers(input, openUsers) : undefined
  return { ...(await report(sweep, finished, teams, look)), openUsers, otherUsers }
}

async function readAndPlan(sweep: Sweep, users: readonly WantedUser[]): Promise<readonly Visited[]> {
  const { server, owner, primary } = sweep
  await primary.requireWritable()
  const onServer = await findUsers(sweep, namesOf(withValidNames(sweep, users)))
  return users.map((wanted) => {
    const found = onServer.get(wanted.username)
    const planned = { wanted, found, plan: plan({ server, owner, wanted, found, hasSessions: false }) }
    if (planned.plan.steps.length === 0) sweep.repairs.recordState(planned)
    return planned
  })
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

/** Every revoked user is locked before anything can wait or fail. */
async function lockRevokedUsers(sweep: Sweep, users: readonly Visited[]): Promise<readonly Visited[]> {
  const after: Visited[] = []
  for (const user of users) {
    const isJustLocked = user.plan?.steps[0]?.do === 'lock' && (await lockAtOnce(sweep, user.wanted))
    after.push(isJustLocked ? { ...user, isJustLocked } : user)
  }
  return after
}

/** This must precede creating a missing user again, which replaces its ownership marker. A first mint skips it. */
async function followRenames(sweep: Sweep, users: readonly Visited[]): Promise<void> {
  const { primary, owner, repairs } = sweep
  const missing = wantedOf(users.filter(({ found }) => found === undefined))
  const lost = withValidNames(sweep, missing).filter((user) => isRevoked(user) || repairs.hasExisted(user))
  if (primary.followRenames && lost.length > 0) await refusalOf(primary.followRenames(owner, namesOf(lost)))
}

function writeUsers(sweep: Sweep, users: readonly Visited[]): Promise<readonly Visited[]> {
  const due = users.filter(({ plan }) => plan?.steps.length)
  const revokesFirst = [...due.filter(isRevoke), ...due.filter((user) => !isRevoke(user))]
  return visit(sweep, users, revokesFirst)
}

function isRevoke({ wanted, plan }: Visited): boolean {
  const endsOneOfTwoPasswords = wanted.password.is === 'dual' && plan?.steps.at(-1)?.do === 'finishRevoke'
  return isRevoked(wanted) || endsOneOfTwoPasswords
}

/** The sessions of revoked users, and those that a Login waits for. */
async function findSessions(sweep: Sweep, users: readonly Visited[]): Promise<Look> {
  // A login that could not revoke is reported even if nothing needs a write.
  await sweep.checkLogin()
  const watched = wantedOf(users).filter((user) => isRevoked(user) || user.countsSessions)
  return lookAtSessions(sweep, namesOf(withValidNames(sweep, watched)))
}

/** A revoked user that has a session gets its revoke again. */
async function endStraySessions(
  sweep: Sweep,
  users: readonly Visited[],
  look: Look,
): Promise<readonly Visited[]> {
  const { endsSessions } = await sweep.checkLogin()
  if (!endsSessions) return users
  const hasStraySessions = ({ wanted, plan, refusal }: Visited) =>
    isRevoked(wanted) && !refusal && !plan?.sparesSessions && sessionsOf(look, wanted.username).length > 0
  return visit(sweep, users, users.filter(hasStraySessions))
}

/** Converges the `due` users, one after the other. Returns all `users` as they are afterwards. */
async function visit(
  sweep: Sweep,
  users: readonly Visited[],
  due: readonly Visited[],
): Promise<readonly Visited[]> {
  const after = new Map<Visited, Visited>()
  for (const user of due) after.set(user, await convergeUser(sweep, user))
  return users.map((user) => after.get(user) ?? user)
}

/** Asks the server what else a person should know, and makes the results. */
async function report(
  sweep: Sweep,
  users: readonly Visited[],
  teams: readonly WantedTeam[],
  look: Look,
): Promise<Swept> {
  const around = await readSurroundings(sweep, withValidNames(sweep, wantedOf(users)), teams)
  const ofTeams = new Map(teams.map((team) => [team.name, toTeamResult(team, around)]))
  return {
    users: wantedOf(users),
    results: users.map((user) => toUserResult(user, around, look)),
    teams: teams.length > 0 ? ofTeams : undefined,
    cannotRevoke: describeRevokeProblems(users),
  }
}

/** The plan refuses the other names, and the server might refuse a whole query for one of them. */
const withValidNames = ({ server }: Sweep, users: readonly WantedUser[]): readonly WantedUser[] =>
  users.filter(({ username }) => findUsernameProblem(server.engine, username) === undefined)

const wantedOf = (users: readonly Visited[]): readonly WantedUser[] => users.map(({ wanted }) => wanted)

const namesOf = (users: readonly WantedUser[]): readonly string[] => users.map(({ username }) => username)
