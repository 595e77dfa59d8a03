/**
 * Finds the cluster-wide bindings that a restricted installation still has. `kubectl apply` does not delete a binding that
 * an overlay has left out.
 */
import type { V1Deployment } from '@kubernetes/client-node'
import type { ClusterReader } from '../shared/cluster/reader.ts'
import { type CheckResult, warning } from './finding.ts'
import { type Installation, servedNamespaces } from './installation.ts'
import { type Inventory, namespacesOf } from './live.ts'

export const CLUSTER_BINDINGS = 'rbac.authorization.k8s.io/v1/clusterrolebindings'
export const RESTRICTING_GUIDE = 'docs/installation/restricting-namespaces.md'

/** A ClusterRoleBinding that the installation is not meant to have. It has the name of its role. */
export interface Leftover {
  readonly role: string
  /** The namespaces that would lose the role with that binding. */
  readonly unbound: readonly string[]
}

/** The namespaces of a controller and its copies. Empty if it is absent, or serves all. */
export const listServed = (controller: V1Deployment | undefined, copies: readonly V1Deployment[]) =>
  controller ? [...new Set([controller, ...copies].flatMap(servedNamespaces))] : []

/**
 * Finds the leftover ClusterRoleBindings, each with the namespaces that still depend on it. `inventory` must cover the
 * whole cluster, because deleting a binding stops revocations where no other one replaces it.
 */
export async function findLeftovers(
  reader: ClusterReader,
  { operator, loginController, copies }: Installation,
  { accounts, accountSets, logins }: Inventory,
): Promise<readonly Leftover[]> {
  const bound = await reader.collect(
    'rbac.authorization.k8s.io/v1/rolebindings',
    undefined,
    {},
    ({ metadata, roleRef }) =>
      roleRef.name.startsWith('mintonce:') ? `${metadata?.namespace} ${roleRef.name}` : undefined,
  )
  const need = (role: string, namespaces: readonly string[]): Leftover => ({
    role,
    unbound: [...new Set(namespaces)].filter((namespace) => !bound.includes(`${namespace} ${role}`)),
  })
  const withAccounts = namespacesOf([...accounts, ...accountSets])
  const withTeams = namespacesOf(accountSets.filter(({ spec }) => spec.teams?.length))
  const usedByLogins = logins.map(({ metadata, spec }) => spec.credentials.namespace ?? metadata.namespace)
  const ofOperator = listServed(operator, copies.operator)
  const ofLogins = listServed(loginController, copies.loginController)

  // The mint service has no list of namespaces, so only its bindings show that it is meant to be restricted.
  const ofMintService = ['mintonce:accounts', 'mintonce:engines']
    .map((role) => need(role, withAccounts))
    .filter(({ unbound }) => withAccounts.length > 0 && unbound.length === 0)
  const candidates = [
    ...ofMintService,
    ...(ofOperator.length > 0
      ? [need('mintonce:operator', ofOperator), need('mintonce:people', withTeams)]
      : []),
    ...(ofLogins.length > 0
      ? [need('mintonce:logins:applications', ofLogins), need('mintonce:logins:accounts', usedByLogins)]
      : []),
  ]
  const found = await Promise.all(candidates.map(({ role }) => reader.get(CLUSTER_BINDINGS, role)))
  return candidates.filter((_, index) => found[index])
}

export function explainRemoval(leftovers: readonly Leftover[]): string {
  const command = `kubectl delete clusterrolebinding ${leftovers.map(({ role }) => role).join(' ')}`
  const missing = leftovers.flatMap(({ role, unbound }) =>
    unbound.length > 0 ? `${role} in ${unbound.join(' and ')}` : [],
  )
  return missing.length === 0
    ? `${command} # and in your manifests`
    : `bind ${missing.join(', ')} (${RESTRICTING_GUIDE}), and then run: ${command}`
}

export function warnOfLeftovers(leftovers: readonly Leftover[]): readonly CheckResult[] {
  if (leftovers.length === 0) return []
  return [
    warning(
      'LeftoverBinding',
      leftovers.map(({ role }) => `clusterrolebinding/${role}`).join(', '),
      'mintonce is restricted to some namespaces, but still has these permissions in all of them',
      explainRemoval(leftovers),
    ),
  ]
}
