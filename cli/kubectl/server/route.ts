/** Decides how a request reaches the host of `--server`, so that no token crosses a network in plain text. */

import { lookup } from 'node:dns/promises'
import { isHttpOnLoopback } from '../../../src/core/loopback.ts'
import { DEFAULT_CLUSTER_DOMAIN, parseServiceHost } from '../../../src/core/service-host.ts'
import type { Env } from '../../../src/k8s/node-files.ts'
import { EXIT } from '../exit-codes.ts'
import { readPodNamespace } from '../kubeconfig.ts'
import { ServerError } from './error.ts'

export interface ServicePort {
  readonly namespace: string
  readonly name: string
  readonly port: number
}

/** Returns the first address of a host, or undefined. */
type Resolve = (host: string) => Promise<string | undefined>

const resolveHost: Resolve = (host) =>
  lookup(host).then(
    ({ address }) => address,
    () => undefined,
  )

/** Returns the Service if the request needs a tunnel, or undefined to connect directly. Throws a ServerError. */
export async function findTunnelTarget(
  url: URL,
  env: Env,
  resolve = resolveHost,
): Promise<ServicePort | undefined> {
  if (isHttpOnLoopback(url.href)) return undefined
  const isPlain = url.protocol === 'http:'
  if (env.KUBERNETES_SERVICE_HOST !== undefined) {
    if (isPlain && !(await isServiceOfThisCluster(url.hostname, env, resolve))) throw rejectPlainHttp(url)
    return undefined
  }

  const { name, namespace, isQualified, pod, domain } = parseServiceHost(url.hostname) ?? {}
  if (!name || !namespace || !isQualified || pod) {
    if (isPlain) throw rejectPlainHttp(url)
    return undefined
  }
  // A public hostname can have the label `svc` too.
  if (!isPlain && !isDefaultDomain(domain) && (await resolve(url.hostname))) return undefined
  return { namespace, name, port: Number(url.port || (isPlain ? 80 : 443)) }
}

const isDefaultDomain = (domain = DEFAULT_CLUSTER_DOMAIN): boolean => domain === DEFAULT_CLUSTER_DOMAIN

/**
 * Whether a host names a Service of the cluster in which this pod runs. `example.com` looks like NAME.NAMESPACE, so a
 * short name must resolve to the address of that Service.
 */
async function isServiceOfThisCluster(host: string, env: Env, resolve: Resolve): Promise<boolean> {
  const service = parseServiceHost(host)
  if (!service) return false
  if (service.isQualified && isDefaultDomain(service.domain)) return true
  const namespace = service.namespace ?? (await readPodNamespace(env))
  const ofService = namespace && (await resolve(`${service.name}.${namespace}.svc`))
  return ofService !== undefined && ofService === (await resolve(host))
}

const rejectPlainHttp = ({ origin }: URL): ServerError =>
  new ServerError(
    EXIT.usage,
    `refusing to send a token to ${origin} over plain HTTP. Use https://, a loopback address, or the name of a Service, as in http://mintonce.mintonce.svc.cluster.local`,
  )
