import { existsSync } from 'node:fs'
import type { RequestOptions } from 'node:https'
import { basename, delimiter, dirname, join, resolve } from 'node:path'
import type { KubeConfig, User } from '@kubernetes/client-node'
import type { Fetch } from '../core/deps.ts'
import { codeOf } from '../core/error-code.ts'
import { filledAt, own } from '../core/json.ts'
import { decodeFile, readText } from './node-files.ts'
import { createHttpsClient, type HeaderLists, type HttpsClient, type TlsOptions } from './node-https.ts'
import { openAnswer } from './node-send.ts'
import { parseKubeconfig } from './node-yaml.ts'
import type { Send } from './send.ts'

type Env = Readonly<Record<string, string | undefined>>

interface KubeconfigOptions {
  /** Default: `$KUBECONFIG`, then `~/.kube/config`, then the pod's ServiceAccount. */
  readonly path?: string | undefined
  readonly context?: string | undefined
  readonly env?: Env
}

interface Credentials {
  readonly headers: HeaderLists
  readonly tls: TlsOptions
}

interface KubeconfigAccess {
  readonly server: string
  readonly context: string
  readonly namespace: string
  /** For connections that bypass `fetch` and `send`, such as WebSockets. */
  readonly credentials: () => Promise<Credentials>
  readonly fetch: Fetch
  readonly send: Send
}

/**
 * Connects to the cluster of a kubeconfig. The `KubeConfig` of `@kubernetes/client-node` logs in; requests use our
 * keep-alive client. If logging in fails, a request rejects with the code `NO_CREDENTIALS` and is not sent.
 */
export async function openKubeconfig({
  path,
  context,
  env = process.env,
}: KubeconfigOptions = {}): Promise<KubeconfigAccess> {
  const kubeconfig = await load(path, env)
  const chosen = choose(kubeconfig, context ?? kubeconfig.currentContext)
  let login: Promise<Credentials> | undefined
  // Concurrent requests share one run of a credential plug-in.
  const credentials = () => {
    login ??= logIn(kubeconfig).finally(() => {
      login = undefined
    })
    return login
  }
  // Report a missing file now. A plug-in runs only when a request needs it.
  if (!kubeconfig.getCurrentUser()?.exec) await credentials()
  let client: (HttpsClient & { readonly key: string }) | undefined
  const clientFor = (tls: TlsOptions): HttpsClient => {
    const key = JSON.stringify(tls)
    if (client?.key === key) return client
    client?.close()
    client = { ...createHttpsClient(chosen.server, tls), key }
    return client
  }
  return {
    ...chosen,
    credentials,
    fetch: async (request) => {
      const { headers, tls } = await credentials()
      return clientFor(tls).fetch(request, headers)
    },
    send: async (request) => {
      const { headers, tls } = await credentials()
      return (await openAnswer(clientFor(tls), request, headers)).read()
    },
  }
}

/** Not `loadFromDefault`: it reads only UTF-8, rejects a name that is in two files, and falls back to localhost:8080. */
async function load(path: string | undefined, env: Env): Promise<KubeConfig> {
  // Imported late: it takes longer to load than everything else together.
  const { KubeConfig } = await import('@kubernetes/client-node')
  const all = new KubeConfig()
  const home = env.HOME || env.USERPROFILE
  const defaults = env.KUBECONFIG || (home ? join(home, '.kube', 'config') : '')
  const files = path === undefined ? defaults.split(delimiter).filter(existsSync) : [path]
  for (const file of files) {
    const { clusters, users, contexts, currentContext } = await loadFile(new KubeConfig(), file)
    // Look-ups return the first match, so the first file wins.
    all.clusters.push(...clusters)
    all.users.push(...users)
    all.contexts.push(...contexts)
    all.currentContext ||= currentContext
  }
  if (all.contexts.length === 0 && env.KUBERNETES_SERVICE_HOST) {
    all.loadFromCluster()
    if (env.POD_NAMESPACE) Object.assign(all.contexts[0] ?? {}, { namespace: env.POD_NAMESPACE })
  } else if (files.length === 0) {
    throw new Error(`there is no kubeconfig at ${defaults || '~/.kube/config'}: use --kubeconfig PATH`)
  }
  return all
}

async function loadFile(kubeconfig: KubeConfig, file: string): Promise<KubeConfig> {
  try {
    const document = parseKubeconfig(await readText(file)) ?? {}
    kubeconfig.loadFromString(JSON.stringify(document))
    kubeconfig.makePathsAbsolute(dirname(file))
    const written = [own(document, 'users')].flat()
    kubeconfig.users = kubeconfig.users.map((user, at) =>
      completed(user, own(written[at], 'user'), dirname(file)),
    )
    return kubeconfig
  } catch (error) {
    const code = codeOf(error)
    throw new Error(`kubeconfig ${file}: ${code ? `cannot be read (${code})` : (error as Error).message}`)
  }
}

