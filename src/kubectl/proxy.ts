/** One `kubectl proxy`, on a Unix socket that only the user can open. */
import { mkdtempSync, rmSync } from 'node:fs'
import { request as httpRequest, type IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { markNeverSent } from '../core/error-code.ts'
import { VERSION } from '../version.ts'
import { startOnLeash } from './leash.ts'
import { failedBeforeSending } from './response.ts'

export interface KubectlProxy {
  readonly socketPath: string
  /** Rejects if the server's response did not arrive. `wasNeverSent` tells whether the request has left. */
  readonly fetch: (request: Request, signal: AbortSignal) => Promise<Response>
  /** Passes on each line of a watch. Resolves when the watch ends or is refused. */
  readonly watch: (path: string, onLine: (line: string) => void, signal: AbortSignal) => Promise<void>
}

const START_TIMEOUT_MS = 30_000

/** The lines that kubectl logs itself. The rest of its standard error comes from a credential plug-in. */
const LOG_LINES = /^([IWE]\d{4} [\d:.]+ +\d+ \S+\.go:\d+\]|[\d/]+ [\d:]+ httputil:) .*\n?/gm

/** Undefined if the proxy cannot start, or cannot log in without a terminal. It ends with this process. */
export async function startProxy(
  flags: readonly string[],
  show: ((text: string) => void) | undefined,
): Promise<KubectlProxy | undefined> {
  const folder = privateFolder()
  if (folder === undefined) return undefined
  const socketPath = join(folder, 'api')
  const child = startOnLeash(
    ['proxy', `--unix-socket=${socketPath}`, '--append-server-path', ...flags],
    folder,
  )
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => show?.(chunk.replace(LOG_LINES, '')))

  const signal = AbortSignal.timeout(START_TIMEOUT_MS)
  const isListening = await new Promise<boolean>((resolve) => {
    const fail = () => resolve(false)
    child.on('error', fail).on('exit', fail)
    signal.addEventListener('abort', fail)
    child.stdout.once('data', () => resolve(true))
  })
  // The proxy must not keep this process alive.
  child.unref()
  for (const pipe of [child.stdin, child.stdout, child.stderr]) (pipe as Socket).unref()

  const proxy = clientOf(socketPath)
  if (isListening && (await isLoggedIn(proxy, signal))) return proxy
  child.stdin.destroy()
  return undefined
}

function privateFolder(): string | undefined {
  try {
    const folder = mkdtempSync(join(tmpdir(), 'mintonce-'))
    process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
    return folder
  } catch {
    return undefined
  }
}

/** The proxy logs in at its first request. That is not left to a request with a timeout, or to a write. */
const isLoggedIn = (proxy: KubectlProxy, signal: AbortSignal): Promise<boolean> =>
  proxy.fetch(new Request('http://localhost/version'), signal).then(
    ({ status }) => status !== 401,
    () => false,
  )

function clientOf(socketPath: string): KubectlProxy {
  const send = (method: string, path: string, body: string, signal: AbortSignal) =>
    new Promise<IncomingMessage>((resolve, reject) => {
      const headers = {
        'User-Agent': `kubectl-mintonce/${VERSION}`,
        Accept: 'application/json, */*',
        ...(body && { 'Content-Type': 'application/json' }),
      }
      // Each request has a new connection, so a proxy that has died refuses it before anything is sent.
      httpRequest({ socketPath, agent: false, method, path, headers, signal }, resolve)
        .on('error', reject)
        .end(body)
    })

  return {
    socketPath,
    async fetch(request, signal) {
      const { pathname, search } = new URL(request.url)
      return readResponse(await send(request.method, pathname + search, await request.text(), signal))
    },
    async watch(path, onLine, signal) {
      const events = await send('GET', path, '', signal)
      if (events.statusCode !== 200) return void events.destroy()
      for await (const line of createInterface(events)) onLine(line)
    },
  }
}

async function readResponse(incoming: IncomingMessage): Promise<Response> {
  const { statusCode: status = 0, headers } = incoming
  const body = await text(incoming)
  // The proxy reports its own failures in this way. Kubernetes would send a Status.
  const isProxyError = status === 500 && headers['content-type']?.startsWith('text/plain')
  if (isProxyError) {
    const error = new Error('kubectl proxy got no response')
    throw failedBeforeSending(body) ? markNeverSent(error) : error
  }
  return new Response(body || null, { status, headers: headers.warning ? { Warning: headers.warning } : {} })
}
