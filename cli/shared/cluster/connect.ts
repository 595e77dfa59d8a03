/** Connects a command to a cluster, through a kubeconfig or as the pod's ServiceAccount. */
import type { Config } from '../../../src/config/config.ts'
import { readText } from '../../../src/k8s/node-files.ts'
import { inClusterSend, parseTokenFile } from '../../../src/k8s/node-in-cluster.ts'
import type { Send } from '../../../src/k8s/send.ts'
import type { ExecConnection } from '../k8s/node-exec.ts'
import type { Impersonation } from '../k8s/node-impersonation.ts'
import { openKubeconfig } from '../k8s/node-kubeconfig.ts'

/** Selects a cluster. Undefined fields take kubectl's defaults. */
export interface ClusterOptions {
  readonly path: string | undefined
  readonly context: string | undefined
  readonly impersonate?: Pick<Impersonation, 'as' | 'as-groups'>
}

/** Selects the same cluster and user for kubectl. */
export const toKubectlFlags = ({ path, context, impersonate }: ClusterOptions): readonly string[] => [
  ...(path ? [`--kubeconfig=${path}`] : []),
  ...(context ? [`--context=${context}`] : []),
  ...(impersonate ? [`--as=${impersonate.as}`] : []),
  ...(impersonate?.['as-groups'] ?? []).map((group) => `--as-group=${group}`),
]

/**
 * Opens a kubeconfig and prints the cause of any authentication failure, because a failed call carries only an error
 * code.
 */
export const openCluster = (cluster: ClusterOptions & { readonly idleMs?: number }) =>
  openKubeconfig({ ...cluster, onLoginFailure: (message) => process.stderr.write(`mintonce: ${message}\n`) })

/** Connects with a kubeconfig, or else with the pod's ServiceAccount. */
export async function connect(config: Config, cluster: ClusterOptions | undefined): Promise<Send> {
  if (cluster !== undefined) return (await openCluster(cluster)).send
  const { kubeUrl: url, kubeCaFile: caFile, kubeTokenFile: tokenFile } = config
  return inClusterSend({ url, caFile, tokenFile, now: () => Date.now() })
}

type Settings = Pick<Config, 'kubeUrl' | 'kubeCaFile' | 'kubeTokenFile'>

/** Like `connect`, but for WebSockets. Credentials are read for each connection. */
export async function connectForExec(
  config: Settings,
  cluster: ClusterOptions | undefined,
): Promise<ExecConnection> {
  if (cluster !== undefined) {
    const access = await openCluster(cluster)
    if (access.hasProxy)
      throw new Error('this command does not support the proxy-url of a kubeconfig: use "kubectl proxy"')
    return access
  }
  const { kubeUrl: server, kubeCaFile, kubeTokenFile } = config
  return {
    server,
    credentials: async () => {
      const token = parseTokenFile(await readText(kubeTokenFile))
      const tls = server.startsWith('https:') ? { ca: await readText(kubeCaFile) } : {}
      return { headers: { authorization: [`Bearer ${token}`] }, tls }
    },
  }
}
