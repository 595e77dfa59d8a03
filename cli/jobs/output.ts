/** Output of the jobs, for a terminal or a pod log. */
import type { Failure } from '../../src/core/failure.ts'

export interface JobOutput {
  readonly print: (text: string) => void
  readonly printError: (text: string) => void
}

/** Describes a failure by its reason and the call that failed. */
export function describeFailure(failure: Failure): string {
  const call = 'call' in failure ? ` (${failure.call})` : ''
  if (failure.reason === 'kube_unreachable' && failure.why === 'NO_CREDENTIALS') return `not logged in${call}`
  const group = 'groupVersion' in failure ? ` (${failure.groupVersion})` : ''
  const webhook = 'webhook' in failure ? ` (admission webhook ${failure.webhook})` : ''
  return `${failure.reason}${call}${group}${webhook}`
}

export const adviseOutsidePod = (command: string): string =>
  `outside a pod of the cluster, name the cluster with --kubeconfig: mintonce ${command} --kubeconfig`
