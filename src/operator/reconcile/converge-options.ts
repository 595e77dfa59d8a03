/** Builds the request that one reconciliation makes to the database. */
import { isFresh } from '../../core/time-limit.ts'
import type { Observer, ReconcileOptions, Repair, UserDirectory } from '../database.ts'
import { byCredential, isAwaited, isServed, ownerOf, toDesiredUsers } from './desired-state.ts'
import type { Item } from './match.ts'
import { type LastServer, managesSameServer, nextLastServer } from './neighbors.ts'
import type { Observed, Watched } from './observe.ts'
import { listRemovedTeams } from './removed-users.ts'
import { findRevokingAccounts } from './renamed.ts'
import type { RepairLog } from './repair-log.ts'
import type { OperatorServices } from './services.ts'
import { type ConvergeRequest, isCurrent } from './strays.ts'
import { NO_TEAMS, type TeamWork } from './teams/teams.ts'

/** What a process remembers about an AccountSet's server. */
export interface ServerMemory {
  /** When the database last counted its other users. */
  countedAt?: number | undefined
  lastServer?: LastServer | undefined
}

export interface Work {
  readonly outdated: Watched['outdated']
  readonly findNeighbor: Watched['findNeighbor']
  readonly items: readonly Item[]
  readonly teamWork: TeamWork
  readonly memory: ServerMemory
  readonly repairLog: RepairLog
  readonly onRepair: (repair: Repair) => void
}

export function prepareConvergeRequest(
  { cluster, now, resyncMs }: OperatorServices,
  { set, server }: Observed,
  work: Work,
): ConvergeRequest {
  const { items, teamWork, memory, repairLog, onRepair, findNeighbor } = work
  const served = items.filter(isServed)
  const lastStatus = byCredential(set.status?.users)
  const usernames = new Set(items.map(({ username }) => username))
  const isListed = (username: string) => usernames.has(username) || teamWork.hasUser(username)
  const revoking = [...findRevokingAccounts(cluster, served, lastStatus), ...teamWork.revoking]

  const isUrgent = teamWork.isAwaited || served.some((item) => isAwaited(item, lastStatus))
  const hasNewSpec = set.status?.observedGeneration !== set.metadata.generation
  const hasUnlockedStray = set.status?.strayUsers?.some(({ state }) => state !== undefined) ?? false
  const isThorough =
    hasNewSpec || hasUnlockedStray || !(isUrgent || isFresh(memory.countedAt, resyncMs / 2, now()))
  const common = { isListed, revoking, isThorough, onRepair }
  if ('problem' in server) return { ...common, converge: async () => server }

  const directory: UserDirectory = {
    removed: (set.status?.removed?.users ?? []).map(({ username }) => username),
    isListed,
    managesServer: (owner) =>
      managesSameServer(set, memory.lastServer, owner, findNeighbor?.(owner) ?? 'missing'),
  }
  const observer: Observer = {
    baselines: repairLog.baselines,
    trustsStatus: repairLog.trustsStatus,
    isSpecCurrent: () => isCurrent(cluster, set).catch(() => true),
    onRepair,
    onServer(serverId) {
      memory.lastServer = nextLastServer(memory.lastServer, serverId, now())
    },
  }
  const options: ReconcileOptions = {
    generation: set.metadata.generation,
    stopWaiting: isUrgent ? AbortSignal.abort() : work.outdated,
    // While there is a team, its scheduler searches for the members once per round. A mint must not read a thousand
    // of them.
    searchScope: teamWork === NO_TEAMS ? 'all' : 'accounts',
    searchPeople: [
      ...listRemovedTeams(set).map((team) => ({ team })),
      ...revoking.flatMap(({ identity }) => (identity ? { person: identity.person } : [])),
    ],
    countsOtherUsers: isThorough,
    directory,
    observer,
  }
  const users = [...toDesiredUsers(cluster, set, served), ...teamWork.people]
  const { database } = server
  return {
    ...common,
    converge: (more) => database.converge(ownerOf(set), [...users, ...more], teamWork.teams, options),
  }
}
