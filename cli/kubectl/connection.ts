/** Connects a plugin to the mint service, either through the cluster's APIService or at the URL of `--server`. */
import { isName } from '../../src/client/address.ts'
import { toImpersonationHeaders } from '../shared/k8s/node-impersonation.ts'
import type { KubectlScope } from './command-line.ts'
import { EXIT, KubectlError } from './exit-codes.ts'
import { flagValues } from './flags.ts'
import { readImpersonation, withoutImpersonation } from './impersonation.ts'
import type { Io } from './io.ts'
import { readPodNamespace } from './kubeconfig.ts'
import type { Kubectl } from './kubectl.ts'
import { adviseOnKnative, noticeMissingApi } from './server/advice.ts'
import type { Server } from './server/connect.ts'
import { rethrowForPlugin } from './server/error.ts'
import { findNamedCluster, type NamedCluster } from './server/named-cluster.ts'
import { chooseServer, defaultGroupOf, type ServerOptions } from './server/options.ts'
import type { Transport } from './transport.ts'

/** The cluster of the kubeconfig, for everything but Credentials. */
export type ClusterTransport = Pick<Transport, 'exchange' | 'proxySocket'>

export interface Connection {
  readonly group: string
  readonly namespace: string
  /** Carries the calls for Credentials. */
  readonly mintService: Pick<Kubectl, 'exchange' | 'watch' | 'server' | 'isUnattended'>
  /** Carries all other requests. With `--server`, the cluster is opened only when it is first needed. */
  readonly cluster: ClusterTransport
  /** Like `cluster.exchange`, for an optional request. If it has to open the cluster, nobody is asked to sign in. */
  readonly exchangeUnattended: Transport['exchange']
  /** Whether a cluster is configured. False if `--server` is used on a machine without a kubeconfig. */
  readonly hasCluster: boolean
  /** The client for the URL of `--server`. Undefined behind an APIService. */
  readonly server: Server | undefined
  /**
   * The check of a cluster that flags name. It is set only if the calls go to a server that may belong to another
   * cluster.
   */
  readonly namedCluster: NamedCluster | undefined
  /**
   * Returns advice to print after a failure, if the installation appears to have no APIService. `words` is the command
   * line.
   */
  readonly advise: (words: readonly string[]) => Promise<readonly string[]>
  readonly close: () => void
}

/** A usage error: the options, the environment or the namespace in the kubeconfig are invalid. */
export class Misuse extends KubectlError {
  readonly problem: string

  constructor(problem: string) {
    super(EXIT.usage, `error: ${problem}`)
    this.problem = problem
  }
}

interface Process extends Pick<Io, 'env' | 'open' | 'say'> {
  /** Forbids a token command to use the terminal. */
  readonly isUnattended?: true
}

/**
 * Prepares the connection without sending anything to the mint service. Throws a KubectlError if that fails. See
 * `Io.open` for `needsProxy`.
 */
export async function openConnection(
  target: KubectlScope,
  io: Process,
  needsProxy = false,
): Promise<Connection> {
  const options = chooseServer(target.server, io.env)
  if (typeof options === 'string') throw new Misuse(options)
  const group = target.group ?? (io.env.MINTONCE_API_GROUP || defaultGroupOf(options))
  if (!isName(group)) throw new Misuse(`MINTONCE_API_GROUP: ${group} is not a valid API group`)
  return options
    ? connectDirectly(options, group, target, io)
    : connectThroughCluster(group, target, io, needsProxy)
}

async function connectThroughCluster(
  group: string,
  target: KubectlScope,
  io: Process,
  needsProxy: boolean,
): Promise<Connection> {
  const kubectl = await io.open(target.flags, needsProxy)
  const namespace = checkNamespace(target.namespace ?? kubectl.namespace)
  const { send: exchange, mayBeMissing } = noticeMissingApi(kubectl.exchange)
  return {
    group,
    namespace,
    mintService: { ...kubectl, exchange },
    cluster: kubectl,
    exchangeUnattended: kubectl.exchange,
    hasCluster: true,
    server: undefined,
    namedCluster: undefined,
    advise: async (words) => (mayBeMissing() ? adviseOnKnative(kubectl.exchange, { words, group }) : []),
    close: () => undefined,
  }
}

async function connectDirectly(
  options: ServerOptions,
  group: string,
  { flags, ...target }: KubectlScope,
  { env, say, isUnattended, ...io }: Process,
): Promise<Connection> {
  const open = openOnce(io.open)
  let unattended: Promise<Kubectl> | undefined
  const openUnattended = () => (unattended ??= io.open(flags, false, { isUnattended: true }))
  const { findKubeconfigFiles } = await import('../../src/k8s/node-files.ts')
  const hasCluster = findKubeconfigFiles(flagValues(flags, 'kubeconfig').at(-1), env).length > 0
  const findNamespace = () => (hasCluster ? readContextNamespace(open(flags)) : readPodNamespace(env))
  const namespace = checkNamespace(target.namespace ?? (await findNamespace()) ?? 'default')
  // Node's HTTP code is slow to load, so import it only when --server is used.
  const { connectToServer } = await import('./server/connect.ts')
  const server = await connectToServer(options, {
    env,
    isUnattended,
    headers: toImpersonationHeaders(readImpersonation(flags)),
    // The impersonated user needs no permission for the gateway, just as they need none to reach kube-apiserver.
    cluster: { open, flags: withoutImpersonation(flags), say },
  }).catch(rethrowForPlugin)
  return {
    group,
    namespace,
    mintService: {
      server: options.url,
      isUnattended: true,
      exchange: (request, timeoutMs) => server.exchange(request, timeoutMs).catch(rethrowForPlugin),
    },
    cluster: {
      exchange: async (request, timeoutMs) => (await open(flags, true)).exchange(request, timeoutMs),
      proxySocket: async (signal) => (await open(flags, true)).proxySocket?.(signal),
    },
    exchangeUnattended: async (request, timeoutMs) => (await openUnattended()).exchange(request, timeoutMs),
    hasCluster,
    server,
    namedCluster: server.isTunneled
      ? undefined
      : findNamedCluster({ url: options.url, given: target.server, env, flags, open: openUnattended }),
    advise: async () => [],
    close: server.close,
  }
}

/**
 * Wraps `open` so that each set of flags is opened only once. All tunnels then share one `kubectl proxy` and one run of
 * a credential plugin.
 */
function openOnce(open: Io['open']): Io['open'] {
  const opened = new Map<string, Promise<Kubectl>>()
  return (flags, needsProxy) => {
    const key = JSON.stringify(flags)
    return opened.getOrInsertComputed(key, () => open(flags, needsProxy))
  }
}

async function readContextNamespace(opening: Promise<Kubectl>): Promise<string> {
  try {
    return (await opening).namespace
  } catch (error) {
    if (!(error instanceof KubectlError)) throw error
    throw new KubectlError(
      error.exitCode,
      `${error.message}\nTo call --server without the kubeconfig, name the namespace with -n.`,
    )
  }
}

function checkNamespace(namespace: string): string {
  if (isName(namespace)) return namespace
  throw new Misuse(`the kubeconfig: ${namespace} is not a valid namespace`)
}
