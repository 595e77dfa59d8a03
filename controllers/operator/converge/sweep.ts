/**
 * Runs a sweep, which processes the users of an AccountSet once, on one connection to the primary. It reads all users
 * together, and converges only those that need a write (`user.ts`), many at a time (`together.ts`). A reconciliation usually
 * needs one sweep.
 */

import { settleAll } from '../../core/settle.ts'
import { type DesiredTeam, type DesiredUser, isRevoked } from '../../databases/desired-user.ts'
import { Rejection, rejectionOf } from '../../databases/errors.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import { findUsernameProblem } from '../../databases/index.ts'
import type { Converged } from '../../databases/results.ts'
import { beginSweep, type Sweep, type SweepInput } from './context.ts'
import { withExpiredAt, withoutEndedPasswords, withoutOverduePasswords } from './end-date.ts'
import { beginHold, type Hold } from './hold.ts'
import { lockBacklog, lockImmediately } from './lock.ts'
import { createDatabaseCheck } from './missing-database.ts'
import { findOpenUsers, findOtherUsers } from './other-users.ts'
import { findPairs } from './pairs.ts'
import { plan } from './plan.ts'
import { syncPoolerAuth } from './pooler-auth.ts'
import { describeRevokeProblems, toReplicasStatus, toTeamResult, toUserResult } from './results.ts'
import { type SessionSnapshot, sessionsOf, snapshotSessions } from './sessions.ts'
import { listRejectedSettings } from './settings.ts'
import { withSharedReads } from './together.ts'
import { checkSkippedServers, uncheckedOf } from './unchecked-replicas.ts'
import { convergeUser, type SweptUser } from './user.ts'
import { listUnappliedRevocations, readServerFacts } from './warnings.ts'

export interface DesiredState {
  readonly users: readonly DesiredUser[]
  readonly teams: readonly DesiredTeam[]
}

export interface Swept extends Converged {
  /** The desired users, with the passwords that were read last. The results refer to these passwords. */
  readonly users: readonly DesiredUser[]
  /** See `Survey`. */
  readonly missingDatabases?: readonly string[] | undefined
}

/**
 * Runs the phases of a sweep, the most urgent first, and returns the results. `resolve` can complete the desired state with
 * queries of its own, which share the first round trip. It must keep the usernames.
 */
export async function sweepUsers(
  given: SweepInput,
  desired: DesiredState,
  resolve: () => Promise<DesiredState> = async () => desired,
): Promise<Swept> {
  const hold = beginHold(given)
  const input = { ...given, primary: withSharedReads(hold.primary) }
  const sweep = beginSweep(input)
  input.observer?.onServer(input.primary.serverId)
  const [{ users, teams }, onServer] = await settleAll([resolve(), readUsers(sweep, desired.users)])
  const planned = planUsers(sweep, users, onServer)
  await hold.decide()
  await lockRevokedUsers(sweep, planned)
  const hasLockout = planned.some(revokesDualPassword)
  input.onLocked(hasLockout)
  if (!hasLockout) await lockBacklog(sweep, input)
  const replanned = await planAroundMissingDatabases(sweep, planned)
  recordUnchangedUsers(sweep, replanned)
  await followRenames(sweep, replanned)
  const written = await writeUsers(sweep, replanned)
  const checked = await completeRevokes(sweep, written)

  // The last phases rarely write, so the reads for the report do not wait for them. After a write, they are repeated.
  const [finished, firstFindings] = await settleAll([
    finish(sweep, input, hold, checked, planned.some(isBeingRevoked)),
    readFindings(sweep, input, checked, teams),
  ])
  const hasWritten = finished.users.some(({ found }, index) => found !== checked[index]?.found)
  const findings = hasWritten ? await readFindings(sweep, input, finished.users, teams) : firstFindings
  return report(sweep, finished, teams, findings)
}

