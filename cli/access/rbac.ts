/** Reads the roles and bindings. Each role is evaluated once, and only what leads to a password is kept. */
import type { V1ClusterRole, V1RoleBinding } from '@kubernetes/client-node'
import { forEachLimited } from '../../src/core/concurrency.ts'
import { BINDING } from '../../src/credentials/chosen-namespaces.ts'
import type { ClusterReader } from '../shared/cluster/reader.ts'
import { matchesAction, namesInRule } from '../shared/k8s/rbac.ts'
import type { Attempt } from './gaps.ts'
import { type Grant, PERMISSIONS, type Permission } from './report.ts'
import { type Action, actionsFor } from './targets.ts'

interface Role {
  /** Undefined for a ClusterRole. */
  readonly namespace: string | undefined
  /** `KIND/NAME`. */
  readonly name: string
  /** Its permissions, each with the names that it is limited to, or with undefined for all. */
  readonly permissions: ReadonlyMap<Permission, readonly string[] | undefined>
  /** The Credentials that its own rules name. */
  readonly credentials: readonly string[]
}

export interface Binding {
  readonly namespace: string | undefined
  readonly name: string
  readonly role: Role
  readonly subjects: readonly Grant['subject'][]
  /** Whether it is one of the bindings with which Kubernetes authorizes its own components. */
  readonly isSystem: boolean
}

export interface Rbac {
  readonly roles: readonly Role[]
  readonly bindings: readonly Binding[]
  /** The namespaces that are marked as chosen for the mint service. */
  readonly chosen: ReadonlySet<string>
}

const RBAC = 'rbac.authorization.k8s.io/v1'
const CONCURRENCY = 4

/** Reads the cluster's roles and bindings, and those of `namespaces`, or of all namespaces if that is undefined. */
export async function readRbac(
  reader: ClusterReader,
  group: string,
  namespaces: readonly string[] | undefined,
  attempt: Attempt,
): Promise<Rbac> {
  const roles = new Map<string, Role>()
  const bindings: Binding[] = []
  const chosen = new Set<string>()
  const keyOf = (name: string, namespace = '') => `${namespace}/${name}`

  function addRole(object: V1ClusterRole): void {
    const role = evaluate(object, group)
    if (role.permissions.size + role.credentials.length > 0) roles.set(keyOf(role.name, role.namespace), role)
  }

  function addBinding({
    metadata: { namespace, name = '', labels } = {},
    roleRef,
    subjects = [],
  }: V1RoleBinding): void {
    if (namespace && name === BINDING) chosen.add(namespace)
    const role = roles.get(
      keyOf(`${roleRef.kind}/${roleRef.name}`, roleRef.kind === 'Role' ? namespace : undefined),
    )
    if (!role) return
    bindings.push({
      namespace,
      name: `${namespace ? '' : 'Cluster'}RoleBinding/${name}`,
      role,
      subjects: subjects.map(({ kind, name, namespace: own }) =>
        kind === 'ServiceAccount' ? { kind, name, namespace: own || (namespace ?? '') } : { kind, name },
      ),
      isSystem: name.startsWith('system:') && labels?.['kubernetes.io/bootstrapping'] === 'rbac-defaults',
    })
  }

  await attempt(reader.collect(`${RBAC}/clusterroles`, undefined, {}, addRole))
  await attempt(reader.collect(`${RBAC}/clusterrolebindings`, undefined, {}, addBinding))
  await forEachLimited<string | undefined>(namespaces ?? [undefined], CONCURRENCY, async (namespace) => {
    await attempt(reader.collect(`${RBAC}/roles`, namespace, {}, addRole))
    await attempt(reader.collect(`${RBAC}/rolebindings`, namespace, {}, addBinding))
  })
  return { roles: [...roles.values()], bindings, chosen }
}

/** The controller manager has already copied the rules into an aggregated ClusterRole. */
function evaluate(
  { metadata: { namespace, name } = {}, rules: listed, aggregationRule }: V1ClusterRole,
  group: string,
): Role {
  const actions = actionsFor(group)
  // A role without rules has `null` there.
  const rules = listed ?? []
  const permissions = new Map<Permission, readonly string[] | undefined>()
  for (const permission of PERMISSIONS) {
    const limits = rules
      .filter((rule) => actions[permission].some((action) => allows(rule, action)))
      .map(namesInRule)
    if (limits.length === 0) continue
    permissions.set(
      permission,
      limits.some((names) => names.length === 0) ? undefined : [...new Set(limits.flat())],
    )
  }
  const onCredentials = rules.filter(
    ({ apiGroups, resources }) =>
      apiGroups?.some((each) => each === '*' || each === group) &&
      resources?.some((resource) => resource.split('/')[0] === 'credentials'),
  )
  return {
    namespace,
    name: `${namespace ? '' : 'Cluster'}Role/${name}`,
    permissions,
    credentials: aggregationRule ? [] : [...new Set(onCredentials.flatMap(namesInRule))],
  }
}

const allows = (rule: unknown, action: Action): boolean =>
  matchesAction(rule, action) && !(action.isNameless && namesInRule(rule).length > 0)
