/** Counts and terminates sessions, on the primary and on the replicas. */

import { sleep } from '../../../src/core/time-limit.ts'
import { settleAll } from '../../core/settle.ts'
import type { Connection, Peer, Session } from '../../databases/connection.ts'
import { Outage, Rejection, rejectionOf } from '../../databases/errors.ts'
import type { OwnershipMarker, UncheckedReplicas } from '../../databases/ownership-marker.ts'
import { readReplicaState } from './checkpoint.ts'
import {
  MAX_PAUSE_MS,
  type Setbacks,
  timeLeftForPeer,
  timeLeftForReplica,
  trackPeers,
  waitUntil,
} from './waits.ts'

/** The connections of one sweep. */
export interface Hosts {
  readonly primary: Connection
  /** The wait timers of the primary. */
  readonly setbacks: Setbacks
  /** Returns the replicas. The first call connects to them. */
  readonly replicas: () => Promise<readonly Replica[]>
}

export interface Replica {
  readonly name: string
  /** Absent if the replica could not be reached. */
  readonly serverId?: string
  readonly certificates?: Connection['certificates']
  /** MySQL and MariaDB: whether the replica was read-only when this process last reached it. Undefined if it never has. */
  readonly isReadOnly?: boolean | undefined
  readonly outage?: Outage
  readonly setbacks: Setbacks
  /** Runs `work` on a connection to the replica. Rejects with an `Outage` if the replica cannot be used. */
  readonly use: <T>(work: (connection: Connection) => Promise<T>) => Promise<T>
}

export interface SessionSnapshot {
  readonly sessions: readonly Session[]
  /** False if the sessions of a replica are missing. */
  readonly isComplete: boolean
  /** When the first query began. */
  readonly checkedAt: string
}

export const sessionsOf = (snapshot: SessionSnapshot, username: string): readonly Session[] =>
  snapshot.sessions.filter((session) => session.username === username)

export async function snapshotSessions(hosts: Hosts, usernames: readonly string[]): Promise<SessionSnapshot> {
  const checkedAt = new Date().toISOString()
  if (usernames.length === 0) return { sessions: [], isComplete: true, checkedAt }
  const sessions = [...(await hosts.primary.findSessions(usernames))]
  let isComplete = true
  async function addSessionsOf({ use }: Replica): Promise<void> {
    try {
      sessions.push(...(await use((connection) => connection.findSessions(usernames))))
    } catch (error) {
      if (!(error instanceof Outage || error instanceof Rejection)) throw error
      isComplete = false
    }
  }
  await Promise.all((await hosts.replicas()).map(addSessionsOf))
  return { sessions, isComplete, checkedAt }
}

/** The message for a replica that cannot be reached, and whose sessions are therefore unknown. */
export function describeUnreachable({ reason, message }: Outage): string {
  // A server that has shown a certificate is not gone, and removing it would let its sessions survive.
  const advice =
    reason === 'CertificateRefused' ? '' : ' If the replica is gone, remove it from server.replicas.'
  return `The sessions on a replica are unknown. ${message}${advice}`
}

export const describeLag = (replica: string): string =>
  `The replica ${replica} has not received the revocation. Check its replication. If it does not replicate users, lock the user there manually.`

/**
 * Tells the server to terminate the user's sessions, without waiting for them to exit. Returns whether there were any.
 * `awaitAnswer` decides whether to wait for the server's answer.
 */
export async function signalSessions(
  connection: Connection,
  username: string,
  awaitAnswer: (call: Promise<void>) => unknown = (call) => call,
): Promise<boolean> {
  const sessions = await connection.findSessions([username])
  if (sessions.length > 0)
    await awaitAnswer(connection.terminateSessions(sessions.map((session) => session.id)))
  return sessions.length > 0
}

/** A revocation cannot finish without a replica that may be writable. Until it does, the user gets no new password. */
export class AwaitsReplica extends Rejection {}

const MAY_BE_WRITABLE =
  'The user stays locked, because the replica is not known to be read_only and a session there could change a new password.'

/**
 * Terminates the sessions of a user that is already locked on the primary. Resolves when no host has a session of the user
 * and none can appear, except on the returned replicas. Those are unreachable or behind, and `maySkip` accepted them.
 * Otherwise throws a `Rejection`.
 */
export async function terminateAllSessions(
  hosts: Hosts,
  username: string,
  marker: OwnershipMarker,
  maySkip: (replica: Replica) => boolean,
): Promise<UncheckedReplicas | undefined> {
  const skipped = new Set<Replica>()
  async function terminateOrSkip(replica: Replica): Promise<void> {
    const problem = await terminateOnReplica(replica, username, marker)
    if (problem === undefined) return
    if (!maySkip(replica)) throw new AwaitsReplica('Pending', `${problem} ${MAY_BE_WRITABLE}`)
    skipped.add(replica)
  }
  await settleAll([
    terminateOnHost(hosts.primary, username, hosts.setbacks),
    hosts.replicas().then((replicas) => settleAll(replicas.map(terminateOrSkip))),
  ])
  const replicas = await hosts.replicas()
  return toUnchecked(
    hosts.primary,
    replicas,
    replicas.filter((replica) => skipped.has(replica)),
  )
}

