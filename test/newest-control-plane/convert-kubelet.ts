import { readFile } from 'node:fs/promises'
import type { WebSocket } from 'ws'
import type { ControlPlane } from '../support/control-plane/start.ts'
import { type FakeEngine, runClient } from '../support/in-memory/fake-mariadb.ts'
import { CHANNEL, exitMessage, message, startExecEndpoint } from '../support/network/exec-endpoint.ts'

export type Kubelet = Awaited<ReturnType<typeof startKubelet>>

/**
 * A kubelet whose containers are all MariaDB clients. kube-apiserver passes WebSockets through to it, because
 * its Node declares ExtendWebSocketsToKubelet (`k8s.io/kubernetes/pkg/registry/core/pod/rest/subresources.go`).
 */
export async function startKubelet(plane: ControlPlane) {
  const { certFile, keyFile } = await plane.serverCertificateFor(['127.0.0.1'])
  /** By `namespace/pod`. */
  const engines = new Map<string, FakeEngine>()
  const { port, stop } = await startExecEndpoint({
    tls: { cert: await readFile(certFile), key: await readFile(keyFile) },
    react: ({ namespace, pod }) => ({
      handle: (socket) => serve(socket, engines.get(`${namespace}/${pod}`)),
    }),
  })
  const status = {
    addresses: [{ type: 'InternalIP', address: '127.0.0.1' }],
    daemonEndpoints: { kubeletEndpoint: { Port: port } },
    declaredFeatures: ['ExtendWebSocketsToKubelet'],
  }
  return { status, engines, stop }
}

/** Runs the input once it is complete, even if the caller has been killed since. */
function serve(socket: WebSocket, engine: FakeEngine | undefined): void {
  let input = ''
  socket.on('message', (bytes: Buffer) => {
    if (bytes[0] !== CHANNEL.stdin) return
    input += bytes.subarray(1).toString()
    if (!input.endsWith('\n\\q\n')) return
    const { stdout, stderr, exitCode } = runClient(engine, input)
    socket.send(exitCode === 0 ? message(CHANNEL.stdout, stdout) : message(CHANNEL.stderr, stderr))
    socket.send(exitMessage(exitCode), () => socket.close())
  })
}
