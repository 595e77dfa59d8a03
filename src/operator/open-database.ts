/** The connections behind a `Database`: at most one to each host, opened when a pass needs it. */
import { describeCrash } from '../core/error-code.ts'
import { runPass } from './converge/pass.ts'
import type { Replica } from './converge/sessions.ts'
import type { Database, Endpoint, HostAndPort, ServerProblem } from './database.ts'
import type { Connection, Driver } from './servers/connection.ts'
import { nameOf, notPrepared, Outage, Refusal } from './servers/errors.ts'
import { SERVERS } from './servers/index.ts'

/** Calls of `converge` and `close` run one after the other, because a lock in the database belongs to a connection. */
export function openDatabase(
  endpoint: Endpoint,
  connect: Driver['connect'] = SERVERS[endpoint.engine].connect,
): Database {
  const linkTo = (host: HostAndPort) => createLink(() => connect(endpoint, host))
  const primary = linkTo(endpoint)
  const replicas = endpoint.replicas.map((host) => ({ name: nameOf(host), link: linkTo(host) }))
  const server = { engine: endpoint.engine, database: endpoint.database }
  let isClosed = false
  const closeAll = () => {
    for (const link of [primary, ...replicas.map((replica) => replica.link)]) link.close()
  }

  const converge: Database['converge'] = async (owner, users) => {
    try {
      const results = await primary.use(async (connection) => {
        await connection.requireWritable()
        const hosts = { primary: connection, replicas: replicas.map(forOnePass) }
        return runPass({ server, owner, hosts }, users)
      })
      return { results }
    } catch (error) {
      return { problem: toProblem(error, endpoint) }
    } finally {
      if (isClosed) closeAll()
    }
  }

  let queue: Promise<unknown> = Promise.resolve()
  return {
    converge(owner, users) {
      const answer = queue.then(() => converge(owner, users))
      queue = answer
      return answer
    },
    async close() {
      await queue
      isClosed = true
      closeAll()
    },
  }
}

interface Link {
  readonly use: Replica['use']
  readonly close: () => void
}

function createLink(connect: () => Promise<Connection>): Link {
  let connection: Connection | undefined
  const close = () => {
    connection?.close()
    connection = undefined
  }
  const use: Link['use'] = async (work) => {
    const isReused = connection !== undefined
    connection ??= await connect()
    try {
      return await work(connection)
    } catch (error) {
      // After a failover, only a new connection reaches the new primary.
      close()
      const mayBeStale = error instanceof Outage && error.reason !== 'TimedOut'
      if (isReused && mayBeStale) return use(work)
      throw error
    }
  }
  return { use, close }
}

/** A replica that is down costs its time limit only once in a pass. */
function forOnePass({ name, link }: { readonly name: string; readonly link: Link }): Replica {
  let outage: Outage | undefined
  return {
    name,
    async use(work) {
      if (outage !== undefined) throw outage
      return link.use(work).catch((error: unknown) => {
        if (error instanceof Outage) outage = error
        throw error
      })
    },
  }
}

function toProblem(error: unknown, host: HostAndPort): ServerProblem {
  if (error instanceof Outage) return { reason: error.reason, message: error.message }
  if (error instanceof Refusal && error.state === 'Pending') {
    return { reason: 'TimedOut', message: `The server ${nameOf(host)} is busy. ${error.message}` }
  }
  if (error instanceof Refusal) return toProblem(notPrepared(host, error.message), host)
  // The message of an unknown error could quote a secret.
  const { error: name, at } = describeCrash(error)
  const where = at[0]?.trim() ?? 'at an unknown place'
  return {
    reason: 'Unreachable',
    message: `The operator failed with ${name} ${where}. Please report this as a bug.`,
  }
}