/** Builds the marker's `unchecked` field. The replicas in `left` are unchecked, and all other servers count as checked. */
export function toUnchecked(
  primary: Connection,
  replicas: readonly Replica[],
  left: readonly Replica[],
): UncheckedReplicas | undefined {
  if (left.length === 0) return undefined
  const checked = [primary, ...replicas.filter((replica) => !left.includes(replica))]
  return {
    replicas: left.map(({ name }) => name),
    checkedServers: checked.flatMap(({ serverId }) => serverId ?? []),
  }
}

/**
 * Waits for the replica to receive the revocation, and terminates the user's sessions there. Returns a message if the
 * replica is unreachable or has not caught up.
 */
async function terminateOnReplica(
  replica: Replica,
  username: string,
  marker: OwnershipMarker,
): Promise<string | undefined> {
  const { name, setbacks, use } = replica
  try {
    return await use(async (connection) => {
      async function hasCaughtUp(): Promise<boolean> {
        await signalSessions(connection, username)
        return (await readReplicaState(connection, username, { marker })) === 'caughtUp'
      }
      // Do not wait again for a replica that an earlier revocation has left unchecked.
      const wasSkipped = marker.unchecked?.replicas.includes(name)
      if (
        !(await waitUntil(hasCaughtUp, () =>
          wasSkipped ? Number.NEGATIVE_INFINITY : timeLeftForReplica(setbacks),
        ))
      )
        return describeLag(name)
      setbacks.behindSince = undefined
      await terminateOnHost(connection, username, setbacks)
      return undefined
    })
  } catch (error) {
    // A replica's outage concerns only the users that need that replica.
    if (error instanceof Outage) return describeUnreachable(error)
    throw error
  }
}

/**
 * Terminates only the sessions that exist already. Use it if the user can log in with a new password, because its clients
 * may reconnect immediately.
 */
export const terminateCurrentSessions = (
  connection: Connection,
  username: string,
  setbacks: Setbacks,
): Promise<void> => terminateOnHost(connection, username, setbacks, { sparesNewSessions: true })

/**
 * Terminates the user's sessions on one server and waits for them to exit. Throws a `Rejection` if one remains. The server
 * does not show the user of a connection that is logging in or running a stored program, so this also waits until each of
 * those has shown its user or closed. A login that began before the lock can still succeed with the old password.
 */
export async function terminateOnHost(
  connection: Connection,
  username: string,
  setbacks: Setbacks,
  { sparesNewSessions = false } = {},
): Promise<void> {
  /** The connections that are this user's, or may be. */
  let suspects: readonly Peer[] | undefined
  // The session of a dropped user has no name any more. It may be this user's, from before the user was created again.
  const isOwn = (peer: Peer) =>
    peer.is === 'dropped' || ((peer.is === 'known' || peer.is === 'event') && peer.username === username)
  const areGone = async () => {
    const peers = await connection.findPeers()
    const earlier = suspects && new Set(suspects.map((peer) => peer.id))
    const wasThereAtFirst = ({ id }: Peer) => earlier === undefined || earlier.has(id)
    const own = (sparesNewSessions ? peers.filter(wasThereAtFirst) : peers).filter(isOwn)
    const hidden = peers.filter((peer) => peer.is !== 'known' && wasThereAtFirst(peer))
    if (own.length > 0) await connection.terminateSessions(own.map((peer) => peer.id))
    suspects = [...own, ...hidden]
    trackPeers(setbacks, peers, suspects)
    return suspects.length === 0
  }
  const timeLeft = () => Math.max(...(suspects ?? []).map((peer) => timeLeftForPeer(setbacks, peer)))
  await waitUntil(areGone, timeLeft)
  if (!suspects?.length) return

  // A connection that is still logging in (`starting`) after the wait has stalled, and is terminated. One in a stored
  // program may well run longer and belong to another user, so it is left alone.
  for (const { id } of suspects.filter((peer) => peer.is === 'starting')) {
    // PostgreSQL lets only a superuser terminate a connection that has no user yet.
    await rejectionOf(connection.terminateSessions([id], 'starting'))
  }
  await sleep(MAX_PAUSE_MS)
  await areGone()
  const [left] = suspects
  if (left === undefined) return
  const sql =
    left.is === 'masked' || left.is === 'event' ? await connection.findKillSql?.(left.id) : undefined
  const remedy = sql === undefined ? '' : ` Wait until it finishes, or run as an administrator: ${sql};`
  throw new Rejection(
    'Pending',
    `The user is locked, but the connection ${left.id} ${LEFT[left.is]}${remedy}`,
  )
}

/** Completes the message about a connection that remains after the wait. */
const LEFT: Readonly<Record<Peer['is'], string>> = {
  known: 'has not ended yet. It may be rolling back.',
  starting: 'is still logging in, and could belong to this user. The operator waits for it.',
  dropped: 'has not ended yet. Its user has been dropped, and could be this one.',
  masked: 'may be in a stored program, which hides its user.',
  event: 'is a running event, which could belong to this user.',
}
