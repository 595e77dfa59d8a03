/** One pass over one AccountSet: read, write the Secrets, converge the database, delete what has left, and report. */
import { describeError, isConflict } from '../../controller/call-error.ts'
import type { AccountSet, UserStatus } from '../account-set.ts'
import { indexByUser } from '../database.ts'
import { type AccountSecret, loginOf } from '../kubernetes/account-secret.ts'
import type { Keeper, Reached } from './keeper.ts'
import { type Item, isSettled, match } from './match.ts'
import { announce, report } from './report.ts'
import { deleteSecret, writeSecrets } from './secrets.ts'
import type { OperatorServices } from './services.ts'
import {
  nextStatus,
  type Problem,
  type Row,
  statusOfRefused,
  statusOfResult,
  statusWithoutServer,
} from './status.ts'
import { createRoster, type Roster } from './teams/roster.ts'
import {
  type Answer,
  areTeamsSettled,
  beginTeams,
  hasTeams,
  NO_TEAMS,
  type SeenTeams,
  type TeamWork,
} from './teams/teams.ts'
import {
  byCredential,
  findOverlapping,
  isAwaited,
  isInUse,
  isServed,
  ownerOf,
  resultFor,
  type Served,
  toWantedUsers,
} from './wanted.ts'

/** What the watches have seen. It may be out of date. */
export interface Watched {
  readonly set: AccountSet
  /** Undefined while the watches do not work. */
  readonly secrets: readonly AccountSecret[] | undefined
  /** Some of its people's Secrets are missing there, because their namespace has too many. */
  readonly lacksPeople?: boolean
  /** Fires when the watches have seen something newer, so that another pass is waiting. */
  readonly outdated?: AbortSignal
}

/** What a process remembers about an AccountSet between passes. Losing it costs only time. */
export interface Memory {
  readonly keeper: Keeper
  /** Passes in a row that have left something to try again. */
  retries: number
  /** Only while the AccountSet has teams. */
  roster?: Roster | undefined
}

export interface Outcome {
  /** The AccountSet after the pass. Undefined if it is gone. */
  readonly set: AccountSet | undefined
  /** Names the passwords whose sessions a Login waits for. Empty if there are none. */
  readonly overlap: string
  /** How soon more of its people have their turn. */
  readonly peopleDelay?: number | undefined
}

/** After this many retries, the status shows even a conflict, or a failed call in an AccountSet that was ready. */
const QUIET_RETRIES = 5

/** Never rejects. */
export async function runPass(
  services: OperatorServices,
  watched: Watched,
  memory: Memory,
): Promise<Outcome> {
  try {
    const seen = await observe(services, watched, memory)
    return seen ? await apply(services, seen, memory, watched.outdated) : { set: undefined, overlap: '' }
  } catch (error) {
    memory.retries += 1
    return { set: await reportFailure(services, watched.set, memory, error), overlap: '' }
  }
}

interface Seen extends SeenTeams {
  readonly items: readonly Item[]
}

/**
 * The watches are enough for a mint or a revoke, because the database reads the Secret again before it writes. They are
 * not enough to write a Secret or to remove an account: another operator may have seen a newer AccountSet.
 */
async function observe(
  services: OperatorServices,
  watched: Watched,
  memory: Memory,
): Promise<Seen | undefined> {
  const isRetry = memory.retries > 0
  const watchedAccounts = watched.secrets?.filter(({ team }) => team === undefined)
  const teamSecrets = await findTeamSecrets(services, watched)
  async function look(set: AccountSet, secrets: readonly AccountSecret[]): Promise<Seen> {
    const server = await memory.keeper.reach(set, isRetry)
    const findUsernameProblem = (name: string) => services.findUsernameProblem(set.spec.server.engine, name)
    return {
      set,
      server,
      teamSecrets,
      items: match({ set, secrets, forClients: server, findUsernameProblem }),
    }
  }

  if (watchedAccounts && !isRetry) {
    const seen = await look(watched.set, watchedAccounts)
    if (isSettled(seen.items) && areTeamsSettled(seen)) return seen
  }
  // The Secrets come first. Otherwise the Secret of an account that was added in between would look removed.
  // A list scans every Secret in the namespace. A new AccountSet needs none, because each write reads its Secret first.
  const isNew = watched.secrets?.length === 0 && watched.set.status?.users === undefined && !isRetry
  const secrets = isNew ? [] : await services.cluster.listSecrets(watched.set.metadata)
  const set = await services.cluster.getSet(watched.set.metadata)
  return set && look(set, secrets)
}

/** A list of them all would slow each mint. So the watch must do if it can, and each write reads its Secret first. */
async function findTeamSecrets({ cluster }: OperatorServices, { set, secrets, lacksPeople }: Watched) {
  const mustList = lacksPeople || (secrets === undefined && hasTeams(set))
  if (mustList) return cluster.listTeamSecrets(set.metadata)
  return secrets?.filter(({ team }) => team !== undefined) ?? []
}

