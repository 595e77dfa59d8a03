/** Asks kubectl which cluster, user and namespace it will use. This does not contact the API server. */
import { isatty } from 'node:tty'
import { own, parseJson, textAt } from '../../src/core/json.ts'
import { EXIT, KubectlError } from './exit-codes.ts'
import { flagValues } from './flags.ts'
import { KubectlMissing, runKubectl } from './run-kubectl.ts'

export interface Kubeconfig {
  /** The URL of the API server. Empty in a pod without a kubeconfig. */
  readonly server: string
  /** The current context. Undefined if there is none, as in a pod. */
  readonly context: { readonly namespace: string | undefined } | undefined
  /** Whether the user has a credential plugin. */
  readonly hasPlugin: boolean
  /** Whether kubectl would give the terminal to that plugin. */
  readonly isInteractive: boolean
  /** Whether the user has a token, or a credential plugin that may supply one. */
  readonly hasToken: boolean
  /** Whether the cluster has a `proxy-url`. */
  readonly hasProxyUrl: boolean
}

/** Reads the settings that kubectl will use with these flags. Returns undefined if kubectl cannot be run. */
export async function readKubeconfig(flags: readonly string[]): Promise<Kubeconfig | undefined> {
  let config: unknown
  try {
    config = await viewConfig(['--minify', ...flags])
  } catch (error) {
    if (error instanceof KubectlMissing) return undefined
    throw error
  }
  const { cluster, user } = await chosenEntries(config, flags)
  const [context] = [own(config, 'contexts')].flat()
  const hasPlugin = Boolean(own(user, 'exec'))
  return {
    server: textAt(cluster, 'server') ?? '',
    context: config === undefined ? undefined : { namespace: textAt(context, 'context', 'namespace') },
    hasPlugin,
    isInteractive: hasPlugin && isatty(0) && textAt(user, 'exec', 'interactiveMode') !== 'Never',
    hasToken: hasPlugin || Boolean(own(user, 'token') || own(user, 'tokenFile')),
    hasProxyUrl: Boolean(own(cluster, 'proxy-url')),
  }
}

/** The namespace of the current context, or else of the pod. Throws a KubectlError if there is neither. */
export async function findNamespace({ context }: Kubeconfig): Promise<string> {
  const namespace = context ? context.namespace || 'default' : await readPodNamespace(process.env)
  if (namespace) return namespace
  throw new KubectlError(
    EXIT.usage,
    'error: the kubeconfig is missing or has no current context: check --kubeconfig and --context',
  )
}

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

/**
 * Returns the pod's namespace, from `POD_NAMESPACE` or the mounted ServiceAccount. Returns undefined outside a pod, or
 * if neither is available.
 */
export async function readPodNamespace({ KUBERNETES_SERVICE_HOST, POD_NAMESPACE }: NodeJS.ProcessEnv) {
  if (!KUBERNETES_SERVICE_HOST) return undefined
  // Its text decoders are slow to load, and most commands read no file.
  const { readText } = await import('../../src/k8s/node-files.ts')
  return (POD_NAMESPACE || (await readText(POD_NAMESPACE_FILE).catch(() => ''))).trim() || undefined
}
