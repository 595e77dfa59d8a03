/** The connections behind a `Database`, and the rule that only a new one can confirm a revocation. */
import { describeCrash } from '../../../core/error-code.ts'
import type { Driver } from '../../../databases/connection.ts'
import {
  type Converged,
  type Database,
  type DesiredPassword,
  type DesiredUser,
  type Endpoint,
  type HostAndPort,
  indexByUser,
  type OpenPerson,
  passwordsOf,
  type ServerProblem,
} from '../../../databases/database.ts'
import { nameOf, notPrepared, Outage, Rejection } from '../../../databases/errors.ts'
import { SERVERS } from '../../../databases/index.ts'
import { listOpenUsers } from '../../../databases/ownership-marker.ts'
import { tryEachPassword } from '../../../databases/passwords.ts'
import { type SweptWithAccess, sweepWithAccess } from '../converge/access.ts'
import type { SweepInput } from '../converge/context.ts'
import { createPreparation, type Timing } from '../converge/preparation.ts'
import type { DesiredState, Swept } from '../converge/sweep.ts'
import { createHostConnection } from './host-connection.ts'
import { createReplicas, type Resolve, resolveHost } from './replicas.ts'

type Call = Omit<SweepInput, 'endpoint' | 'primary' | 'findReplicas'>

/** Calls of `converge` and `close` run one after the other, because a lock in the database belongs to a connection. */
export function openDatabase(
  endpoint: Endpoint,
  connect: Driver['connect'] = tryEachPassword(SERVERS[endpoint.engine].connect),
  resolve: Resolve = resolveHost,
  timing?: Timing,
): Database {
  const primary = createHostConnection(() => connect(endpoint, endpoint))
  const replicas = createReplicas(endpoint.replicas, (host) => connect(endpoint, host), resolve)
  const preparation = createPreparation(timing)
  /**
   * By username: the revocations that a sweep on a new connection has confirmed. Entries persist, because one
   * reconciliation covers only some of a team's members.
   */
  const confirmed = new Map<string, readonly string[]>()
  let isClosed = false

  function closeAll(): void {
    primary.close()
    replicas.close()
    preparation.close()
  }

  const sweep = (call: Call, desired: DesiredState): Promise<SweptWithAccess> =>
    primary.use((connection) => {
      const findReplicas = () => replicas.find(connection.serverId)
      const input = { ...call, endpoint, primary: connection, findReplicas }
      return sweepWithAccess(input, desired, preparation.report())
    })

  /**
   * An open connection stays with the old server when the hostname moves, as in a blue/green switch. It is therefore
   * replaced after a revocation, and from time to time. Urgent work does not wait for that: a second sweep repeats it on
   * the new connection, and writes nothing if that leads to the same server.
   */
  async function sweepAndConfirm(call: Call, desired: DesiredState): Promise<SweptWithAccess> {
    const kept = primary.current()
    const isUrgent = call.stopWaiting?.aborted || hasUnconfirmed(listRevokes(desired.users))
    if (primary.isOld() && !isUrgent) await renewFirst(call, desired)

    let swept = await sweep(call, desired)
    const usedKeptConnection = primary.current() === kept
    if (usedKeptConnection && (hasUnconfirmed(appliedRevokes(swept)) || primary.isOld())) {
      await primary.renew()
      swept = await sweep(call, { ...desired, users: swept.users })
    }
    for (const { username, ids } of appliedRevokes(swept)) confirmed.set(username, ids)
    return swept
  }

  /** If the server accepts no new connection, the old one still repairs drift. */
  async function renewFirst(call: Call, desired: DesiredState): Promise<void> {
    try {
      await primary.renew()
    } catch (error) {
      if (primary.current()) await sweep(call, desired)
      throw error
    }
  }

  const hasUnconfirmed = (revokes: readonly Revokes[]): boolean =>
    revokes.some(({ username, ids }) => ids.some((id) => !confirmed.get(username)?.includes(id)))

  const converge: Database['converge'] = async (owner, users, teams = [], options = {}) => {
    const call = { ...options, owner }
    try {
      const swept = await sweepAndConfirm(call, { users, teams })
      if (swept.task === undefined) return toConverged(swept)

      // `access` or `createDatabase` may need work inside the database. If that finishes in time, the users get their
      // privileges in this call.
      preparation.startIfDue(swept.task, options)
      const hasFinished = await preparation.wait(options)
      for (const repair of preparation.takeRepairs()) options.observer?.onRepair(repair)
      return toConverged(hasFinished ? await sweepAndConfirm(call, { users: swept.users, teams }) : swept)
    } catch (error) {
      return { problem: toProblem(error, endpoint) }
    } finally {
      if (isClosed) closeAll()
    }
  }

  const findOpenPeople: Database['findOpenPeople'] = async (owner) => {
    try {
      const markers = await primary.use((connection) => connection.findOpenMarkers(owner, 'people'))
      return listOpenUsers(owner, markers).filter((user): user is OpenPerson => user.identity !== undefined)
    } catch {
      // The call of `converge` that follows encounters the same problem and reports it.
      return undefined
    } finally {
      if (isClosed) closeAll()
    }
  }

  const hasDatabase: Database['hasDatabase'] = (name) =>
    primary
      .use((connection) => connection.hasDatabase(name))
      .catch((error: unknown) => ({ problem: toProblem(error, endpoint) }))

  let queue: Promise<unknown> = Promise.resolve()
  function enqueue<T>(work: () => Promise<T>): Promise<T> {
    const answer = queue.then(work)
    // Without its value, which would stay in memory until the next call.
    queue = answer.then(() => undefined)
    return answer
  }
  return {
    converge: (owner, users, teams, options) => enqueue(() => converge(owner, users, teams, options)),
    findOpenPeople: (owner) => enqueue(() => findOpenPeople(owner)),
    hasDatabase: (name) => enqueue(() => hasDatabase(name)),
    async close() {
      await queue
      isClosed = true
      closeAll()
    },
  }
}

