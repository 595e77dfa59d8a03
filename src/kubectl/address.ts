/** What the plug-ins do with an account's address. */
import { parseServerAddress, type ServerAddress } from '../core/server-address.ts'
import type { Calls } from './calls.ts'
import type { Forward, Issue } from './command-line.ts'
import { KubectlError } from './exit-codes.ts'

/** A dry run shows the address to everyone who may mint. Throws a KubectlError if the mint would fail. */
export async function askForAddress(
  { force, expirationSeconds, timeoutMs }: Issue,
  calls: Calls,
): Promise<ServerAddress | undefined> {
  const trial = await calls.issue('mint', { dryRun: true, force, expirationSeconds }, timeoutMs)
  if (!trial.ok) throw new KubectlError(trial.code, trial.lines.join('\n'))
  return parseServerAddress(trial.value.status.address)
}

/** NAME.NAMESPACE.svc, with or without the cluster's domain. */
const SERVICE_HOST = /^([a-z0-9][-a-z0-9]*)\.([a-z0-9][-a-z0-9]*)\.svc(\.|$)/

/** The tunnel to an address that only the cluster can reach. A pod needs none. */
export function findService(
  address: ServerAddress | undefined,
): { readonly forward: Forward; readonly namespace: string } | undefined {
  const [, name, namespace] = SERVICE_HOST.exec(address?.host ?? '') ?? []
  const isInPod = process.env.KUBERNETES_SERVICE_HOST !== undefined
  if (!name || !namespace || !address?.port || isInPod) return undefined
  const [resource, port] = [`svc/${name}`, String(address.port)]
  return { forward: { text: `${resource}:${port}`, resource, localPort: 0, port }, namespace }
}
