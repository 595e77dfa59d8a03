import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { createServer as createHttpServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createServer as createHttpsServer, type ServerOptions } from 'node:https'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { onTestFinished } from 'vitest'
import { issue } from '../certificates.ts'

/** A request as a server read it off the wire. */
interface Received {
  readonly method: string
  readonly url: string
  readonly headers: IncomingMessage['headers']
  readonly body: string
  /** The same for requests on one connection. */
  readonly clientPort: number | undefined
}

type Answer = (request: Received, response: ServerResponse, incoming: IncomingMessage) => void

/** A server on loopback that ends with the test. */
export async function serve(answer: Answer, tls?: ServerOptions, host = '127.0.0.1') {
  const received: Received[] = []
  const handle = async (incoming: IncomingMessage, response: ServerResponse) => {
    const body = (await buffer(incoming)).toString()
    const { method = '', url = '', headers, socket } = incoming
    const request = { method, url, headers, body, clientPort: socket.remotePort }
    received.push(request)
    answer(request, response, incoming)
  }
  const server = tls === undefined ? createHttpServer(handle) : createHttpsServer(tls, handle)
  // Only the client closes connections.
  server.keepAliveTimeout = 0
  await new Promise<void>((resolve) => server.listen(0, host, resolve))
  onTestFinished(() => {
    server.closeAllConnections()
    server.close()
  })
  const { port } = server.address() as AddressInfo
  const name = host.includes(':') ? `[${host}]` : host
  return {
    url: `http${tls === undefined ? '' : 's'}://${name}:${port}`,
    port,
    received,
    server,
    connectionsUsed: () => new Set(received.map(({ clientPort }) => clientPort)).size,
    connectionsOpen: () => promisify(server.getConnections).call(server),
  }
}

export const answerJson = (response: ServerResponse, body: unknown, code = 200): void => {
  response.writeHead(code, { 'content-type': 'application/json' }).end(JSON.stringify(body))
}

/** A folder that ends with the test. */
export async function temporaryFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'mintonce-k8s.'))
  onTestFinished(() => rm(folder, { recursive: true, force: true }))
  return folder
}

interface Pair {
  readonly cert: string
  readonly key: string
  readonly certFile: string
  readonly keyFile: string
}

/** A new CA in `folder`. Its certificates are valid for `localhost` and 127.0.0.1, for servers and clients. */
export async function createAuthority(folder: string, name: string) {
  const make = async (
    file: string,
    subject: string,
    extensions: readonly string[],
    signer?: Pair,
  ): Promise<Pair> => {
    const { certFile, keyFile } = await issue(folder, file, `/CN=${subject}`, extensions, signer)
    return { cert: await readFile(certFile, 'utf8'), key: await readFile(keyFile, 'utf8'), certFile, keyFile }
  }
  const root = await make(name, name, ['basicConstraints=critical,CA:TRUE', 'keyUsage=critical,keyCertSign'])
  return {
    ca: root.cert,
    caFile: root.certFile,
    issue: (commonName: string) =>
      make(
        `${name}-${commonName}`,
        commonName,
        ['basicConstraints=CA:FALSE', 'subjectAltName=DNS:localhost,IP:127.0.0.1'],
        root,
      ),
  }
}

let shared: { readonly ca: string; readonly server: Pair; readonly jane: Pair } | undefined

/** Made once for all tests. Use their contents: the files do not last. */
export async function sharedCertificates() {
  if (shared) return shared
  const { ca, issue } = await createAuthority(await temporaryFolder(), 'authority')
  shared = { ca, server: await issue('server'), jane: await issue('jane') }
  return shared
}

/** A TCP server that calls `react` whenever data arrives. */
export async function rawServer(react: (socket: Socket) => void) {
  const requests: string[] = []
  const sockets = new Set<Socket>()
  const server = createServer((socket) => {
    sockets.add(socket)
    socket.on('error', () => undefined)
    socket.on('data', (data) => {
      requests.push(data.toString())
      react(socket)
    })
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  const { port } = server.address() as AddressInfo
  return { url: `http://127.0.0.1:${port}`, requests: () => requests }
}
