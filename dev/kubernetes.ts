import type { NamedCluster } from '../src/cli/local-server/dev.ts'
import { openExample } from '../src/cli/local-server/example.ts'
import { openCluster } from '../src/cli/shared/cluster/connect.ts'
import type { Config } from '../src/config/config.ts'
import type { Fetch } from '../src/core/deps.ts'
import { createDeps } from '../src/node/command-services.ts'
import { quickStartObjects } from '../src/sandbox/quick-start.ts'
import { orBadGateway } from './kube-binding.ts'
import type { Options } from './options.ts'

const ROLES = new URL('../deploy/base/rbac/', import.meta.url)

interface Opened {
  readonly fetch: Fetch
  /** Undefined: the sandbox. */
  readonly cluster: NamedCluster | undefined
}

/** The Kubernetes API that was asked for. Throws an Error that says what is missing. */
export async function openKubernetes(
  options: Exclude<Options, { readonly is: 'help' }>,
  config: Config,
): Promise<Opened> {
  if (options.is === 'sandbox') {
    const { audiences } = config
    const { kube } = await openExample({
      deps: createDeps(config),
      rolesFolder: ROLES,
      audiences,
      moreObjects: quickStartObjects(),
    })
    return { fetch: kube, cluster: undefined }
  }
  const cluster = await openCluster(options.cluster)
  return { fetch: orBadGateway(cluster.fetch, complain), cluster: { ...cluster, path: options.cluster.path } }
}

const complain = (why: string): void => {
  process.stderr.write(`mintonce: the Kubernetes API did not answer: ${why}\n`)
}
