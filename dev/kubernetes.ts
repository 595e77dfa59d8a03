import { clusterBanner, type Endpoint, type NamedCluster, sandboxBanner } from '../cli/local-server/banner.ts'
import { readManifests } from '../cli/local-server/manifests/read.ts'
import { openShowcase } from '../cli/local-server/showcase.ts'
import { printError } from '../cli/run/process.ts'
import { openCluster } from '../cli/shared/cluster/connect.ts'
import type { Config } from '../src/config/config.ts'
import type { Fetch } from '../src/core/deps.ts'
import { orBadGateway } from './kube-binding.ts'
import type { Options } from './options.ts'

const ROLES = new URL('../deploy/base/rbac/', import.meta.url)
const NO_WEBHOOKS =
  'a worker cannot call webhooks: load this definition with "npm run dev -- -f PATH" instead'

interface Opened {
  readonly fetch: Fetch
  /** Undefined: the sandbox. */
  readonly cluster: NamedCluster | undefined
  readonly banner: (endpoint: Endpoint) => string
}

/** The Kubernetes API that was asked for. Throws an Error that says what is missing. */
export async function openKubernetes(options: Options, config: Config): Promise<Opened> {
  if (options.cluster === undefined) {
    const webhooks = { hosts: config.webhookHosts, unable: NO_WEBHOOKS }
    const manifests = await readManifests(options.paths, { webhooks, printError })
    const { kube, accounts } = await openShowcase({ config, rolesFolder: ROLES, manifests, printError })
    return { fetch: kube, cluster: undefined, banner: (endpoint) => sandboxBanner(endpoint, accounts) }
  }
  const cluster = { ...(await openCluster(options.cluster)), path: options.cluster.path }
  const fetch = orBadGateway(cluster.fetch, (why) => printError(`the Kubernetes API did not answer: ${why}`))
  return { fetch, cluster, banner: (endpoint) => clusterBanner(endpoint, cluster) }
}