/** Reads what the plans need. A problem of the admin user is reported later, because it must not prevent a lock. */
async function readUsers(
  sweep: Sweep,
  users: readonly DesiredUser[],
): Promise<ReadonlyMap<string, FoundUser>> {
  const [, onServer] = await settleAll([
    sweep.primary.requireWritable(),
    findUsers(sweep, namesOf(withValidNames(sweep, users))),
    sweep.checkAdminUser().catch(() => undefined),
  ])
  return onServer
}

function planUsers(
  sweep: Sweep,
  users: readonly DesiredUser[],
  onServer: ReadonlyMap<string, FoundUser>,
): readonly SweptUser[] {
  return users.map((desired) => {
    const found = onServer.get(desired.username)
    const marker = found?.marker?.owner === sweep.owner ? found.marker : undefined
    const now = sweep.now()
    const current = withoutOverduePasswords(withoutEndedPasswords(desired, marker, now), marker, now)
    return planUser(sweep, current, found)
  })
}

function planUser(
  { server, owner, now }: Sweep,
  desired: DesiredUser,
  found: FoundUser | undefined,
): SweptUser {
  return { desired, found, plan: plan({ server, owner, desired, found, hasSessions: false, now: now() }) }
}

async function findUsers(
  sweep: Sweep,
  usernames: readonly string[],
): Promise<ReadonlyMap<string, FoundUser>> {
  if (usernames.length === 0) return new Map()
  try {
    return await sweep.primary.findUsers(usernames)
  } catch (error) {
    // A missing privilege may be the cause. The admin user check then throws an error that names the missing GRANT.
    if (error instanceof Rejection) await sweep.checkAdminUser()
    throw error
  }
}

/** Locks every user whose plan starts with a lock, before any other phase can wait or fail. */
async function lockRevokedUsers(sweep: Sweep, users: readonly SweptUser[]): Promise<void> {
  const due = users.filter(({ plan }) => plan?.steps[0]?.do === 'lock')
  await sweep.blocked.forEach(due, ({ desired }) => lockImmediately(sweep, desired))
}

/** Plans again for each user whose privileges would move to a missing database, or would have in the previous sweep. */
async function planAroundMissingDatabases(
  sweep: Sweep,
  users: readonly SweptUser[],
): Promise<readonly SweptUser[]> {
  const checkDatabases = createDatabaseCheck(sweep)
  const after: SweptUser[] = []
  for (const user of users) {
    const desired = await checkDatabases(user.desired, user.found)
    const isAffected = desired.missingDatabases ?? user.desired.missingDatabases
    after.push(isAffected ? { ...user, ...planUser(sweep, desired, user.found) } : user)
  }
  return after
}

/** Records a baseline (see `repairs.ts`) for each user that needs no write. */
function recordUnchangedUsers({ repairs, justLocked, blocked }: Sweep, users: readonly SweptUser[]): void {
  for (const { desired, found, plan } of users) {
    if (plan?.steps.length !== 0 || justLocked.has(desired.username)) continue
    repairs.recordState({ desired, found, plan })
    blocked.forget(desired.username)
  }
}

/**
 * MySQL and MariaDB, which store markers by username: if somebody has renamed a missing user, copies its marker to the new
 * name. This must precede creating the user again, which replaces the marker. A new user that is getting its first password
 * skips the check.
 */
async function followRenames(sweep: Sweep, users: readonly SweptUser[]): Promise<void> {
  const { primary, owner, repairs } = sweep
  const missing = desiredOf(users.filter(({ found }) => found === undefined))
  const lost = withValidNames(sweep, missing).filter((user) => isRevoked(user) || repairs.hasExisted(user))
  if (primary.followRenames && lost.length > 0) await rejectionOf(primary.followRenames(owner, namesOf(lost)))
}

