import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

export interface Wire {
  readonly port: number
  /** Ends every connection, and each new one until `reconnect`. */
  readonly cut: () => void
  readonly reconnect: () => void
  readonly stop: () => void
}

/** Forwards TCP to a port on loopback. To its clients, a cut looks like a server that is down. */
export async function startWire(target: number): Promise<Wire> {
  const clients = new Set<Socket>()
  let isCut = false
  const server = createServer({ noDelay: true }, (client) => {
    if (isCut) return void client.destroy()
    const upstream = connect({ host: '127.0.0.1', port: target, noDelay: true })
    clients.add(client)
    client.pipe(upstream).pipe(client)
    upstream.on('error', () => client.destroy())
    client
      .on('error', () => undefined)
      .on('close', () => {
        clients.delete(client)
        upstream.destroy()
      })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')

  function cut(): void {
    isCut = true
    for (const client of clients) client.destroy()
  }
  return {
    port: (server.address() as AddressInfo).port,
    cut,
    reconnect: () => {
      isCut = false
    },
    stop: () => {
      cut()
      server.close()
    },
  }
}
