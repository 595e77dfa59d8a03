import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { onTestFinished } from 'vitest'
import { HOST } from './server.ts'

/** A TCP proxy that can cut one client off from a server. Other clients and replication continue to reach the server. */
export async function openPartition(target: number) {
  const sockets = new Set<Socket>()
  let state: 'forwards' | 'resets' | 'drops' = 'forwards'

  function forward(from: Socket, to: Socket): void {
    sockets.add(from)
    from.on('data', (data) => state === 'forwards' && to.write(data))
    from.on('error', () => undefined)
    from.on('close', () => {
      sockets.delete(from)
      if (state !== 'drops') to.end()
    })
  }
  const server = createServer({ noDelay: true }, (client) => {
    if (state === 'resets') return void client.resetAndDestroy()
    if (state === 'drops') return void sockets.add(client.on('error', () => undefined))
    const upstream = connect({ host: HOST, port: target, noDelay: true })
    forward(client, upstream)
    forward(upstream, client)
  })
  await once(server.listen(0, HOST), 'listening')

  function set(next: typeof state): void {
    state = next
    if (next !== 'drops') for (const socket of sockets) socket.destroy()
  }
  function stop(): void {
    set('resets')
    server.close()
  }
  return { host: HOST, port: (server.address() as AddressInfo).port, set, stop }
}

/** Like `openPartition`, until the test ends. */
export async function startPartition(target: number) {
  const partition = await openPartition(target)
  onTestFinished(partition.stop)
  return partition
}
