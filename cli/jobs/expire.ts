/** `mintonce expire`: revokes the overdue passwords, once. */
import { type Expiry, scanForTick } from '../../src/credentials/expiry/expiry.ts'
import { adviseOutsidePod, describeFailure, type JobOutput } from './output.ts'

interface ExpireOptions extends JobOutput {
  /** Whether the pod's ServiceAccount is used instead of a kubeconfig. */
  readonly isPod: boolean
}

/** Revokes every overdue password. Returns whether nothing failed. */
export async function runExpire(
  expiry: Expiry,
  { print, printError, isPod }: ExpireOptions,
): Promise<boolean> {
  const { expired, failures } = await scanForTick(expiry)
  print(JSON.stringify({ expired, failures: failures.length }))
  const [first] = failures
  if (first) printError(`expiry failed: ${describeFailure(first)}: see the log lines above`)
  if (isPod && first?.reason === 'kube_unreachable') printError(adviseOutsidePod('expire'))
  return !first
}
