/** What one pass asks of the database. */
import { isFresh } from '../../core/time-limit.ts'
import type { Directory, Observer, Occasion, Repair } from '../database.ts'
import { byCredential, isAwaited, isServed, ownerOf, toWantedUsers } from './desired-state.ts'
import type { Item } from './match.ts'
import { managesSameServer, nextSighting, type Sighting } from './neighbors.ts'
import type { Seen, Watched } from './observe.ts'
import { listRemovedTeams } from './removed-users.ts'
import { findRevokingAccounts } from './renamed.ts'
import type { RepairLog } from './repair-log.ts'
import type { OperatorServices } from './services.ts'
import { isCurrent, type Question } from './strays.ts'
import { NO_TEAMS, type TeamWork } from './teams/teams.ts'

/** What a process remembers about an AccountSet's server. */
export interface ServerMemory {
  /** When the database last counted its other users. */
  countedAt?: number | undefined
  sighting?: Sighting | undefined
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

export function prepareQuestion(
  { cluster, now, resyncMs }: OperatorServices,
  { set, server }: Seen,
  work: Work,
): Question {
  const { items, teamWork, memory, repairLog, onRepair, findNeighbor } = work
  const served = items.filter(isServed)
  const known = byCredential(set.status?.users)
  const usernames = new Set(items.map(({ username }) => username))
  const isListed = (username: string) => usernames.has(username) || teamWork.hasUser(username)
  const revoking = [...findRevokingAccounts(cluster, served, known), ...teamWork.revoking]

  const isUrgent = teamWork.isAwaited || served.some((item) => isAwaited(item, known))
  const hasNewSpec = set.status?.observedGeneration !== set.metadata.generation
  const hasUnlockedStray = set.status?.strayUsers?.some(({ state }) => state !== undefined) ?? false
  const isThorough =
    hasNewSpec || hasUnlockedStray || !(isUrgent || isFresh(memory.countedAt, resyncMs / 2, now()))
  const common = { isListed, revoking, isThorough, onRepair }
  if ('problem' in server) return { ...common, ask: async () => server }

  const directory: Directory = {
    removed: (set.status?.removed?.users ?? []).map(({ username }) => username),
    isListed,
    managesServer: (owner) =>
      managesSameServer(set, memory.sighting, owner, findNeighbor?.(owner) ?? 'missing'),
  }
  const observer: Observer = {
    baselines: repairLog.baselines,
    trustsStatus: repairLog.trustsStatus,
    isSpecCurrent: () => isCurrent(cluster, set).catch(() => true),
    onRepair,
    onServer(serverId) {
      memory.sighting = nextSighting(memory.sighting, serverId, now())
    },
  }
  const occasion: Occasion = {
    generation: set.metadata.generation,
    hurry: isUrgent ? AbortSignal.abort() : work.outdated,
    // While there is a team, its roster looks for the people once in each round. A mint must not read a thousand of them.
    looksFor: teamWork === NO_TEAMS ? 'all' : 'accounts',
    alsoLooksFor: [
      ...listRemovedTeams(set).map((team) => ({ team })),
      ...revoking.flatMap(({ identity }) => (identity ? { person: identity.person } : [])),
    ],
    countsOtherUsers: isThorough,
    directory,
    observer,
  }
  const users = [...toWantedUsers(cluster, set, served), ...teamWork.people]
  const { database } = server
  return {
    ...common,
    ask: (more) => database.converge(ownerOf(set), [...users, ...more], teamWork.teams, occasion),
  }
}
