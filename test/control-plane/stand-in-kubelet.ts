/** A pod whose port leads to a server on this machine. kube-apiserver authorizes each tunnel, and passes it on. */

import { connect } from 'node:net'
import { onTestFinished } from 'vitest'
import { type WebSocket, WebSocketServer } from 'ws'
import type { Admin } from '../support/kube.ts'
import { serve, sharedCertificates } from '../support/network/loopback.ts'

const HOST = '127.0.0.1'

/** The first byte of a message names its channel, and each channel starts with the pod's port. */
function forward(webSocket: WebSocket, port: number): void {
  const server = connect(port, HOST)
  for (const channel of [0, 1]) webSocket.send(Buffer.of(channel, 0x38, 0x15))
  webSocket.on('message', (message: Buffer) => server.write(message.subarray(1)))
  server.on('data', (chunk: Buffer) => webSocket.send(Buffer.concat([Buffer.of(0), chunk])))
  webSocket.on('error', () => undefined).on('close', () => server.destroy())
  server.on('error', () => undefined).on('close', () => webSocket.close())
}

/** Creates the Service `db/orders` and its ready pod `orders-0`. They and the kubelet end with the test. */
export async function serveAsPod(admin: Admin, port: number): Promise<void> {
  const kubelet = await serve(
    (_, response) => response.writeHead(404).end(),
    (await sharedCertificates()).server,
  )
  new WebSocketServer({ server: kubelet.server }).on('connection', (webSocket) => forward(webSocket, port))
  await admin.create('/api/v1/nodes', {
    metadata: { name: 'node' },
    status: {
      addresses: [{ type: 'InternalIP', address: HOST }],
      daemonEndpoints: { kubeletEndpoint: { Port: kubelet.port } },
    },
  })

  const [db, labels] = ['/api/v1/namespaces/db', { app: 'orders' }]
  await admin.create(`${db}/services`, {
    metadata: { name: 'orders' },
    spec: { selector: labels, ports: [{ port: 5432 }] },
  })
  await admin.create(`${db}/serviceaccounts`, { metadata: { name: 'orders' } })
  await admin.create(`${db}/pods`, {
    metadata: { name: 'orders-0', labels },
    spec: { nodeName: 'node', serviceAccountName: 'orders', containers: [{ name: 'db', image: 'postgres' }] },
  })
  onTestFinished(async () => {
    const paths = ['pods/orders-0?gracePeriodSeconds=0', 'serviceaccounts/orders', 'services/orders']
    for (const path of paths) await admin.remove(`${db}/${path}`)
    await admin.remove('/api/v1/nodes/node')
  })
  await admin.change(`${db}/pods/orders-0/status`, ({ status }) => {
    const ready = { type: 'Ready', status: 'True', lastTransitionTime: '2026-01-01T00:00:00Z' }
    Object.assign(status, { phase: 'Running', conditions: [ready] })
  })
}
