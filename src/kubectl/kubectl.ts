import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { isatty } from 'node:tty'
import { codeOf } from '../core/error-code.ts'
import { own, parseJson, textAt } from '../core/json.ts'
import { readText } from '../k8s/node-files.ts'
import { EXIT, KubectlError } from './exit-codes.ts'
import { flagValues } from './flags.ts'
import { startProxy } from './proxy.ts'
import {
  type FinishedProcess,
  LOGGED_IN,
  responseOf,
  TRACE,
  textForUser,
  USERNAME_PROMPT,
  VERBOSITY,
} from './response.ts'
import { shareProxy } from './share-proxy.ts'

/** A cluster, reached through kubectl: it reads the kubeconfig, logs in and sends. */
export interface Kubectl {
  /** The namespace of the context, or of the pod. */
  readonly namespace: string
  /** The URL of the API server. Empty in a pod without a kubeconfig. */
  readonly server?: string
  /**
   * Uses only the request's method, path, query, body and signal. `timeoutMs` is for a request without a signal, and starts after
   * the login. Rejects with a KubectlError or a network error.
   */
  readonly fetch: (request: Request, timeoutMs?: number) => Promise<Response>
  /** Passes on each line of a watch. Resolves when the watch ends or is refused. */
  readonly watch?: (path: string, onLine: (line: string) => void, signal: AbortSignal) => Promise<unknown>
  /** The Unix socket of a `kubectl proxy` that is logged in, and can carry a WebSocket to the server. */
  readonly proxySocket?: (signal: AbortSignal) => Promise<string | undefined>
}

/** The client needs a base URL. It is never contacted: kubectl chooses the server. */
export const BASE_URL = 'https://kubectl.invalid'

/** Receives login prompts. Without it, kubectl cannot prompt. */
type Show = ((text: string) => void) | undefined

export const HTTP_ON_LOOPBACK = /^http:\/\/(127(\.\d+){3}|localhost|\[::1\])(:\d+)?(\/|$)/

class KubectlMissing extends KubectlError {}

/**
 * Checks the kubeconfig without sending anything. `flags` are passed to every run of kubectl. Undefined if kubectl is
 * missing, or would not send the token. With `needsProxy`, the proxy starts at once, instead of at the second request.
 */
export async function openKubectl(
  flags: readonly string[],
  show?: Show,
  needsProxy = false,
): Promise<Kubectl | undefined> {
  const viewing = viewConfig(['--minify', ...flags])
  const early = needsProxy ? startProxy(flags) : undefined
  let config: unknown
  try {
    config = await viewing
  } catch (error) {
    if (error instanceof KubectlMissing) return undefined
    throw error
  }
  const { cluster, user } = await chosenEntries(config, flags)
  const server = textAt(cluster, 'server') ?? ''
  const hasPlugin = Boolean(own(user, 'exec'))
  const hasToken = hasPlugin || own(user, 'token') || own(user, 'tokenFile')
  // kubectl sends no token over plain HTTP, but `mintonce dev` needs one.
  if (hasToken && HTTP_ON_LOOPBACK.test(server) && !own(cluster, 'proxy-url')) return undefined

  const [context] = [own(config, 'contexts')].flat()
  const namespace = config === undefined ? await podNamespace() : textAt(context, 'context', 'namespace')
  const prefix = await missingPrefix(server, flags)
  // A credential plug-in may need the terminal. The early proxy then stays idle until an ordinary kubectl has logged in.
  let idle = hasPlugin ? early : undefined
  async function nextProxy() {
    const starting = idle ?? startProxy(flags)
    idle = undefined
    return (await starting)?.logIn(show)
  }
  const { proxySocket, ...requests } = shareProxy(
    {
      fetch: (request, timeoutMs) => send(request, { prefix, flags, show, hasPlugin, timeoutMs }),
      watch: (path, onLine, signal) =>
        runKubectl(['get', `--raw=${prefix}${path}`, ...flags], { signal, onLine }),
    },
    nextProxy,
    hasPlugin ? undefined : early,
  )
  return {
    namespace: namespace || 'default',
    server,
    ...requests,
    ...(!hasHttpProxy(cluster) && { proxySocket }),
  }
}