/** Converges the users that have steps to run or have just been locked, with the revocations first. */
function writeUsers(sweep: Sweep, users: readonly SweptUser[]): Promise<readonly SweptUser[]> {
  const due = users.filter(
    ({ desired, plan }) => sweep.justLocked.has(desired.username) || plan?.steps.length,
  )
  return converge(sweep, users, [...due.filter(isRevoke), ...due.filter((user) => !isRevoke(user))])
}

const isRevoke = (user: SweptUser): boolean => isRevoked(user.desired) || revokesDualPassword(user)

const revokesDualPassword = ({ desired, plan }: SweptUser): boolean =>
  desired.password.is === 'dual' && plan?.steps.at(-1)?.do === 'finishRevoke'

/** Continues the revocations that had to skip a replica. */
const completeRevokes = (sweep: Sweep, users: readonly SweptUser[]): Promise<readonly SweptUser[]> =>
  visit(sweep, users, users.filter(uncheckedOf), (user) => checkSkippedServers(sweep, user))

interface Finished extends Pick<Swept, 'poolerAuth' | 'cluster'> {
  readonly users: readonly SweptUser[]
  readonly snapshot: SessionSnapshot
}

/** Runs the phases that follow the users' own writes. */
async function finish(
  sweep: Sweep,
  input: SweepInput,
  hold: Hold,
  users: readonly SweptUser[],
  isRevoking: boolean,
): Promise<Finished> {
  const snapshot = await findSessions(sweep, users)
  const terminated = await terminateRemainingSessions(sweep, users, snapshot)
  const { users: synced, poolerAuth } = await syncPoolerAuth(input, terminated)
  const retried = isRevoking ? synced : await retrySettings(input, synced)
  return { users: retried, snapshot, poolerAuth, cluster: await hold.record(sweep, isRevoking) }
}

/** Lists the sessions of revoked users, and of the users whose sessions a Login is waiting for. */
async function findSessions(sweep: Sweep, users: readonly SweptUser[]): Promise<SessionSnapshot> {
  // An admin user that cannot revoke passwords is reported even if nothing needs a write.
  await sweep.checkAdminUser()
  const watched = desiredOf(users).filter((user) => isRevoked(user) || user.countsSessions)
  return snapshotSessions(sweep, namesOf(withValidNames(sweep, watched)))
}

/** Repeats the revocation of each revoked user that still has a session, unless this sweep has already failed on it. */
async function terminateRemainingSessions(
  sweep: Sweep,
  users: readonly SweptUser[],
  snapshot: SessionSnapshot,
): Promise<readonly SweptUser[]> {
  const { canTerminateSessions } = await sweep.checkAdminUser()
  if (!canTerminateSessions) return users
  const hasStraySessions = ({ desired, plan, rejection }: SweptUser) =>
    isRevoked(desired) &&
    !rejection &&
    // With `sparesSessions`, the sessions may belong to an account with the same name at another host.
    !plan?.sparesSessions &&
    sessionsOf(snapshot, desired.username).length > 0
  return converge(sweep, users, users.filter(hasStraySessions))
}

/** Whether the user's revocation is under way, or has yet to be reported. */
const isBeingRevoked = ({ desired, plan }: SweptUser): boolean =>
  listUnappliedRevocations(desired).length > 0 ||
  plan?.steps.some((step) => step.do === 'lock' || step.do === 'finishRevoke') === true

/**
 * PostgreSQL: copies the settings that the server has rejected before. This is not part of a user's plan, because a failure
 * must not hold up a password. It gives way to revocations, and writes no marker, which makes the mutex unnecessary.
 */
