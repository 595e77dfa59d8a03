import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { createServer as createTlsServer, type ServerOptions } from 'node:https'
import type { AddressInfo } from 'node:net'
import { type WebSocket, WebSocketServer } from 'ws'
import type { ExecTarget } from '../../../cli/conversion/conversion-kube.ts'

/** Run a program, refuse with an HTTP status, or handle the socket directly. */
export type Reaction =
  | { readonly run: readonly [program: string, ...args: readonly string[]] }
  | { readonly refuse: number }
  | { readonly handle: (socket: WebSocket) => void }

interface EndpointOptions {
  readonly react: (target: ExecTarget) => Reaction
  readonly protocol?: string
  readonly tls?: ServerOptions
}

export type ExecEndpoint = Awaited<ReturnType<typeof startExecEndpoint>>

/** The first byte of a message. `close` ends a stream, since `v5.channel.k8s.io` (KEP-4006). */
export const CHANNEL = { stdin: 0, stdout: 1, stderr: 2, status: 3, close: 255 } as const

export const message = (channel: number, data: string | Buffer): Buffer =>
  Buffer.concat([Buffer.of(channel), Buffer.from(data)])

/** The status that a kubelet sends last (`k8s.io/kubelet/pkg/cri/streaming/remotecommand/exec.go`). */
export function exitMessage(code: unknown): Buffer {
  const details = { causes: [{ reason: 'ExitCode', message: String(code) }] }
  const status =
    code === 0 ? { status: 'Success' } : { status: 'Failure', reason: 'NonZeroExitCode', details }
  return message(CHANNEL.status, JSON.stringify(status))
}

/** Serves `pods/exec` over WebSocket, under the path of kube-apiserver or of a kubelet. */
export async function startExecEndpoint({ react, protocol = 'v5.channel.k8s.io', tls }: EndpointOptions) {
  const requests: (ExecTarget & { readonly authorization: string | undefined })[] = []
  const sockets = new WebSocketServer({ noServer: true, handleProtocols: () => protocol })
  const server = tls === undefined ? createServer() : createTlsServer(tls)
  server.on('upgrade', (request, stream, head) => {
    stream.on('error', () => {})
    const { pathname, searchParams: query } = new URL(request.url ?? '', 'http://endpoint')
    const [, namespace = '', pod = '', container = query.get('container') ?? ''] =
      /^\/api\/v1\/namespaces\/(.+)\/pods\/(.+)\/exec$/.exec(pathname) ?? pathname.split('/').slice(1)
    const target = { namespace, pod, container, command: query.getAll('command') }
    requests.push({ ...target, authorization: request.headers.authorization })
    const reaction = react(target)
    if ('refuse' in reaction) return void stream.end(`HTTP/1.1 ${reaction.refuse} No\r\n\r\n`)
    sockets.handleUpgrade(request, stream, head, (socket) => {
      socket.on('error', () => {})
      if ('run' in reaction) run(socket, ...reaction.run)
      else reaction.handle(socket)
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const stop = async () => {
    for (const socket of sockets.clients) socket.terminate()
    server.close().closeAllConnections()
  }
  return { url: `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${port}`, port, requests, stop }
}

function run(socket: WebSocket, program: string, ...args: readonly string[]): void {
  const child = spawn(program, args)
  child.stdin.on('error', () => {})
  child.stdout.on('data', (chunk) => socket.send(message(CHANNEL.stdout, chunk)))
  child.stderr.on('data', (chunk) => socket.send(message(CHANNEL.stderr, chunk)))
  child.once('close', (code) => socket.send(exitMessage(code ?? -1), () => socket.close()))
  socket.once('close', () => child.kill())
  socket.on('message', (bytes: Buffer) => {
    if (bytes[0] === CHANNEL.stdin) child.stdin.write(bytes.subarray(1))
    if (bytes[0] === CHANNEL.close && bytes[1] === CHANNEL.stdin) child.stdin.end()
  })
}