/** For a WebSocket, `kubectl proxy` would ignore these settings and connect directly. */
const hasHttpProxy = (cluster: unknown): boolean =>
  Boolean(own(cluster, 'proxy-url') || process.env.HTTPS_PROXY || process.env.https_proxy)

/** The cluster and the user that kubectl will use. --minify ignores --cluster and --user. */
async function chosenEntries(minified: unknown, flags: readonly string[]) {
  const nameOf = (kind: string) => flagValues(flags, kind).at(-1)
  const whole = nameOf('cluster') || nameOf('user') ? await viewConfig(flags) : undefined
  const entryOf = (kind: 'cluster' | 'user'): unknown => {
    const name = nameOf(kind)
    const entries = [own(name ? whole : minified, `${kind}s`)].flat()
    const entry = entries.find((each) => !name || name === textAt(each, 'name'))
    return own(entry, kind)
  }
  return { cluster: entryOf('cluster'), user: entryOf('user') }
}

/** The merged kubeconfig, with credentials redacted. Undefined if it has no current context. */
async function viewConfig(flags: readonly string[]): Promise<unknown> {
  const { code, stdout, stderr } = await runKubectl(['config', 'view', '--output=json', ...flags])
  if (code === 0) return parseJson(stdout)
  if (stderr.includes('current-context must exist')) return undefined
  throw new KubectlError(EXIT.usage, stderr.trim() || 'error: "kubectl config view" failed')
}

const POD_NAMESPACE_FILE = '/var/run/secrets/kubernetes.io/serviceaccount/namespace'

async function podNamespace(): Promise<string> {
  const { KUBERNETES_SERVICE_HOST, POD_NAMESPACE } = process.env
  const name =
    KUBERNETES_SERVICE_HOST && (POD_NAMESPACE || (await readText(POD_NAMESPACE_FILE).catch(() => '')))
  if (name) return name.trim()
  throw new KubectlError(
    EXIT.usage,
    'error: the kubeconfig is missing or has no current context: check --kubeconfig and --context',
  )
}

/** Before this minor version, `--raw` drops the path of the server's URL. Behind a gateway, that path selects the cluster. */
const KEEPS_PREFIX = 34

