/**
 * Two searches of the server: for this AccountSet's open users, listed or not, among which the caller finds stray users,
 * and for the users that no AccountSet manages, which the status summarizes.
 */

import type { OtherUsers } from '../../../src/k8s/crds/account-set.ts'
import type { Connection } from '../../databases/connection.ts'
import type { UserDirectory } from '../../databases/database.ts'
import { Outage, Rejection } from '../../databases/errors.ts'
import type { AccountRow, OtherUserRow } from '../../databases/found-user.ts'
import { findUsernameProblem, SERVERS } from '../../databases/index.ts'
import { listOpenUsers, readMarker, toOpenUser } from '../../databases/ownership-marker.ts'
import type { FoundOtherUsers, OpenUser } from '../../databases/results.ts'
import { listDatabases, type Sweep, type SweepInput } from './context.ts'

const MAX_NAMES = 20

/**
 * Searches `searchScope`, if set, for users that have this AccountSet's marker and can log in or are not fully revoked. The
 * spec does not show a user that a restore has brought back, or whose entry was lost. A thorough search
 * (`countsOtherUsers`) also finds locked users with sessions, and unmarked accounts that have a former user's name.
 */
export async function findOpenUsers(
  sweep: Sweep,
  input: SweepInput,
): Promise<readonly OpenUser[] | undefined> {
  const { primary, owner, searchScope, searchPeople, countsOtherUsers, directory } = input
  if (searchScope === undefined) return undefined
  const marked = listOpenUsers(owner, await primary.findOpenMarkers(owner, searchScope, searchPeople))
  if (!countsOtherUsers || directory === undefined) return marked

  const withSessions = await findUsersWithSessions(sweep)
  const formerNames = new Set([...directory.removed, ...(await findMovedNames(input, marked))])
  const names = [...new Set([...formerNames, ...withSessions])].filter(
    (name) =>
      name !== input.endpoint.username &&
      !directory.isListed(name) &&
      findUsernameProblem(sweep.server.engine, name) === undefined,
  )
  const accounts = names.length > 0 ? await primary.findAccounts(names) : []
  const more = [...Map.groupBy(accounts, ({ username }) => username)].flatMap(([username, rows]) => {
    const isKnown = marked.some((user) => user.username === username)
    return [
      ...(withSessions.has(username) && !isKnown ? toLockedWithSessions(owner, rows) : []),
      ...(formerNames.has(username) ? toForeign(sweep, directory, username, rows) : []),
    ]
  })
  return [...marked, ...more]
}

/**
 * The names with this AccountSet's marker that can log in only at a host other than '%'. The server is asked because
 * `status.removed` lacks individual team members, and accounts whose entry was lost.
 */
async function findMovedNames({ primary, owner }: SweepInput, marked: readonly OpenUser[]) {
  const names = (await primary.findNamesAtOtherHosts?.(owner)) ?? []
  return names.filter((name) => !marked.some(({ username, canLogIn }) => username === name && canLogIn))
}

/**
 * The users that have a session on the primary or on a reachable replica. Empty if the admin user cannot terminate
 * sessions.
 */
async function findUsersWithSessions({
  primary,
  replicas,
  checkAdminUser,
}: Sweep): Promise<ReadonlySet<string>> {
  if (!(await checkAdminUser()).canTerminateSessions) return new Set()
  const findPeers = (connection: Connection) => connection.findPeers({ needsOnlyKnown: true })
  const orNone = (error: unknown) => {
    if (error instanceof Outage || error instanceof Rejection) return []
    throw error
  }
  const onPrimary = await findPeers(primary)
  const onReplicas = await Promise.all((await replicas()).map(({ use }) => use(findPeers).catch(orNone)))
  return new Set(
    [onPrimary, ...onReplicas].flat().flatMap((peer) => (peer.is === 'known' ? peer.username : [])),
  )
}

/**
 * Reports a user with sessions as open if it is locked and belongs to this AccountSet. That happens if an operator is
 * killed right after locking a user again.
 */
function toLockedWithSessions(owner: string, rows: readonly AccountRow[]): readonly OpenUser[] {
  if (rows.some(({ canLogIn }) => canLogIn)) return []
  return rows.flatMap((row) => {
    const marker = readMarker(row.note)
    return marker?.owner === owner
      ? { ...toOpenUser(row.username, marker, false), hasOnlySessions: true }
      : []
  })
}

/**
 * The accounts with a former user's name that lack the ownership marker. A restore from before the adoption brings a
 * user back without it, and so does a rename to another host.
 */
function toForeign(
  { owner, server }: Sweep,
  directory: UserDirectory,
  username: string,
  rows: readonly AccountRow[],
): readonly OpenUser[] {
  const open = rows.filter((row) => {
    const marker = readMarker(row.note)
    const isAccountedFor =
      marker !== undefined &&
      (marker.owner === owner || marker.formerOwner === owner || directory.managesServer(marker.owner))
    return row.canLogIn && !isAccountedFor
  })
  if (open.length === 0) return []
  const hosts = open.flatMap(({ host }) => host ?? [])
  const lockSql = SERVERS[server.engine].lockSql(username, hosts)
  return [
    { username, canLogIn: true, foreign: { wasRemoved: directory.removed.includes(username), lockSql } },
  ]
}

/**
 * Summarizes the users that can log in but that no AccountSet manages. Returns undefined if the query is rejected, because
 * this information must not delay a revocation.
 */
export async function findOtherUsers(input: SweepInput): Promise<FoundOtherUsers | undefined> {
  try {
    const isNeighbor = (owner: string) => input.directory?.managesServer(owner) === true
    const rows = await input.primary.findOtherUsers(input.owner, listDatabases(input), isNeighbor)
    const abandoned = listAbandoned(rows, input)
    return { ...summarize(rows, input.directory), ...(abandoned.length > 0 && { abandoned }) }
  } catch (error) {
    if (error instanceof Rejection) return undefined
    throw error
  }
}

function listAbandoned(
  rows: readonly OtherUserRow[],
  { directory, endpoint }: SweepInput,
): NonNullable<FoundOtherUsers['abandoned']> {
  return rows.flatMap(({ username, host, note }) => {
    const { owner, clusters } = readMarker(note) ?? {}
    if (owner === undefined || !directory?.isAbandoned?.(owner, clusters?.[0])) return []
    // The row of an entry with that name already reports the user.
    if (directory.isListed(username)) return []
    const lockSql = SERVERS[endpoint.engine].lockSql(username, host === undefined ? [] : [host])
    return { username, accountSet: owner, lockSql }
  })
}

const isAtOtherHost = ({ host = '%' }: OtherUserRow): boolean => host !== '%'

function summarize(rows: readonly OtherUserRow[], directory: UserDirectory | undefined): OtherUsers {
  const others = rows.flatMap((row) => {
    const { username, host, note } = row
    const accountSet = readMarker(note)?.owner
    const hasEntry = !isAtOtherHost(row) && directory?.isListed(username)
    if (hasEntry || (accountSet !== undefined && directory?.managesServer(accountSet))) return []
    return { name: host === undefined ? username : `${username}@${host}`, accountSet }
  })
  const sorted = others.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  // An orphaned user has the marker of an AccountSet that is gone or that manages another server.
  const orphaned = sorted.flatMap(({ name, accountSet }) => (accountSet ? { name, accountSet } : []))
  return {
    count: sorted.length,
    names: sorted.slice(0, MAX_NAMES).map(({ name }) => name),
    ...(orphaned.length > 0 && { orphaned: orphaned.slice(0, MAX_NAMES) }),
  }
}
