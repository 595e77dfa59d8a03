/** Answers "who can get a password?" from the bindings. */
import { mergeDatabases } from './databases.ts'
import type { Binding } from './rbac.ts'
import type { Grant } from './report.ts'
import type { FindTargets } from './targets.ts'

/** Keeps the report from growing with the product of the wide grants and the databases. */
const MAX_DATABASES = 5

type Scope = Pick<Grant, 'permission' | 'namespace' | 'names'>

/** Narrows a permission to the objects that exist, and adds their databases. Undefined if it covers none. */
export function narrow(
  { permission, namespace, names }: Scope,
  findTargets: FindTargets,
): (Scope & Pick<Grant, 'databases'>) | undefined {
  const targets = findTargets(permission, namespace)
  if (!targets) return undefined
  if (!names) {
    const isShort = namespace !== undefined && targets.databases.length <= MAX_DATABASES
    return { permission, namespace, names, databases: isShort ? targets.databases : undefined }
  }
  const existing = names.filter((name) => targets.findNamed(name))
  if (existing.length === 0) return undefined
  const databases = existing
    .flatMap((name) => targets.findNamed(name) ?? [])
    .flatMap((each) => each.databases)
  return { permission, namespace, names: existing, databases: mergeDatabases(databases) }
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