const toConverged = ({
  results,
  teams,
  openUsers,
  otherUsers,
  cannotRevoke,
  lacksDatabase,
  databaseState,
  usersWithGrant,
  usersAwaitingDatabase,
  poolerAuth,
}: Swept): Converged => ({
  results,
  ...(teams && { teams }),
  ...(openUsers && { openUsers }),
  ...(otherUsers && { otherUsers }),
  ...(cannotRevoke && { cannotRevoke }),
  ...(lacksDatabase && { lacksDatabase }),
  ...(databaseState && { databaseState }),
  ...(usersWithGrant && { usersWithGrant }),
  ...(usersAwaitingDatabase && { usersAwaitingDatabase }),
  ...(poolerAuth && { poolerAuth }),
})

interface Revokes {
  readonly username: string
  readonly ids: readonly string[]
}

/** Identifies the last revocation of each user, even if a password has been minted since. */
const listRevokes = (users: readonly DesiredUser[]): readonly Revokes[] =>
  users.map((user) => ({
    username: user.username,
    ids: passwordsOf(user).flatMap((password) => lastRevokeOf(password) ?? []),
  }))

function appliedRevokes({ users, results }: Swept): readonly Revokes[] {
  const resultOf = indexByUser(results)
  return users.flatMap((user) => {
    const result = resultOf(user)
    const isAppliedOnPrimary = result?.state === 'Applied' || result?.uncheckedReplicas !== undefined
    return isAppliedOnPrimary ? listRevokes([user]) : { username: user.username, ids: [] }
  })
}

function lastRevokeOf(password: DesiredPassword): string | undefined {
  if (password.is === 'notIssued') return undefined
  return password.is === 'revoked' ? password.id : password.lastRevokeId
}

function toProblem(error: unknown, host: HostAndPort): ServerProblem {
  if (error instanceof Outage) return { reason: error.reason, message: error.message }
  if (error instanceof Rejection && error.state === 'Pending') {
    return { reason: 'TimedOut', message: `The server ${nameOf(host)} is busy. ${error.message}` }
  }
  if (error instanceof Rejection) return toProblem(notPrepared(host, error.message), host)
  // The message of an unknown error could quote a secret.
  const { error: name, at } = describeCrash(error)
  const where = at[0]?.trim() ?? 'at an unknown place'
  return {
    reason: 'Unreachable',
    message: `The operator failed with ${name} ${where}. Please report this as a bug.`,
  }
}
