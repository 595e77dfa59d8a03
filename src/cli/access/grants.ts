/** Answers "who can get a password?" from the bindings. */
import type { Binding } from './rbac.ts'
import type { Grant } from './report.ts'
import type { FindTargets } from './targets.ts'

/** Narrows a permission to the objects that exist. Undefined if it covers none. */
export function narrow(
  { permission, namespace, names }: Pick<Grant, 'permission' | 'namespace' | 'names'>,
  findTargets: FindTargets,
): Pick<Grant, 'permission' | 'namespace' | 'names'> | undefined {
  const targets = findTargets(permission, namespace)
  const existing = names?.filter((name) => targets?.has(name))
  return targets && existing?.length !== 0 ? { permission, namespace, names: existing } : undefined
}

const isComponent = ({ kind, name, namespace }: Grant['subject']): boolean =>
  kind === 'ServiceAccount' ? namespace === 'kube-system' : kind === 'User' && name.startsWith('system:kube-')

/** Lists the grants: those in namespaces first, and the cluster-wide ones last. */
export function listGrants(bindings: readonly Binding[], findTargets: FindTargets): readonly Grant[] {
  const order = ({ namespace = '~' }: Binding) => namespace
  return bindings
    .toSorted((one, other) => Number(order(one) > order(other)) - Number(order(one) < order(other)))
    .flatMap(({ namespace, name, role, subjects, isSystem }) => {
      const scopes = [...role.permissions].flatMap(
        ([permission, names]) => narrow({ permission, namespace, names }, findTargets) ?? [],
      )
      return subjects.flatMap((subject) =>
        scopes.map((scope) => ({
          subject,
          ...scope,
          binding: name,
          role: role.name,
          ...(isSystem && isComponent(subject) && { isKubernetes: true as const }),
        })),
      )
    })
}