async function apply(
  services: OperatorServices,
  seen: Seen,
  memory: Memory,
  outdated?: AbortSignal,
): Promise<Outcome> {
  const { set } = seen
  const needsRoster = hasTeams(set) || seen.teamSecrets.length > 0
  memory.roster = needsRoster ? (memory.roster ?? createRoster(services.resyncMs)) : undefined
  const teamWork = memory.roster ? await beginTeams(services, seen, memory.roster) : NO_TEAMS
  const { items, failures } = await writeSecrets(services.cluster, set, seen.items)
  const served = items.filter(isServed)
  const converged = await converge(services, seen, served, teamWork, outdated)
  const teams = await teamWork.finish(converged.forTeams)

  const users: UserStatus[] = []
  const results = byCredential(converged.users)
  for (const item of items) {
    const result = item.is === 'refused' ? statusOfRefused(item) : results.get(item.credential)
    const user = result && item.is === 'removed' ? await finishRemoval(services, set, item, result) : result
    if (user) users.push(user)
  }

  const failure = failures.find((error) => !isConflict(error) || memory.retries >= QUIET_RETRIES)
  const problem =
    converged.problem ??
    (failure && toProblem(failure)) ??
    findLatentProblem(seen.server, converged, [...users, ...teams])
  const written = await report(services, set, nextStatus(set, users, problem, services.now(), teams))
  const mustRetry =
    problem || failures.length > 0 || [...users, ...teams].some(({ state }) => state === 'Pending')
  memory.retries = mustRetry ? memory.retries + 1 : 0
  // While the server cannot be used, the people wait for the next retry.
  const peopleDelay = converged.problem ? undefined : memory.roster?.nextDelay(services.now())
  return { set: written, overlap: nameOverlap(findOverlapping(served, results)), peopleDelay }
}

interface Statuses {
  readonly users: readonly UserStatus[]
  readonly forTeams: Answer
  readonly problem?: Problem
  /** What is wrong although every user may be applied. */
  readonly latent?: string | undefined
}

/** A user that is not applied now is more urgent than a revoke that would fail, or a CA that clients lack. */
function findLatentProblem(
  { clientCa }: Reached,
  { latent }: Statuses,
  rows: readonly Row[],
): Problem | undefined {
  if (rows.some(({ state }) => state !== 'Applied')) return undefined
  if (latent) return { reason: 'NotPrepared', message: latent }
  return clientCa?.problem ? { reason: 'AdminSecretUnusable', message: clientCa.problem } : undefined
}

async function converge(
  { cluster }: OperatorServices,
  { set, server }: Seen,
  served: readonly Served[],
  teams: TeamWork,
  outdated: AbortSignal | undefined,
): Promise<Statuses> {
  const known = byCredential(set.status?.users)
  const isUrgent = teams.isAwaited || served.some((item) => isAwaited(item, known))
  const hurry = isUrgent ? AbortSignal.abort() : outdated
  const occasion = { generation: set.metadata.generation, hurry }
  const wanted = toWantedUsers(cluster, served, known)
  const answer =
    'problem' in server
      ? server
      : await server.database.converge(ownerOf(set), [...wanted, ...teams.people], teams.teams, occasion)
  if ('problem' in answer) {
    const { problem } = answer
    return {
      problem,
      forTeams: { problem },
      users: served.map((item) => statusWithoutServer(item, known.get(item.credential), problem)),
    }
  }
  const results = indexByUser(answer.results)
  const users = served.flatMap((item) => {
    const result = results({ username: item.username })
    return result
      ? [statusOfResult(item, known.get(item.credential), resultFor(item.credential, result))]
      : []
  })
  return { users, forTeams: answer, latent: answer.cannotRevoke ?? answer.lacksDatabase }
}

/** Returns the status of a removed account, or undefined if its Secret is gone now. */
async function finishRemoval(
  services: OperatorServices,
  set: AccountSet,
  item: Served,
  user: UserStatus,
): Promise<UserStatus | undefined> {
  if (isInUse(item.secret, byCredential(set.status?.users))) {
    const warning = `the account has left the list, but Login "${loginOf(item.secret)}" may still use its password: it stays until the Login or kubectl revoke ends that password`
    return { ...user, warnings: [warning, ...(user.warnings ?? [])] }
  }
  if (user.state !== 'Applied') return user
  const remaining = await deleteSecret(services.cluster, item, user)
  if (remaining) return remaining
  const state = user.afterRevoke
    ? 'The user keeps its other password.'
    : 'The user is locked, and has no session.'
  const outcome = user.warnings?.[0] ?? state
  const note = `${item.credential} has left the list, and its Secret is deleted. ${outcome}`
  await announce(services, set, { reason: 'AccountRemoved', note, isWarning: false })
  return undefined
}

const nameOverlap = (items: readonly Served[]): string =>
  items.map(({ credential, secret }) => `${credential}@${secret.version}`).join()

const toProblem = (error: unknown): Problem => ({ reason: 'CallFailed', message: describeError(error) })

/** A single failure of the API server is not worth a change of the status. */
async function reportFailure(
  services: OperatorServices,
  set: AccountSet,
  { retries }: Memory,
  error: unknown,
): Promise<AccountSet> {
  const problem = toProblem(error)
  const accountSet = `${set.metadata.namespace}/${set.metadata.name}`
  services.log(isConflict(error) ? 'debug' : 'warn', 'pass_failed', { accountSet, error: problem.message })
  if (retries < QUIET_RETRIES || isConflict(error)) return set
  const users = (set.status?.users ?? []).map(({ sessions: _sessions, ...user }) => user)
  return report(services, set, nextStatus(set, users, problem, services.now(), set.status?.teams)).catch(
    () => set,
  )
}
