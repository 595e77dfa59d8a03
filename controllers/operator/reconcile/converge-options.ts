/** Builds the request that one reconciliation makes to the database. */
import { isFresh } from '../../../src/core/time-limit.ts'
import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import type {
  Observer,
  PeopleFilter,
  ReconcileOptions,
  Repair,
  UserDirectory,
} from '../../databases/database.ts'
import { isRevoked } from '../../databases/desired-user.ts'
import { toClaim } from '../../databases/holder.ts'
import { hasHadPassword } from '../kubernetes/account-secret.ts'
import { toClientTrust } from '../kubernetes/client-ca.ts'
import { createReread } from '../kubernetes/rereads.ts'
import { withDesiredTls } from './client-tls.ts'
import { byCredential, isServed, ownerOf, privilegesOf, toDesiredUsers } from './desired-state.ts'
import { withEndDates } from './end-dates.ts'
import type { Item } from './match.ts'
import { isAbandoned, type LastServer, managesSameServer, nextLastServer } from './neighbors.ts'
import type { Observed, Watched } from './observe.ts'
import type { ListedAccount } from './partial.ts'
import { listRemovedTeams } from './removed-users.ts'
import { findRevokingAccounts, type Revoking, withUnseenSecrets } from './renamed.ts'
import type { RepairLog } from './repair-log.ts'
import { clusterNow, type OperatorServices } from './services.ts'
import { type ConvergeRequest, isCurrent } from './strays.ts'
import { NO_TEAMS, type TeamWork } from './teams/teams.ts'

/** What a process remembers about an AccountSet's server. */
export interface ServerMemory {
  /**
   * The last thorough search (see `needsThoroughSearch`) whose result is in the status, and the usernames of the accounts
   * and team members at that time.
   */
  lastSearch?: { readonly at: number; readonly usernames: readonly string[] } | undefined
  lastServer?: LastServer | undefined
}

/** The inputs of `prepareConvergeRequest`, apart from the observed state. */
export interface Work {
  readonly outdated: Watched['outdated']
  readonly revocationWaiting: Watched['revocationWaiting']
  readonly findNeighbor: Watched['findNeighbor']
  readonly items: readonly Item[]
  /** The accounts to sweep, if the reconciliation is partial. */
  readonly selected: readonly ListedAccount[] | undefined
  /** Whether somebody may be waiting for a password or a revocation. */
  readonly isUrgent: boolean
  readonly teamWork: TeamWork
  readonly memory: ServerMemory
  readonly repairLog: RepairLog
  readonly onRepair: (repair: Repair) => void
}

export function prepareConvergeRequest(
  services: OperatorServices,
  { set, server, clusterId, teamSecrets }: Observed,
  work: Work,
): ConvergeRequest {
  const { cluster } = services
  const { items, selected, isUrgent, teamWork, onRepair } = work
  const served = items.filter(isServed)
  const lastStatus = byCredential(set.status?.users)
  const usernames = new Set(items.map(({ username }) => username))
  const isListed = (username: string) => usernames.has(username) || teamWork.getUsernames().has(username)
  const revoking = [...findRevokingAccounts(cluster, served, lastStatus), ...teamWork.revoking]

  const isThorough = needsThoroughSearch(services, set, work, isListed)
  if ('problem' in server) return { isListed, revoking, isThorough, onRepair, converge: async () => server }

  const knowsPassword = (id: string) =>
    served.some(({ secret }) => hasHadPassword(secret, id)) ||
    teamSecrets.some((secret) => hasHadPassword(secret, id))
  const dates = { set, now: clusterNow(services), isSpecCurrent: () => isCurrent(cluster, set) }
  const { backlog } = teamWork
  const options: ReconcileOptions = {
    claim: toClaim(set, clusterId, knowsPassword),
    generation: set.metadata.generation,
    entries: selected && set.spec.accounts?.map(privilegesOf),
    clusterNow: () => clusterNow(services),
    // A new password or a revocation does not wait for the preparation. Other work waits until a newer change arrives.
    stopWaiting: isUrgent ? AbortSignal.abort() : work.outdated,
    outdated: work.outdated,
    revocationWaiting: work.revocationWaiting,
    backlog: { ...backlog, list: () => withEndDates(backlog.list(), dates).filter(isRevoked) },
    // Where to search for stray users. `accounts` leaves out team members, for whom `teams/scheduler.ts` schedules a
    // separate search. Otherwise each new password would wait until every member has been read, and there may be a
    // thousand.
    searchScope: teamWork === NO_TEAMS ? 'all' : 'accounts',
    searchPeople: listPeopleToSearch(set, revoking),
    countsOtherUsers: isThorough,
    directory: createUserDirectory(set, clusterId, work, isListed),
    clientTrust: toClientTrust(set, server),
    observer: createObserver(services, set, work),
  }
  const reread = createReread(cluster, set.metadata, { list: cluster.listSecrets, size: served.length })
  const desired = withEndDates(
    [...toDesiredUsers(reread, set, selected ?? served), ...teamWork.people],
    dates,
  )
  const users = withDesiredTls(desired, served, set, server.clientMode)
  const converge: ConvergeRequest['converge'] = async (more) => {
    const answer = await server.database.converge(ownerOf(set), [...users, ...more], teamWork.teams, options)
    return 'problem' in answer ? answer : withUnseenSecrets(answer, served, isListed)
  }
  return { isListed, revoking, isThorough, onRepair, converge }
}

