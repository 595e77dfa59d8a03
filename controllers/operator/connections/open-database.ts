/** The entry point of this folder: implements one AccountSet's `Database` with the connections of a pool. */
import { describeCrash } from '../../../src/core/error-code.ts'
import type { Connection } from '../../databases/connection.ts'
import type { Database } from '../../databases/database.ts'
import type { Endpoint, HostAndPort } from '../../databases/endpoint.ts'
import { nameOf, notPrepared, OtherCluster, Outage, Rejection } from '../../databases/errors.ts'
import { listOpenUsers } from '../../databases/ownership-marker.ts'
import type { Converged, OpenPerson, ServerProblem } from '../../databases/results.ts'
import { createPreparation, type Timing } from '../converge/preparation.ts'
import type { Swept } from '../converge/sweep.ts'
import { findInheritedTls } from '../converge/tls.ts'
import { createLeases } from './lease.ts'
import { createPool, type Pool } from './pool.ts'
import { joinPool } from './pool-member.ts'
import { createReplicas, type Resolve, resolveHost } from './replicas.ts'
import { createSweeper, namespaceOf } from './sweeper.ts'

interface Options {
  /** Defaults to a separate pool, which shares no connections with other AccountSets. */
  readonly pool?: Pool
  readonly resolve?: Resolve
  readonly timing?: Timing
}

/** Creates the `Database`, which connects on first use. Its calls run one at a time. */
export function openDatabase(
  endpoint: Endpoint,
  { pool = createPool(), resolve = resolveHost, timing }: Options = {},
): Database {
  const primary = joinPool(pool, endpoint, { host: endpoint.host, port: endpoint.port })
  const replicas = createReplicas(pool, endpoint, resolve)
  const preparation = createPreparation(timing)
  const withConnection = createLeases(primary)
  const sweep = createSweeper(primary, withConnection, replicas, preparation.report)
  let isClosed = false

  function closeAll(): void {
    primary.leave()
    replicas.close()
    preparation.close()
  }

  const converge: Database['converge'] = async (owner, users, teams = [], options = {}) => {
    const call = { ...options, owner }
    try {
      const swept = await sweep(call, { users, teams })
      if (swept.task === undefined) return toConverged(swept)

      // `task` is the input for a preparation, which `access` or `createDatabase` may need. If the preparation finishes in
      // time, a second sweep gives the users their privileges in this call.
      preparation.startIfDue(swept.task, options, (work) =>
        pool.insideDatabase('background', primary.shared, namespaceOf(owner), work),
      )
      const hasFinished = await preparation.wait(options)
      for (const repair of preparation.takeRepairs()) options.observer?.onRepair(repair)
      return toConverged(hasFinished ? await sweep(call, { users: swept.users, teams }) : swept)
    } catch (error) {
      return { problem: toProblem(error, endpoint) }
    } finally {
      // A call that arrives after `close` must not leave its connections open.
      if (isClosed) closeAll()
    }
  }

  const findOpenPeople: Database['findOpenPeople'] = async (owner) => {
    try {
      const ticket = { priority: 'lock', namespace: namespaceOf(owner) } as const
      const markers = await withConnection(ticket, (connection) =>
        connection.findOpenMarkers(owner, 'people'),
      )
      return listOpenUsers(owner, markers).filter((user): user is OpenPerson => user.identity !== undefined)
    } catch {
      // The call of `converge` that follows encounters the same problem and reports it.
      return undefined
    }
  }

  /** Runs a query that a sweep is waiting for. Never rejects. */
  const ask = <T>(namespace: string, query: (connection: Connection) => Promise<T>) =>
    withConnection({ priority: 'lock', namespace }, query).catch((error: unknown) => ({
      problem: toProblem(error, endpoint),
    }))

  let queue: Promise<unknown> = Promise.resolve()
  function enqueue<T>(work: () => Promise<T>): Promise<T> {
    const answer = queue.then(work)
    // Drops the result, which would otherwise stay in memory until the next call.
    queue = answer.then(() => undefined)
    return answer
  }
  return {
    converge: (owner, users, teams, options) => enqueue(() => converge(owner, users, teams, options)),
    findOpenPeople: (owner) => enqueue(() => findOpenPeople(owner)),
    findInheritedTls: (owner, adopted) =>
      enqueue(() => ask(namespaceOf(owner), (connection) => findInheritedTls(connection, owner, adopted))),
    hasDatabase: (name) => enqueue(() => ask('', (connection) => connection.hasDatabase(name))),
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
  adminUserId,
  lacksClientHost,
  replicas,
  adminIsSuperuser,
  cluster,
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
  ...(adminUserId && { adminUserId }),
  ...(lacksClientHost && { lacksClientHost }),
  ...(replicas && { replicas }),
  ...(adminIsSuperuser !== undefined && { adminIsSuperuser }),
  ...(cluster && { cluster }),
})

/** Converts an error for the status. A `Rejection` here concerns the whole server, and is `Pending` if it is temporary. */
function toProblem(error: unknown, host: HostAndPort): ServerProblem {
  if (error instanceof OtherCluster)
    return { reason: error.reason, message: error.message, cluster: error.cluster }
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
