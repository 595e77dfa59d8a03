/**
 * Finds the cluster-wide bindings that a restricted installation still has. `kubectl apply` does not delete a binding that
 * an overlay has left out.
 */

import type { RbacV1Subject, V1Deployment, V1PodTemplateSpec } from '@kubernetes/client-node'
import { keyOf } from '../../src/engines/lookup.ts'
import type { ClusterReader } from '../shared/cluster/reader.ts'
import { impliedGroups, isSubject, toServiceAccountUser } from '../shared/k8s/rbac.ts'
import { type CheckResult, warning } from './finding.ts'
import { type Installation, NAMESPACE, servedNamespaces, servesNamespace } from './installation.ts'
import { type Inventory, namespacesOf } from './live.ts'

export const CLUSTER_BINDINGS = 'rbac.authorization.k8s.io/v1/clusterrolebindings'
export const RESTRICTING_GUIDE = 'docs/installation/installing.md'

/** A ClusterRoleBinding that the installation is not meant to have. It has the name of its role. */
export interface ObsoleteBinding {
  readonly role: string
  /** Where a component would lose the role with that binding. */
  readonly unbound: readonly Need[]
}

/** A namespace in which one of mintonce's ServiceAccounts needs a role. */
interface Need {
  readonly namespace: string
  readonly serviceAccount: string
}

const needsOf = (template: V1PodTemplateSpec | undefined, namespaces: readonly string[]): readonly Need[] =>
  [...new Set(namespaces)].map((namespace) => ({
    namespace,
    serviceAccount: template?.spec?.serviceAccountName ?? 'default',
  }))

/** Whether a subject of a RoleBinding in the needed namespace stands for the ServiceAccount. */
function covers(subject: RbacV1Subject, need: Need): boolean {
  const username = toServiceAccountUser(NAMESPACE, need.serviceAccount)
  return isSubject(subject, { username, groups: impliedGroups(username) }, need.namespace)
}

/** The namespaces of a controller and its copies. Empty if it is absent, or serves all. */
export const listServed = (controller: V1Deployment | undefined, copies: readonly V1Deployment[]) =>
  controller ? [...new Set([controller, ...copies].flatMap(servedNamespaces))] : []

/**
 * Finds the obsolete ClusterRoleBindings, each with the namespaces that still depend on it. `inventory` must cover the
 * whole cluster, because deleting a binding stops revocations where no other one replaces it.
 */
export async function findObsoleteBindings(
  reader: ClusterReader,
  { template, operator, loginController, copies }: Installation,
  { accounts, accountSets, logins }: Inventory,
): Promise<readonly ObsoleteBinding[]> {
  const bindings = await reader.collect(
    'rbac.authorization.k8s.io/v1/rolebindings',
    undefined,
    {},
    ({ metadata, roleRef, subjects = [] }) =>
      roleRef.kind === 'ClusterRole' && roleRef.name.startsWith('mintonce:')
        ? { key: keyOf(metadata?.namespace, roleRef.name), subjects }
        : undefined,
  )
  const byKey = Map.groupBy(bindings, ({ key }) => key)
  const toObsolete = (role: string, needs: readonly Need[]): ObsoleteBinding => ({
    role,
    unbound: needs.filter(
      (need) =>
        !byKey
          .get(keyOf(need.namespace, role))
          ?.some(({ subjects }) => subjects.some((each) => covers(each, need))),
    ),
  })
  const withAccounts = namespacesOf([...accounts, ...accountSets])
  const withTeams = namespacesOf(accountSets.filter(({ spec }) => spec.teams?.length))
  const listRestricted = (shipped: V1Deployment | undefined, others: readonly V1Deployment[]) =>
    shipped && listServed(shipped, others).length > 0 ? [shipped, ...others] : []
  const operators = listRestricted(operator, copies.operator)
  const loginControllers = listRestricted(loginController, copies.loginController)
  const inServed = (controller: V1Deployment) =>
    needsOf(controller.spec?.template, servedNamespaces(controller))
  const inUsed = (controller: V1Deployment) =>
    needsOf(
      controller.spec?.template,
      logins
        .filter(({ metadata }) => servesNamespace(controller, metadata.namespace))
        .map(({ metadata, spec }) => spec.credentials.namespace ?? metadata.namespace),
    )

  // The mint service has no list of namespaces, so only its bindings show that it is meant to be restricted.
  const ofMintService = ['mintonce:accounts', 'mintonce:engines']
    .filter(
      (role) =>
        withAccounts.length > 0 && withAccounts.every((namespace) => byKey.has(keyOf(namespace, role))),
    )
    .map((role) => toObsolete(role, needsOf(template, withAccounts)))
  const candidates = [
    ...ofMintService,
    ...(operators.length > 0
      ? [
          toObsolete('mintonce:operator', operators.flatMap(inServed)),
          toObsolete('mintonce:people', needsOf(template, withTeams)),
        ]
      : []),
    ...(loginControllers.length > 0
      ? [
          toObsolete('mintonce:logins:applications', loginControllers.flatMap(inServed)),
          toObsolete('mintonce:logins:accounts', loginControllers.flatMap(inUsed)),
        ]
      : []),
  ]
  const found = await Promise.all(candidates.map(({ role }) => reader.get(CLUSTER_BINDINGS, role)))
  return candidates.filter((_, index) => found[index])
}

export function explainRemoval(obsoleteBindings: readonly ObsoleteBinding[]): string {
  const command = `kubectl delete clusterrolebinding ${obsoleteBindings.map(({ role }) => role).join(' ')}`
  const missing = obsoleteBindings.flatMap(({ role, unbound }) =>
    [...Map.groupBy(unbound, ({ serviceAccount }) => serviceAccount)].map(([serviceAccount, needs]) => {
      const namespaces = [...new Set(needs.map(({ namespace }) => namespace))].join(' and ')
      return `${role} in ${namespaces} to the ServiceAccount ${NAMESPACE}/${serviceAccount}`
    }),
  )
  return missing.length === 0
    ? `${command} # and in your manifests`
    : `bind ${missing.join(', ')} (${RESTRICTING_GUIDE}), and then run: ${command}`
}

export function warnOfObsoleteBindings(obsoleteBindings: readonly ObsoleteBinding[]): readonly CheckResult[] {
  if (obsoleteBindings.length === 0) return []
  return [
    warning(
      'LeftoverBinding',
      obsoleteBindings.map(({ role }) => `clusterrolebinding/${role}`).join(', '),
      'mintonce is restricted to some namespaces, but still has these permissions in all of them',
      explainRemoval(obsoleteBindings),
    ),
  ]
}
