import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isatty } from 'node:tty'
import type { Fetch } from '../core/deps.ts'
import { codeOf } from '../core/error-code.ts'
import { own, parseJson, textAt } from '../core/json.ts'
import { readText } from '../k8s/node-files.ts'
import { EXIT, KubectlError } from './exit-codes.ts'
import { type Finished, responseOf, textForUser, USERNAME_PROMPT, VERBOSITY } from './response.ts'

/** A cluster, reached through kubectl: it reads the kubeconfig, logs in and sends. */
export interface Kubectl {
  /** The namespace of the context, or of the pod. */
  readonly namespace: string
  /** Uses only the request's path, query, body and signal. Rejects with a KubectlError. */
  readonly fetch: Fetch
}

/** The client needs a base URL. It is never contacted: kubectl chooses the server. */
export const BASE_URL = 'https://kubectl.invalid'

/** Receives login prompts and API warnings. Without it, kubectl cannot prompt. */
type Show = ((text: string) => void) | undefined

/** Checks the kubeconfig without sending anything. `flags` are passed to every run of kubectl. */
export async function openKubectl(flags: readonly string[], show?: Show): Promise<Kubectl> {
  const config = await viewConfig(['--minify', ...flags])
  const [context] = [own(config, 'contexts')].flat()
  const namespace = config === undefined ? await podNamespace() : textAt(context, 'context', 'namespace')
  const prefix = await missingPrefix(config, flags)
  return { namespace: namespace || 'default', fetch: (request) => send(request, prefix, flags, show) }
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

async function missingPrefix(minified: unknown, flags: readonly string[]): Promise<string> {
  // --minify ignores --cluster.
  const chosen = flags.findLast((flag) => flag.startsWith('--cluster='))
  const clusters = [own(chosen ? await viewConfig(flags) : minified, 'clusters')].flat()
  const cluster = clusters.find((each) => !chosen || chosen === `--cluster=${textAt(each, 'name')}`)
  const prefix = /:\/\/[^/]+(.*?)\/*$/.exec(textAt(cluster, 'cluster', 'server') ?? '')?.[1]
  if (!prefix) return ''
  const { stdout } = await runKubectl(['version', '--client', '--output=json', ...flags])
  const minor = textAt(parseJson(stdout), 'clientVersion', 'gitVersion')?.split('.')[1]
  return Number(minor) >= KEEPS_PREFIX ? '' : prefix
}

async function send(
  request: Request,
  prefix: string,
  flags: readonly string[],
  show: Show,
): Promise<Response> {
  const { pathname, search } = new URL(request.url)
  const body = await request.text()
  const file = body !== '' && isatty(0) ? fileWith(body) : '-'
  const verb = request.method === 'GET' ? ['get'] : ['create', `--filename=${file}`]
  const args = [...verb, `--raw=${prefix}${pathname}${search}`, VERBOSITY, ...flags]
  // Not kubectl's --request-timeout: that makes kubectl ignore a pod's ServiceAccount.
  const finished = await runKubectl(args, {
    signal: request.signal,
    show,
    input: file === '-' ? body : undefined,
  })
  if (finished.code !== 0 && request.signal.aborted) {
    throw new KubectlError(EXIT.unknown, 'error: no response within --request-timeout')
  }
  return responseOf(finished)
}

/** Keeps the terminal free for a credential plug-in. The body holds no secret. Falls back to standard input. */
function fileWith(body: string): string {
  try {
    const folder = mkdtempSync(join(tmpdir(), 'mintonce-'))
    process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
    const file = join(folder, 'request.json')
    writeFileSync(file, body)
    return file
  } catch {
    return '-'
  }
}

/** A browser that a credential plug-in opened can keep kubectl's standard error open after kubectl exits. */
const LINGER_MS = 1000

interface RunOptions {
  readonly signal?: AbortSignal
  readonly show?: Show
  readonly input?: string | undefined
}

async function runKubectl(
  args: readonly string[],
  { signal, show, input }: RunOptions = {},
): Promise<Finished> {
  const isInteractive = input === undefined && show !== undefined && isatty(0)
  const child = spawn('kubectl', args, { stdio: [isInteractive ? 'inherit' : 'pipe', 'pipe', 'pipe'] })
  const stop = () => void child.kill()
  let [stdout, stderr, shown] = ['', '', 0]
  child.stdin?.on('error', () => undefined).end(input)
  child.stdout?.setEncoding('utf8').on('data', (chunk: string) => {
    stdout += chunk
    if (stdout.startsWith(USERNAME_PROMPT)) stop()
  })
  child.stderr?.setEncoding('utf8').on('data', (chunk: string) => {
    stderr += chunk
    const text = textForUser(stderr).slice(shown)
    shown += text.length
    show?.(text)
  })
  child.once('exit', () => setTimeout(() => child.stderr?.destroy(), LINGER_MS).unref())
  process.once('exit', stop)
  signal?.addEventListener('abort', stop)
  try {
    await once(child, 'spawn').catch((error: unknown) => {
      throw new KubectlError(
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