type FullUser = User & { readonly impersonation?: Readonly<Record<string, unknown>> }

/** Adds what the library drops from a user. Without it, requests would silently run as somebody else. */
function completed(user: User, written: unknown, folder: string): FullUser {
  const tokenFile = filledAt(written, 'tokenFile')
  const isStatic = tokenFile || user.token || user.certFile || user.certData
  const extra = Object.entries(own(written, 'as-user-extra') ?? {})
  return {
    ...user,
    ...(tokenFile && { token: '', authProvider: { config: { tokenFile: resolve(folder, tokenFile) } } }),
    exec: isStatic || !user.exec?.command ? undefined : pluginOf(user.exec, folder),
    impersonation: {
      'impersonate-group': own(written, 'as-groups'),
      'impersonate-uid': own(written, 'as-uid'),
      ...Object.fromEntries(
        extra.map(([key, values]) => [`impersonate-extra-${encodeURIComponent(key)}`, values]),
      ),
    },
  }
}

function pluginOf({ command, args, env, apiVersion }: User['exec'], folder: string): object {
  const info = { apiVersion, kind: 'ExecCredential', spec: { interactive: false } }
  return {
    command: basename(command) === command ? command : resolve(folder, command),
    args,
    env: [...(env ?? []), { name: 'KUBERNETES_EXEC_INFO', value: JSON.stringify(info) }],
  }
}

/** Reduces the kubeconfig to one context. */
function choose(kubeconfig: KubeConfig, name: string) {
  if (!name) throw new Error('the kubeconfig has no current context: use --context NAME')
  const context = kubeconfig.getContextObject(name)
  if (context === null) throw new Error(`the kubeconfig has no context ${name}`)
  const cluster = kubeconfig.getCluster(context.cluster)
  if (cluster === null) throw new Error(`the kubeconfig has no cluster ${context.cluster}`)
  const user = context.user ? kubeconfig.getUser(context.user) : { name: 'anonymous' }
  if (user === null) throw new Error(`the kubeconfig has no user ${context.user}`)
  const where = `cluster ${cluster.name} of the kubeconfig`
  if (cluster.proxyUrl)
    throw new Error(`${where} has a proxy-url, which is not supported: use "kubectl proxy"`)
  const server = cluster.server.includes('://') ? cluster.server : `https://${cluster.server}`
  if (!/^https?:\/\/[^@?#]+$/.test(server) || !URL.canParse(server)) {
    throw new Error(`the server of ${where} must have the form https://HOST:PORT`)
  }
  // The library accepts plain HTTP, as `kubectl proxy` serves it, only with this flag.
  const skipTLSVerify = cluster.skipTLSVerify || server.startsWith('http:')
  kubeconfig.loadFromClusterAndUser({ ...cluster, server, skipTLSVerify }, user)
  return { server, context: name, namespace: context.namespace || 'default' }
}

async function logIn(kubeconfig: KubeConfig): Promise<Credentials> {
  const user: FullUser | null = kubeconfig.getCurrentUser()
  const options: RequestOptions = {}
  await kubeconfig.applyToHTTPSOptions(options).catch((error: NodeJS.ErrnoException) => {
    // The error's message may quote a credential.
    const why = error.path
      ? `cannot open ${error.path} (${error.code})`
      : 'run "kubectl auth whoami" to see why'
    throw Object.assign(new Error(`cannot log in as ${user?.name}: ${why}`), { code: 'NO_CREDENTIALS' })
  })
  const { ca, cert, key, servername, rejectUnauthorized = true } = options
  const headers = Object.entries({ ...options.headers, ...user?.impersonation })
    .filter(([, values]) => values)
    .map(([name, values]) => [name.toLowerCase(), [values].flat().map(headerValue)])
  return {
    headers: Object.fromEntries(headers),
    tls: {
      ca: pem(ca),
      cert: pem(cert),
      key: pem(key),
      rejectUnauthorized,
      ...(servername && { servername }),
    },
  }
}

const pem = <T>(value: T): T | string => (value instanceof Uint8Array ? decodeFile(value) : value)

/** Kubernetes expects UTF-8, and `node:http` writes one byte per character. Token files end with a newline. */
const headerValue = (value: unknown): string => Buffer.from(String(value).trim()).toString('latin1')
