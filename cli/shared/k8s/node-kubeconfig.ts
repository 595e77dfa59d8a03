/**
 * Reaches a cluster from a kubeconfig without kubectl. The `mintonce` commands use it, and so do the plugins if they
 * cannot use kubectl. To *log in* is to collect the headers and TLS options for a request, which may run a credential
 * plugin.
 */
import type { RequestOptions } from 'node:https'
import { basename, dirname, resolve } from 'node:path'
import type { Cluster, KubeConfig, User } from '@kubernetes/client-node'
import { codeOf } from '../../../src/core/error-code.ts'
import { at, filledAt, own } from '../../../src/core/json.ts'
import {
  decodeText,
  defaultKubeconfigPaths,
  type Env,
  findKubeconfigFiles,
  readText,
} from '../../../src/k8s/node-files.ts'
import {
  createHttpsClient,
  type HeaderLists,
  type HttpsClient,
  type TlsOptions,
} from '../../../src/k8s/node-https.ts'
import { openAnswer } from '../../../src/k8s/node-send.ts'
import { parseKubeconfig } from '../../../src/k8s/node-yaml.ts'
import type { Send } from '../../../src/k8s/send.ts'
import {
  type CredentialPlugin,
  type PluginCredential,
  runCredentialPlugin,
} from './node-credential-plugin.ts'
import { type Impersonation, toHeaderLists, toImpersonationHeaders } from './node-impersonation.ts'

interface KubeconfigOptions {
  /** The path of the kubeconfig. The default is `$KUBECONFIG`, then `~/.kube/config`, then the pod's ServiceAccount. */
  readonly path?: string | undefined
  readonly context?: string | undefined
  /** The cluster to use. Like `user` and `impersonate`, it overrides the context, as kubectl's flags do. */
  readonly cluster?: string | undefined
  readonly user?: string | undefined
  readonly impersonate?: Impersonation
  /** Whether a credential plugin may interact with the user. */
  readonly mayPrompt?: boolean
  /** Receives the reason when a request cannot log in, once until the reason changes. */
  readonly onLoginFailure?: (message: string) => void
  /** How long an unused connection is kept. */
  readonly idleMs?: number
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
  readonly hasPlugin: boolean
  readonly hasProxy: boolean
  /** Logs in. The signal stops a credential plugin. */
  readonly credentials: (signal?: AbortSignal) => Promise<Credentials>
  /** Sends a request. It logs in first, unless it is given the credentials. */
  readonly fetch: (request: Request, credentials?: Credentials) => Promise<Response>
  readonly send: Send
}

/**
 * Connects to the cluster of a kubeconfig. The `KubeConfig` of `@kubernetes/client-node` reads it; requests use our
 * keep-alive client. If logging in fails, a request rejects with the code `NO_CREDENTIALS` and is not sent.
 */
export async function openKubeconfig(options: KubeconfigOptions = {}): Promise<KubeconfigAccess> {
  const kubeconfig = await load(options.path, options.env ?? process.env)
  const chosen = choose(kubeconfig, options)
  const logIn = createLogin(kubeconfig, options)
  // Report a missing file now. A plugin runs only when a request needs it.
  if (!chosen.hasPlugin) await logIn()
  let pendingCredentials: Promise<Credentials> | undefined
  let reported = ''
  // Concurrent requests share one run of a credential plugin.
  const credentials = (signal?: AbortSignal) => {
    pendingCredentials ??= logIn(signal)
      .catch((error: Error) => {
        if (error.message !== reported) options.onLoginFailure?.(error.message)
        reported = error.message
        throw error
      })
      .finally(() => {
        pendingCredentials = undefined
      })
    return pendingCredentials
  }
  let client: (HttpsClient & { readonly key: string }) | undefined
  const clientFor = (tls: TlsOptions): HttpsClient => {
    const key = JSON.stringify(tls)
    if (client?.key === key) return client
    client?.close()
    client = { ...createHttpsClient(chosen.server, tls, options.idleMs), key }
    return client
  }
  return {
    ...chosen,
    credentials,
    fetch: async (request, given) => {
      const { headers, tls } = given ?? (await credentials())
      return clientFor(tls).fetch(request, headers)
    },
    send: async (request) => {
      const { headers, tls } = await credentials()
      return (await openAnswer(clientFor(tls), request, headers)).read()
    },
  }
}

