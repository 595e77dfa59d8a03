/** What the status, `doctor` and `rotate-admin` advise if another cluster holds the users of an AccountSet. */
import { type AccountSet, TAKE_OVER } from '../../src/k8s/crds/account-set.ts'

export const OTHER_CLUSTER_PAGE = 'docs/operations/backup-and-restore.md'

/** The command that takes the users over. `value` is that of `status.cluster.takeOver`. */
const toTakeOverCommand = (
  { namespace, name }: Pick<AccountSet['metadata'], 'namespace' | 'name'>,
  value: string,
): string => `kubectl -n ${namespace} annotate --overwrite accountset ${name} ${TAKE_OVER}=${value}`

/**
 * Gives both remedies for a conflict between two clusters, because only the user knows whether this one replaces the other.
 * The harmless one comes first. `value` is undefined if this cluster cannot read its id.
 */
export function adviseOnOtherCluster(
  set: Parameters<typeof toTakeOverCommand>[0],
  value: string | undefined,
): string {
  const separate =
    'If this is a separate environment, such as staging, delete this AccountSet and its account Secrets, and create it again with spec.server.clusterName and its own usernames.'
  const takeOver =
    value === undefined
      ? 'first let the operator get the namespace kube-system by applying the ClusterRole and the ClusterRoleBinding mintonce:cluster-id.'
      : `run: ${toTakeOverCommand(set, value)}`
  const replacement = `If this cluster replaces the other one, take the users over, which replaces or revokes that cluster's passwords and stops its revocations. To do so, ${takeOver}`
  return `See ${OTHER_CLUSTER_PAGE}. ${separate} ${replacement}`
}
