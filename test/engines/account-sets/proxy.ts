import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { onTestFinished } from 'vitest'
import { HOST } from '../../support/databases/server.ts'

/** A TCP proxy to a server of the test. It can hold back or cut off what clients send, counted in messages. */
export async function startProxy(target: number, localAddress = HOST) {
  const sockets = new Set<Socket>()
  const silent = new WeakSet<Socket>()
  const held: (() => void)[] = []
  const proxy = {
    port: 0,
    /** The port that new connections lead to. */
    target,
    /** Changes what clients send. */
    edit: (data: Buffer): Buffer => data,
    connections: 0,
    messages: 0,
    /** The number of the first message that is held back. */
    holdsFrom: Number.POSITIVE_INFINITY,
    /** The number of the message that closes the connection, and does not arrive. */
    cutsFrom: Number.POSITIVE_INFINITY,
    isHolding: () => held.length > 0,
    isConnected: () => sockets.size > 0,
    countOpen: () => sockets.size,
    release() {
      proxy.holdsFrom = Number.POSITIVE_INFINITY
      for (const send of held.splice(0)) send()
    },
    /** The open connections lose whatever is sent on them from now on. New ones work. */
    dropSilently() {
      for (const socket of sockets) silent.add(socket)
    },
    disconnect() {
      for (const socket of sockets) socket.destroy()
    },
  }
  const server = createServer({ noDelay: true }, (client) => {
    proxy.connections++
    const upstream = connect({ host: HOST, port: proxy.target, localAddress, noDelay: true })
    sockets.add(upstream)
    upstream.pipe(client)
    client.on('data', (data: Buffer) => {
      if (silent.has(upstream)) return
      proxy.messages++
      if (proxy.messages >= proxy.cutsFrom) upstream.destroy()
      else if (proxy.messages >= proxy.holdsFrom) held.push(() => upstream.write(data))
      else upstream.write(proxy.edit(data))
    })
    client.on('error', () => undefined).on('close', () => upstream.destroy())
    upstream
      .on('error', () => undefined)
      .on('close', () => {
        sockets.delete(upstream)
        client.end()
      })
  })
  await once(server.listen(0, HOST), 'listening')
  proxy.port = (server.address() as AddressInfo).port
  onTestFinished(() => {
    proxy.disconnect()
    server.close()
  })
  return proxy
}