/**
 * Loads and merges the kubeconfig files, or uses the pod's ServiceAccount if they have no context. `loadFromDefault` is
 * unsuitable: it reads only UTF-8, rejects a name that is in two files, and falls back to localhost:8080.
 */
async function load(path: string | undefined, env: Env): Promise<KubeConfig> {
  // Imported late: it takes longer to load than everything else together.
  const { KubeConfig } = await import('./node-client-library.ts')
  const all = new KubeConfig()
  const files = findKubeconfigFiles(path, env)
  for (const file of files) {
    const { clusters, users, contexts, currentContext } = await loadFile(new KubeConfig(), file)
    // Lookups return the first match, so the first file wins.
    all.clusters.push(...clusters)
    all.users.push(...users)
    all.contexts.push(...contexts)
    all.currentContext ||= currentContext
  }
  if (all.contexts.length === 0 && env.KUBERNETES_SERVICE_HOST) {
    all.loadFromCluster()
    if (env.POD_NAMESPACE) Object.assign(all.contexts[0] ?? {}, { namespace: env.POD_NAMESPACE })
  } else if (files.length === 0) {
    throw new Error(
      `there is no kubeconfig at ${defaultKubeconfigPaths(env) || '~/.kube/config'}: use --kubeconfig PATH`,
    )
  }
  return all
}

async function loadFile(kubeconfig: KubeConfig, file: string): Promise<KubeConfig> {
  try {
    const document = parseKubeconfig(await readText(file)) ?? {}
    kubeconfig.loadFromString(JSON.stringify(document))
    kubeconfig.makePathsAbsolute(dirname(file))
    const [users, clusters] = [[own(document, 'users')].flat(), [own(document, 'clusters')].flat()]
    kubeconfig.users = kubeconfig.users.map((user, index) =>
      completed(user, own(users[index], 'user') ?? {}, dirname(file)),
    )
    kubeconfig.clusters = kubeconfig.clusters.map((cluster, index): FullCluster => {
      const extensions = [at(clusters[index], 'cluster', 'extensions')].flat()
      const forPlugin = extensions.find((each) => own(each, 'name') === 'client.authentication.k8s.io/exec')
      return { ...cluster, pluginConfig: own(forPlugin, 'extension') }
    })
    return kubeconfig
  } catch (error) {
    const code = codeOf(error)
    throw new Error(`kubeconfig ${file}: ${code ? `cannot be read (${code})` : (error as Error).message}`)
  }
}

type FullCluster = Cluster & { readonly pluginConfig?: unknown }
type FullUser = User & { readonly impersonation?: Impersonation; readonly plugin?: CredentialPlugin }

/** Adds what the library drops from a user. Without it, requests would silently run as another user. */
function completed(user: User, written: Impersonation, folder: string): FullUser {
  const tokenFile = filledAt(written, 'tokenFile')
  const isStatic = tokenFile || user.token || user.certFile || user.certData
  const command = isStatic ? undefined : filledAt(user.exec, 'command')
  return {
    ...user,
    ...(tokenFile && { token: '', authProvider: { config: { tokenFile: resolve(folder, tokenFile) } } }),
    exec: undefined,
    ...(command && {
      plugin: { ...user.exec, command: basename(command) === command ? command : resolve(folder, command) },
    }),
    impersonation: written,
  }
}

