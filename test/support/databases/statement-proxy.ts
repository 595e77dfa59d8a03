/**
 * A proxy that records the statements of each round trip, on connections without TLS. It withholds the server's answers
 * until every request of the connection has one, as a long distance would. What a client sends without waiting is
 * therefore one round trip, however the processes are scheduled.
 */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { HOST } from './server.ts'
import { type ClientMessage, createProtocolReader } from './wire-protocols.ts'

export interface RoundTrip {
  /** Connections are numbered from 1. */
  readonly connection: number
  /** Empty for a step of a login. */
  readonly statements: string[]
}

export interface ProxyHooks {
  /** Runs before the server gets a statement. The connection's later messages wait for it. */
  beforeStatement?: ((sql: string) => unknown) | undefined
  /** Runs when the server has answered a whole round trip, before the client gets the answers. */
  beforeAnswers?: ((roundTrip: RoundTrip) => unknown) | undefined
}

export type StatementProxy = Awaited<ReturnType<typeof startStatementProxy>>

const ignore = () => undefined

export async function startStatementProxy({ engine, port }: Pick<Endpoint, 'engine' | 'port'>) {
  const roundTrips: RoundTrip[] = []
  const hooks: ProxyHooks = {}
  const sockets = new Set<Socket>()
  let connections = 0

  function relay(client: Socket): void {
    const server = connect({ host: HOST, port, noDelay: true })
    const connection = ++connections
    const reader = createProtocolReader(engine)
    const withheld: Buffer[] = []
    let current: RoundTrip | undefined
    let unanswered = 0
    let forwarded = Promise.resolve()

    function record({ isLogin, sql, expectsAnswer }: ClientMessage): void {
      if (isLogin) roundTrips.push({ connection, statements: [] })
      if (expectsAnswer) unanswered++
      if (sql === undefined) return
      if (current === undefined) {
        current = { connection, statements: [] }
        roundTrips.push(current)
      }
      current.statements.push(sql)
    }

    async function forward(messages: readonly ClientMessage[]): Promise<void> {
      for (const { bytes, sql } of messages) {
        if (sql !== undefined) await hooks.beforeStatement?.(sql)
        server.write(bytes)
      }
    }

    async function answer(roundTrip: RoundTrip): Promise<void> {
      await hooks.beforeAnswers?.(roundTrip)
      // A client in this process may have queued a write for the next turn. The turn after that one reads it.
      for (let turn = 0; turn < 2; turn++) await nextTurn()
      if (unanswered > 0 || current !== roundTrip) return
      current = undefined
      client.write(Buffer.concat(withheld.splice(0)))
    }

    client.on('data', (data: Buffer) => {
      const messages = reader.readRequests(data)
      messages.forEach(record)
      forwarded = forwarded.then(() => forward(messages))
    })
    server.on('data', (data: Buffer) => {
      if (current === undefined) return void client.write(data)
      withheld.push(data)
      unanswered -= reader.countAnswers(data)
      if (unanswered === 0) void answer(current)
    })
    for (const socket of [client, server]) {
      sockets.add(socket)
      socket.on('error', ignore).once('close', () => sockets.delete(socket))
    }
    // The server still runs what a client has sent before it disappeared.
    client.once('close', () => forwarded.then(() => server.end()))
    server.once('close', () => client.end(Buffer.concat(withheld.splice(0))))
  }

  const listener = createServer({ noDelay: true }, relay)
  await once(listener.listen(0, HOST), 'listening')

  function disconnect(): void {
    for (const socket of sockets) socket.destroy()
  }
  return {
    port: (listener.address() as AddressInfo).port,
    hooks,
    /** Returns the round trips that begin while `work` runs, on all connections. */
    async record(work: () => Promise<unknown>): Promise<readonly RoundTrip[]> {
      const { length } = roundTrips
      await work()
      return roundTrips.slice(length)
    },
    /** Closes the open connections, and drops the messages that have not been forwarded. */
    disconnect,
    stop(): void {
      listener.close()
      disconnect()
    },
  }
}

const SHOWN = { roundTrips: 120, characters: 110 }
/** Behind a pooler, these surround every statement. */
const BOILERPLATE = /\b(BEGIN|COMMIT( AND CHAIN)?|SET LOCAL [^;]*) ?(;|$) ?/g

/** Lists the first round trips for the message of a failed test, with the beginning of each distinct statement. */
export function describeRoundTrips(roundTrips: readonly RoundTrip[]): string {
  const lines = roundTrips.slice(0, SHOWN.roundTrips).map(({ connection, statements }, index) => {
    const essential = statements.map((sql) => sql.replace(BOILERPLATE, '')).filter(Boolean)
    const shown = essential.length > 0 ? essential : statements
    const kinds = Map.groupBy(shown, (sql) => sql.replace(/\w*\d\w*/g, '#').slice(0, SHOWN.characters))
    const texts = [...kinds].map(([text, { length }]) => (length > 1 ? `${length} × ${text}` : text))
    return `${index + 1}. connection ${connection}: ${texts.join('\n      ') || '(login)'}`
  })
  return `${lines.join('\n')}\n`
}
