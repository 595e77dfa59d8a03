/** Keeps `mintonce import finish` from acting on a mint service that belongs to another cluster than the kubeconfig. */
import type { Address } from '../../../src/client/client.ts'
import { describeComparison } from '../../kubectl/server/same-cluster.ts'
import { ImportError } from '../findings.ts'
import type { ImportServices } from '../services.ts'

/** With `--server`, throws unless the server has this account of the cluster, and not a namesake elsewhere. */
export async function requireSameCluster(
  { mintonce, serverCheck }: ImportServices,
  account: Address,
): Promise<void> {
  if (!serverCheck) return
  const read = await mintonce.get(account)
  if (!read.ok)
    throw new ImportError(
      `${account.namespace}/${account.name} cannot be read: ${read.failure.message}. Nothing was changed`,
    )
  if (serverCheck.isTunneled) return
  const comparison = await serverCheck.compare(read.value)
  if (comparison.is !== 'same')
    throw new ImportError(
      `${describeComparison(serverCheck.url, comparison)}. Nothing was changed. Check --server and --context`,
    )
}
