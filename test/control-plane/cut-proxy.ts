import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import type { AddressInfo, Socket } from 'node:net'
import { connect, createServer } from 'node:tls'
import type { Aggregated } from '../support/control-plane/aggregated.ts'
import { SERVICE_HOST } from '../support/control-plane/api-service.ts'

/** Sits between kube-apiserver and the function, and can cut the wire. */
export interface CutProxy {
  readonly port: number
  /** Drops the next `201` and its connection. Resolves when that has happened. */
  readonly cutNextAnswer: () => Promise<void>
  readonly stop: () => Promise<void>
}

/** It ends TLS itself, to tell a mint's answer from the answers to the aggregator's own checks. */
export async function startCutProxy({ plane, entry }: Aggregated): Promise<CutProxy> {
  const pair = async (cert: string, key: string) => ({ cert: await readFile(cert), key: await readFile(key) })
  const { certFile, keyFile } = await plane.serverCertificateFor([SERVICE_HOST, 'localhost'])
  const frontProxy = await pair(plane.requestHeader.clientCertFile, plane.requestHeader.clientKeyFile)
  const sockets = new Set<Socket>()
  let cut: (() => void) | undefined
  const server = createServer(await pair(certFile, keyFile), (client) => {
    const upstream = connect(entry.port, '127.0.0.1', {
      ...frontProxy,
      ca: plane.ca,
      servername: 'localhost',
    })
    sockets.add(client)
    client.on('error', () => undefined).once('close', () => upstream.destroy())
    upstream.on('error', () => undefined).once('close', () => client.destroySoon())
    client.pipe(upstream)
    upstream.on('data', (chunk: Buffer) => {
      if (cut === undefined || !chunk.includes('HTTP/1.1 201')) return void client.write(chunk)
      cut()
      cut = undefined
      client.destroy()
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    port: (server.address() as AddressInfo).port,
    cutNextAnswer: () =>
      new Promise((resolve) => {
        cut = resolve
      }),
    stop: async () => {
      server.close()
      for (const socket of sockets) socket.destroy()
    },
  }
}