/** Reduces the kubeconfig to one context. */
function choose(kubeconfig: KubeConfig, options: KubeconfigOptions) {
  const name = options.context ?? kubeconfig.currentContext
  if (!name) throw new Error('the kubeconfig has no current context: use --context NAME')
  const context = kubeconfig.getContextObject(name)
  if (context === null) throw new Error(`the kubeconfig has no context ${name}`)
  const { cluster: clusterName = context.cluster, user: userName = context.user } = options
  const cluster = kubeconfig.getCluster(clusterName)
  if (cluster === null) throw new Error(`the kubeconfig has no cluster ${clusterName}`)
  const user: FullUser | null = userName ? kubeconfig.getUser(userName) : { name: 'anonymous' }
  if (user === null) throw new Error(`the kubeconfig has no user ${userName}`)
  const where = `cluster ${cluster.name} of the kubeconfig`
  const server = cluster.server.includes('://') ? cluster.server : `https://${cluster.server}`
  if (!/^https?:\/\/[^@?#]+$/.test(server) || !URL.canParse(server)) {
    throw new Error(`the server of ${where} must have the form https://HOST:PORT`)
  }
  if (
    cluster.proxyUrl &&
    !(/^https?:/.test(URL.parse(cluster.proxyUrl)?.protocol ?? '') && server.startsWith('https:'))
  )
    throw new Error(
      `the proxy-url of ${where} must be an HTTP proxy for an https:// server: use "kubectl proxy" for others`,
    )
  // The library accepts plain HTTP, as `kubectl proxy` serves it, only with this flag.
  const skipTLSVerify = cluster.skipTLSVerify || server.startsWith('http:')
  kubeconfig.loadFromClusterAndUser({ ...cluster, server, skipTLSVerify }, user)
  return {
    server,
    context: name,
    namespace: context.namespace || 'default',
    hasPlugin: user.plugin !== undefined,
    hasProxy: Boolean(cluster.proxyUrl),
  }
}

/** Returns the function that logs in. It reuses the result of a credential plugin until that expires. */
function createLogin(kubeconfig: KubeConfig, { impersonate, mayPrompt = false }: KubeconfigOptions) {
  const user: FullUser | null = kubeconfig.getCurrentUser()
  const proxyUrl = kubeconfig.getCurrentCluster()?.proxyUrl
  const reject = (why: string): never => {
    throw Object.assign(new Error(`cannot log in as ${user?.name}: ${why}`), { code: 'NO_CREDENTIALS' })
  }
  let issued: PluginCredential | undefined
  return async (signal?: AbortSignal): Promise<Credentials> => {
    const options: RequestOptions = {}
    // The error's message may quote a credential.
    await kubeconfig
      .applyToHTTPSOptions(options)
      .catch(({ path, code }: NodeJS.ErrnoException) =>
        reject(path ? `cannot open ${path} (${code})` : 'run "kubectl auth whoami" to see why'),
      )
    if (user?.plugin && !(issued && issued.expiresAt > Date.now())) {
      const cluster = clusterInfo(kubeconfig.getCurrentCluster(), options)
      issued = await runCredentialPlugin(user.plugin, { cluster, mayPrompt, signal }).catch((error: Error) =>
        reject(error.message),
      )
    }
    const { ca, cert, key, servername, rejectUnauthorized = true } = { ...options, ...issued }
    return {
      // The last of two equal names wins.
      headers: {
        ...toHeaderLists(options.headers ?? {}),
        ...toHeaderLists({ authorization: issued?.token && `Bearer ${issued.token}` }),
        ...toImpersonationHeaders(user?.impersonation),
        ...toImpersonationHeaders(impersonate),
      },
      tls: {
        ca: pem(ca),
        cert: pem(cert),
        key: pem(key),
        rejectUnauthorized,
        ...(servername && { servername }),
        ...(proxyUrl && { proxyEnv: { HTTPS_PROXY: proxyUrl } }),
      },
    }
  }
}

/** What `provideClusterInfo` gives a plugin (k8s.io/client-go/pkg/apis/clientauthentication/v1, Cluster). */
const clusterInfo = (cluster: FullCluster | null, { ca }: RequestOptions) => ({
  server: cluster?.server,
  'tls-server-name': cluster?.tlsServerName,
  'proxy-url': cluster?.proxyUrl,
  'insecure-skip-tls-verify': (cluster?.skipTLSVerify && cluster.server.startsWith('https:')) || undefined,
  'certificate-authority-data': Buffer.isBuffer(ca) ? ca.toString('base64') : undefined,
  config: cluster?.pluginConfig,
})

const pem = <T>(value: T): T | string => (value instanceof Uint8Array ? decodeText(value) : value)