/**
 * Whether this reconciliation makes a *thorough search*, which also counts the server's other users and checks the
 * names of former users. That takes more queries than the usual search for stray users.
 */
function needsThoroughSearch(
  { now, resyncMs }: OperatorServices,
  { metadata, status }: AccountSet,
  { memory: { lastSearch }, teamWork, isUrgent }: Work,
  isListed: UserDirectory['isListed'],
): boolean {
  const hasNewSpec = status?.observedGeneration !== metadata.generation
  // A stray user has a `state` only if the operator must lock it and has not succeeded yet.
  const hasUnlockedStray = status?.strayUsers?.some(({ state }) => state !== undefined)
  if (hasNewSpec || hasUnlockedStray) return true
  // A new password or a revocation must not wait for the periodic search.
  if (isUrgent) return false
  if (!lastSearch || !isFresh(lastSearch.at, resyncMs / 2, now())) return true
  // A team's members are locked in batches, and one search after the last batch is enough.
  if (teamWork.people.some(({ isRemoved }) => isRemoved)) return false
  // Search at once if an entry has been removed. Its warnings disappear with it, and a user that can still log in becomes a
  // stray user.
  return lastSearch.usernames.some((username) => !isListed(username))
}

/**
 * Returns the team members that the search for stray users must include: those of removed teams, whose users may have
 * come back, and those being revoked, whose users may have been renamed.
 */
function listPeopleToSearch(set: AccountSet, revoking: readonly Revoking[]): readonly PeopleFilter[] {
  const removedTeams = listRemovedTeams(set).map((team) => ({ team }))
  const revokingPeople = revoking.flatMap(({ identity }) => (identity ? { person: identity.person } : []))
  return [...removedTeams, ...revokingPeople]
}

/** Tells the search for stray and other users which names this AccountSet has or had, and who its neighbors are. */
function createUserDirectory(
  set: AccountSet,
  clusterId: string | undefined,
  { memory, findNeighbor = () => 'unserved' }: Work,
  isListed: UserDirectory['isListed'],
): UserDirectory {
  return {
    removed: (set.status?.removed?.users ?? []).map(({ username }) => username),
    isListed,
    managesServer: (owner) => managesSameServer(set, memory.lastServer, owner, findNeighbor(owner)),
    isAbandoned: (owner, holder) => isAbandoned(set, clusterId, { owner, holder }, findNeighbor(owner)),
  }
}

/** Gives the sweep what it needs to tell repairs from ordinary writes, and receives its repairs and the server's id. */
function createObserver(
  { cluster, now }: OperatorServices,
  set: AccountSet,
  { memory, repairLog, onRepair }: Work,
): Observer {
  return {
    baselines: repairLog.baselines,
    trustsStatus: repairLog.trustsStatus,
    isSpecCurrent: () => isCurrent(cluster, set).catch(() => undefined),
    onRepair,
    onServer(serverId) {
      memory.lastServer = nextLastServer(memory.lastServer, serverId, now())
    },
  }
}