async function retrySettings(
  { primary, owner, revocationWaiting }: SweepInput,
  users: readonly SweptUser[],
): Promise<readonly SweptUser[]> {
  const changed: string[] = []
  for (const { desired, found } of users) {
    const isManaged = found?.marker?.owner === owner && !found.ineligibility && !desired.isRemoved
    const set = isManaged ? listRejectedSettings(found) : []
    if (set.length === 0 || revocationWaiting?.aborted) continue
    // Only a lock causes a rejection here, and the next user could be blocked for as long.
    if (await rejectionOf(primary.change(desired.username, { do: 'retrySettings', set }))) break
    changed.push(desired.username)
  }
  if (changed.length === 0) return users
  const after = await primary.findUsers(changed)
  return users.map((user) => {
    const found = changed.includes(user.desired.username) ? after.get(user.desired.username) : undefined
    return found && user.found ? { ...user, found: { ...user.found, settings: found.settings } } : user
  })
}

/** Runs `work` for the `due` users, unless they are blocked or postponed. Returns all `users` as they are afterwards. */
async function visit(
  { blocked, pace }: Sweep,
  users: readonly SweptUser[],
  due: readonly SweptUser[],
  work: (user: SweptUser) => Promise<SweptUser>,
): Promise<readonly SweptUser[]> {
  const after = new Map<SweptUser, SweptUser>()
  async function record(user: SweptUser): Promise<Rejection | undefined> {
    const visited = await work(user)
    after.set(user, visited)
    return visited.rejection
  }
  for (const { user, rejection } of await blocked.forEach(due, record, pace))
    after.set(user, { desired: user.desired, found: user.found, rejection })
  return users.map((user) => after.get(user) ?? user)
}

const converge = (sweep: Sweep, users: readonly SweptUser[], due: readonly SweptUser[]) =>
  visit(sweep, users, due, async (user) => {
    const converged = await convergeUser(sweep, user)
    sweep.justLocked.delete(user.desired.username)
    return converged
  })

/** Queries the server for users that the AccountSet does not list, and for conditions that need a warning. */
async function readFindings(
  sweep: Sweep,
  input: SweepInput,
  users: readonly SweptUser[],
  teams: readonly DesiredTeam[],
) {
  await sweep.checkAdminUser()
  const [openUsers, otherUsers, facts] = await settleAll([
    findOpenUsers(sweep, input),
    // `countsOtherUsers` is set for a thorough search, which not every reconciliation makes.
    input.countsOtherUsers ? findOtherUsers(input) : undefined,
    readServerFacts(sweep, withValidNames(sweep, desiredOf(users)), teams, findPairs(sweep.owner, users)),
  ])
  return { openUsers, otherUsers, facts }
}

async function report(
  sweep: Sweep,
  { users, snapshot, poolerAuth, cluster }: Finished,
  teams: readonly DesiredTeam[],
  { openUsers, otherUsers, facts }: Awaited<ReturnType<typeof readFindings>>,
): Promise<Swept> {
  const ofTeams = new Map(teams.map((team) => [team.name, toTeamResult(team, facts)]))
  return {
    users: desiredOf(users),
    results: users.map((user) =>
      withExpiredAt(toUserResult(user, facts, snapshot), user.desired, user.found?.marker),
    ),
    teams: teams.length > 0 ? ofTeams : undefined,
    cannotRevoke: describeRevokeProblems(users),
    databaseState: facts.survey.databaseState,
    missingDatabases: facts.survey.missingDatabases,
    usersWithGrant: facts.survey.usersWithGrant,
    replicas: toReplicasStatus(facts),
    adminIsSuperuser: (await sweep.checkAdminUser()).isSuperuser,
    openUsers,
    otherUsers,
    poolerAuth,
    cluster,
  }
}

/** Filters out users with invalid names. The plan rejects them anyway, and one such name might fail a whole query. */
const withValidNames = ({ server }: Sweep, users: readonly DesiredUser[]): readonly DesiredUser[] =>
  users.filter(({ username }) => findUsernameProblem(server.engine, username) === undefined)

const desiredOf = (users: readonly SweptUser[]): readonly DesiredUser[] => users.map(({ desired }) => desired)

const namesOf = (users: readonly DesiredUser[]): readonly string[] => users.map(({ username }) => username)
