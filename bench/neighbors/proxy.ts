/** A TCP proxy between the operator and a database server. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { HOST } from '../../test/support/databases/server.ts'

/** How long the proxy holds back a message of the server. */
export type DelayOf = (message: Buffer) => number

const ignore = () => undefined

export async function startProxy(port: number, delayOf: DelayOf = () => 0) {
  const clients = new Set<Socket>()
  /** The connection to the server, for each client that has not been dropped. */
  const upstreams = new Map<Socket, Socket>()
  let latencyMs = 0

  /** Keeps the order of the messages. Each delay counts from the message's arrival, so that delays do not add up. */
  async function forwardResponses(server: Socket, client: Socket): Promise<void> {
    let forwarded: Promise<unknown> = Promise.resolve()
    for await (const message of server) {
      const delay = latencyMs + delayOf(message)
      forwarded = Promise.all([forwarded, delay > 0 && sleep(delay)]).then(() => client.write(message))
    }
    await forwarded
  }

  function relay(client: Socket): void {
    const server = connect({ host: HOST, port, noDelay: true }).on('error', ignore)
    clients.add(client)
    upstreams.set(client, server)
    client.on('data', (message) => upstreams.get(client)?.write(message))
    client.on('error', ignore).once('close', () => {
      clients.delete(client)
      upstreams.delete(client)
      server.destroy()
    })
    void forwardResponses(server, client)
      .catch(ignore)
      .then(() => upstreams.delete(client) && client.end())
  }

  const listener = createServer({ noDelay: true }, relay)
  await once(listener.listen(0, HOST), 'listening')
  return {
    port: (listener.address() as AddressInfo).port,
    /** Lengthens each round trip, until the result is disposed of. */
    addLatency(milliseconds: number): Disposable {
      latencyMs += milliseconds
      return {
        [Symbol.dispose]() {
          latencyMs -= milliseconds
        },
      }
    },
    /** Stops answering on the open connections without closing them, and returns their number. New ones work. */
    dropSilently(): number {
      const dropped = [...upstreams.values()]
      upstreams.clear()
      for (const server of dropped) server.destroy()
      return dropped.length
    },
    stop(): void {
      listener.close()
      for (const client of clients) client.destroy()
    },
  }
}
