/** One `kubectl proxy`, on a Unix socket that only the user can open. */
import { mkdtempSync, rmSync } from 'node:fs'
import type { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startBackgroundKubectl } from './background-kubectl.ts'
import type { KubectlProxy } from './proxy-client.ts'
import type { Show } from './run-kubectl.ts'

/** A listening proxy. It does not run a credential plugin before its first request. */
export interface StartedProxy extends KubectlProxy {
  /** Forwards the output of the credential plugin from now on. */
  readonly showLogin: (show: Show) => void
  /**
   * Authenticates with a first request, and returns the proxy. If that fails, as when authentication requires a
   * terminal, it stops the proxy and returns undefined.
   */
  readonly logIn: () => Promise<KubectlProxy | undefined>
}

const START_TIMEOUT_MS = 30_000

/** The lines that kubectl logs itself. The rest of its standard error comes from a credential plugin. */
const LOG_LINES = /^([IWE]\d{4} [\d:.]+ +\d+ \S+\.go:\d+\]|[\d/]+ [\d:]+ httputil:) .*\n?/gm

/** Starts a `kubectl proxy` that exits together with this process. Returns undefined if it cannot start. */
export async function startProxy(flags: readonly string[]): Promise<StartedProxy | undefined> {
  // The proxy needs `sh` and a Unix socket.
  const folder = process.platform === 'win32' ? undefined : privateFolder()
  if (folder === undefined) return undefined
  const socketPath = join(folder, 'api')
  const child = startBackgroundKubectl(
    ['proxy', `--unix-socket=${socketPath}`, '--append-server-path', ...flags],
    folder,
  )
  const stop = () => void child.stdin.destroy()
  // If the kubeconfig is invalid, an ordinary kubectl reports the error.
  child.stderr.setEncoding('utf8').resume()

  const listening = new Promise<boolean>((resolve) => {
    const fail = () => resolve(false)
    child.on('error', fail).on('exit', fail)
    setTimeout(fail, START_TIMEOUT_MS).unref()
    child.stdout.once('data', () => resolve(true))
  })
  // Node's HTTP code is slow to load, so it loads while kubectl starts.
  const [isListening, { clientOf }] = await Promise.all([listening, import('./proxy-client.ts')])
  // The proxy must not keep this process alive.
  child.unref()
  for (const pipe of [child.stdin, child.stdout, child.stderr]) (pipe as Socket).unref()
  if (!isListening) return stop()

  const proxy = clientOf(socketPath)
  return {
    ...proxy,
    showLogin: (show) =>
      void child.stderr.on('data', (chunk: string) => show?.(chunk.replace(LOG_LINES, ''))),
    logIn: async () => ((await isLoggedIn(proxy)) ? proxy : stop()),
  }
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

/**
 * Requests `/version`, and returns whether a response other than 401 arrived. The proxy authenticates at its first
 * request, which should be neither a write nor subject to the user's timeout.
 */
const isLoggedIn = (proxy: KubectlProxy): Promise<boolean> =>
  proxy
    .exchange({
      method: 'GET',
      url: 'http://localhost/version',
      signal: AbortSignal.timeout(START_TIMEOUT_MS),
    })
    .then(
      ({ status }) => status !== 401,
      () => false,
    )
