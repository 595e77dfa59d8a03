/** Connects a command to the mint service, either through the cluster's APIService or at the URL of `--server`. */

import { TIMEOUT_MS } from '../../controllers/k8s/client.ts'
import { isName } from '../../src/client/address.ts'
import { type Exchange, toExchange, toFetch } from '../../src/client/exchange.ts'
import type { Fetch } from '../../src/core/deps.ts'
import { visible } from '../../src/core/text.ts'
import { withoutImpersonation } from '../kubectl/impersonation.ts'
import { openKubectlOrDirect } from '../kubectl/open.ts'
import { adviseOnKnative, noticeMissingApi } from '../kubectl/server/advice.ts'
import { connectToServer, type Server } from '../kubectl/server/connect.ts'
import {
  AGGREGATED_GROUP,
  chooseServer,
  DIRECT_GROUP,
  type GivenServer,
  type ServerOptions,
} from '../kubectl/server/options.ts'
import { compareWithCluster, type ServerCheck } from '../kubectl/server/same-cluster.ts'
import { type ClusterOptions, toKubectlFlags } from '../shared/cluster/connect.ts'
import { toImpersonationHeaders } from '../shared/k8s/node-impersonation.ts'
import { printError, UsageError } from './process.ts'

export type ServerChoice = ServerOptions & { readonly group: string }

/**
 * Chooses the mint service from the flags and the environment. Returns undefined for the APIService, and throws a
 * UsageError for invalid options. A command that can do without the mint service ignores a `MINTONCE_SERVER` that was
 * exported without a token.
 */
export function readServer(
  given: GivenServer,
  { isRequired }: { readonly isRequired: boolean },
): ServerChoice | undefined {
  const { env } = process
  const hasFlags = Object.values(given).some((value) => value !== undefined)
  if (!isRequired && !hasFlags && !env.MINTONCE_TOKEN_FILE && !env.MINTONCE_TOKEN_COMMAND) return undefined
  const options = chooseServer(given, env)
  if (typeof options === 'string') throw new UsageError(options)
  const group = env.MINTONCE_API_GROUP || DIRECT_GROUP
  if (options && !isName(group))
    throw new UsageError(`MINTONCE_API_GROUP: ${visible(group)} is not a valid API group`)
  return options && { ...options, group }
}

/** Connects to the mint service at the URL in `options`. Throws a ServerError if that fails. */
export const openServer = (options: ServerOptions, cluster: ClusterOptions): Promise<Server> =>
  connectToServer(options, {
    env: process.env,
    headers: toImpersonationHeaders(cluster.impersonate),
    cluster: {
      open: (flags, needsProxy) =>
        openKubectlOrDirect(flags, (text) => process.stderr.write(text), needsProxy),
      // The impersonated user needs no permission for the gateway.
      flags: withoutImpersonation(toKubectlFlags(cluster)),
      say: (line) => printError(line.replace(/^error: /, '')),
    },
  })

/** The cluster of the kubeconfig. */
interface Cluster extends ClusterOptions {
  readonly fetch: Fetch
}

export interface MintService {
  readonly fetch: Fetch
  readonly group: string
  /** The means to check that the server belongs to the cluster of the kubeconfig. Undefined behind an APIService. */
  readonly serverCheck: ServerCheck | undefined
  /** After a failure, explains an installation without an APIService. Returns whether it has printed that. */
  readonly advise: () => Promise<boolean>
  readonly close: () => void
}

/** Connects to the chosen server, or through the APIService if there is none. Throws a ServerError if that fails. */
export async function openMintService(
  choice: ServerChoice | undefined,
  cluster: Cluster,
): Promise<MintService> {
  if (!choice) {
    const { send: fetch, mayBeMissing } = noticeMissingApi(cluster.fetch)
    const advise = async () => mayBeMissing() && printKnativeAdvice(cluster.fetch, AGGREGATED_GROUP)
    return { fetch, group: AGGREGATED_GROUP, serverCheck: undefined, advise, close: () => undefined }
  }

  const server = await openServer(choice, cluster)
  const limited: Exchange = (request) =>
    toExchange(cluster.fetch)({ ...request, signal: AbortSignal.timeout(TIMEOUT_MS) })
  return {
    fetch: toFetch(server.exchange),
    group: choice.group,
    serverCheck: {
      url: choice.url,
      isTunneled: server.isTunneled,
      compare: (credential) => compareWithCluster(limited, credential),
    },
    advise: async () => false,
    close: server.close,
  }
}

/**
 * Prints how to call the mint service directly if it appears to run on Knative without an APIService. Returns whether
 * it printed anything.
 */
export async function printKnativeAdvice(fetch: Fetch, group: string): Promise<boolean> {
  const words = ['mintonce', ...process.argv.slice(2)]
  const lines = await adviseOnKnative(toExchange(fetch), { words, group })
  if (lines.length > 0) printError(lines.map(visible).join('\n'))
  return lines.length > 0
}
