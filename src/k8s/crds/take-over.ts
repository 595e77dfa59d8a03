/** What the status, `doctor` and `rotate-admin` advise if another cluster holds the users of an AccountSet. */
import { type AccountSet, TAKE_OVER } from './account-set.ts'

export const OTHER_CLUSTER_PAGE = 'docs/operations/moving-to-another-cluster.md'

/** The command that takes the users over. `value` is that of `status.cluster.takeOver`. */
const toTakeOverCommand = (
  { namespace, name }: Pick<AccountSet['metadata'], 'namespace' | 'name'>,
  value: string,
): string => `kubectl -n ${namespace} annotate --overwrite accountset ${name} ${TAKE_OVER}=${value}`

/** Explains how to resolve a conflict between two clusters. `value` is undefined if this one cannot read its id. */
export function adviseOnOtherCluster(
  set: Parameters<typeof toTakeOverCommand>[0],
  value: string | undefined,
): string {
  const takeOver =
    value === undefined
      ? 'To take the users over, first let the operator get the namespace kube-system by applying the ClusterRole and the ClusterRoleBinding mintonce:cluster-id.'
      : `To take the users over, which replaces or revokes the other cluster's passwords, run: ${toTakeOverCommand(set, value)}`
  return `See ${OTHER_CLUSTER_PAGE}. ${takeOver}`
}