async function missingPrefix(server: string, flags: readonly string[]): Promise<string> {
  const prefix = /:\/\/[^/]+(.*?)\/*$/.exec(server)?.[1]
  if (!prefix) return ''
  const { stdout } = await runKubectl(['version', '--client', '--output=json', ...flags])
  const minor = textAt(parseJson(stdout), 'clientVersion', 'gitVersion')?.split('.')[1]
  return Number(minor) >= KEEPS_PREFIX ? '' : prefix
}

interface SendOptions {
  readonly prefix: string
  readonly flags: readonly string[]
  readonly show: Show
  readonly hasPlugin: boolean
  readonly timeoutMs: number | undefined
}

async function send(
  request: Request,
  { prefix, flags, show, hasPlugin, timeoutMs }: SendOptions,
): Promise<Response> {
  const { pathname, search } = new URL(request.url)
  const text = await request.text()
  // The body of a Secret holds the password. It must stay off the disk, and a webhook's warning could quote it.
  const isSecret = text !== '' && pathname.startsWith('/api/')
  const body: Body = isSecret
    ? { filename: '-', input: text }
    : offerBody(text, hasPlugin && isatty(0), timeoutMs !== undefined)
  const write = request.method === 'PUT' ? 'replace' : 'create'
  const verb = request.method === 'GET' ? ['get'] : [write, `--filename=${body.filename}`]
  const trace = hasPlugin && timeoutMs ? [TRACE] : []
  const args = [...verb, `--raw=${prefix}${pathname}${search}`, VERBOSITY, ...trace, ...flags]
  // Not kubectl's --request-timeout: it includes the login, and makes kubectl ignore a pod's ServiceAccount.
  const timeout = new AbortController()
  let timer: NodeJS.Timeout | undefined
  const startTimer = () => {
    if (timeoutMs) timer ??= setTimeout(() => timeout.abort(), timeoutMs).unref()
  }
  if (!hasPlugin) startTimer()
  const signal = timeoutMs ? timeout.signal : request.signal
  const finished = await runKubectl(args, {
    signal,
    show: isSecret ? undefined : show,
    input: body.input,
    onLoggedIn: startTimer,
  })
  clearTimeout(timer)
  const isUnsent = body.close?.() === 'unread'
  if (finished.code === 0 || !signal.aborted) {
    const response = responseOf(finished)
    if (isSecret) response.headers.delete('Warning')
    return response
  }
  throw isUnsent
    ? new KubectlError(EXIT.unavailable, 'error: no connection within --request-timeout; nothing was changed')
    : new KubectlError(EXIT.unknown, 'error: no response within --request-timeout')
}

interface Body {
  readonly filename: string
  readonly input?: string | number
  readonly close?: () => 'read' | 'unread'
}

/**
 * Decides how kubectl gets the body. A named file keeps the terminal free for a credential plug-in. An open file on
 * standard input shares its position with us: kubectl reads it only once it is connected, so an unread file proves that
 * the request was not sent.
 */
function offerBody(text: string, needsTerminal: boolean, mayTimeOut: boolean): Body {
  const file = text !== '' && (needsTerminal || mayTimeOut) ? fileWith(text) : undefined
  if (file === undefined) return { filename: '-', input: text }
  if (needsTerminal) return { filename: file }
  const input = openSync(file, 'r')
  const close = () => {
    const rest = readFileSync(input, 'utf8')
    closeSync(input)
    return rest === text ? 'unread' : 'read'
  }
  return { filename: '-', input, close }
}

/** The body holds no secret. Undefined if no temporary file can be written. */
function fileWith(body: string): string | undefined {
  try {
    const folder = mkdtempSync(join(tmpdir(), 'mintonce-'))
    process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
    const file = join(folder, 'request.json')
    writeFileSync(file, body)
    return file
  } catch {
    return undefined
  }
}

/** A browser that a credential plug-in opened can keep kubectl's standard error open after kubectl exits. */
const LINGER_MS = 1000

interface RunOptions {
  readonly signal?: AbortSignal
  readonly show?: Show
  /** Text or a file descriptor. */
  readonly input?: string | number | undefined
  readonly onLine?: (line: string) => void
  readonly onLoggedIn?: () => void
}

async function runKubectl(
  args: readonly string[],
  { signal, show, input, onLine, onLoggedIn }: RunOptions = {},
): Promise<FinishedProcess> {
  const isInteractive = input === undefined && show !== undefined && isatty(0)
  const stdin = typeof input === 'number' ? input : 'pipe'
  const child = spawn('kubectl', args, { stdio: [isInteractive ? 'inherit' : stdin, 'pipe', 'pipe'] })
  const stop = () => void child.kill()
  let [stdout, stderr, shown] = ['', '', 0]
  child.stdin?.on('error', () => undefined).end(input)
  child.stdout?.setEncoding('utf8').on('data', (chunk: string) => {
    stdout += chunk
    if (stdout.startsWith(USERNAME_PROMPT)) stop()
  })
  if (onLine && child.stdout) createInterface(child.stdout).on('line', onLine)
  child.stderr?.setEncoding('utf8').on('data', (chunk: string) => {
    stderr += chunk
    if (LOGGED_IN.test(stderr)) onLoggedIn?.()
    const text = textForUser(stderr).slice(shown)
    shown += text.length
    show?.(text)
  })
  child.once('exit', () => setTimeout(() => child.stderr?.destroy(), LINGER_MS).unref())
  process.once('exit', stop)
  signal?.addEventListener('abort', stop)
  try {
    await once(child, 'spawn').catch((error: unknown) => {
      throw new KubectlMissing(
        EXIT.usage,
        `error: cannot run kubectl (${codeOf(error)}): it must be on the PATH`,
      )
    })
    if (signal?.aborted) stop()
    const [code] = await once(child, 'close')
    return { code, stdout, stderr }
  } finally {
    process.off('exit', stop)
    signal?.removeEventListener('abort', stop)
  }
}
