/** What the mint service may do, and the admission policies that limit it. */
import type { V1ResourceAttributes } from '@kubernetes/client-node'
import { forEachLimited } from '../../src/core/concurrency.ts'
import { shortList } from '../../src/core/lists.ts'
import { BINDING } from '../../src/credentials/chosen-namespaces.ts'
import { ACCOUNT_SETS } from '../../src/k8s/crds/account-set.ts'
import type { ClusterReader } from '../shared/cluster/reader.ts'
import { type CheckResult, error, orOk, warning } from './finding.ts'
import { type Installation, NAMESPACE, restore, setting } from './installation.ts'

const RBAC = 'rbac.authorization.k8s.io'
const ENGINES = 'mintonce:engines'
const PEOPLE = 'mintonce:people'

/** Permissions, and the shipped role that grants them. Its binding has the same name. */
interface Grant {
  readonly role: string
  /** The namespace of a Role. Absent for a ClusterRole. */
  readonly namespace?: string
  readonly permissions: readonly V1ResourceAttributes[]
}

const each = (verbs: string, resource: string, more: V1ResourceAttributes = {}) =>
  verbs.split(' ').map((verb) => ({ verb, resource, ...more }))

const ON_ACCOUNTS = each('get list update', 'secrets')
const ON_RELEASES = each('get', 'helmreleases', { group: 'helm.toolkit.fluxcd.io' })
const ON_ENGINES = [
  ...each('list', 'clusters', { group: 'postgresql.cnpg.io' }),
  ...each('get', 'configmaps'),
]

function neededGrants(installation: Installation): readonly Grant[] {
  const caSecret = setting(installation, 'MINTONCE_TLS_CA_SECRET')?.split('/')[1]
  const reviews = [
    ...each('create', 'tokenreviews', { group: 'authentication.k8s.io' }),
    ...each('create', 'subjectaccessreviews', { group: 'authorization.k8s.io' }),
    ...each('list', 'applicationdefinitions', { group: 'cozystack.io' }),
  ]
  const grants: Grant[] = [{ role: 'mintonce', permissions: reviews }]
  if (installation.deployment) {
    const permissions = each('get', 'configmaps', { name: 'extension-apiserver-authentication' })
    grants.push({ role: 'mintonce:request-header-reader', namespace: 'kube-system', permissions })
  }
  if (caSecret) {
    const apiService = { group: 'apiregistration.k8s.io', name: `v1alpha1.${installation.group}` }
    grants.push(
      {
        role: 'mintonce:ca',
        namespace: NAMESPACE,
        permissions: each('get update', 'secrets', { name: caSecret }),
      },
      { role: 'mintonce:apiservice-ca', permissions: each('get patch', 'apiservices', apiService) },
    )
  }
  return grants
}

const serviceAccount = ({ template }: Installation) => template.spec?.serviceAccountName ?? 'default'

/** Names the permissions that the mint service lacks. Empty if it has all. */
async function findDenied(
  reader: ClusterReader,
  installation: Installation,
  permissions: Grant['permissions'],
  namespace = '',
) {
  const allowed = await Promise.all(
    permissions.map((permission) =>
      reader.allows(NAMESPACE, serviceAccount(installation), { ...permission, namespace }),
    ),
  )
  const denied = permissions.filter((_, index) => !allowed[index])
  return denied.map(({ verb, resource, name }) => `${verb} ${resource}${name ? `/${name}` : ''}`).join(', ')
}

function bind(installation: Installation, role: string, namespace?: string, kind = 'clusterrole'): string {
  const [kubectl, binding] = namespace
    ? [`kubectl -n ${namespace}`, 'rolebinding']
    : ['kubectl', 'clusterrolebinding']
  const create = `${kubectl} create ${binding} ${role} --${kind}=${role} --serviceaccount=${NAMESPACE}:${serviceAccount(installation)}`
  // Uninstalling finds the binding by this label.
  return `${create} && ${kubectl} label ${binding} ${role} app.kubernetes.io/name=mintonce`
}

export async function checkPermissions(
  reader: ClusterReader,
  installation: Installation,
): Promise<readonly CheckResult[]> {
  const found: CheckResult[] = []
  for (const { role, namespace, permissions } of neededGrants(installation)) {
    const denied = await findDenied(reader, installation, permissions, namespace)
    if (!denied) continue
    const kind = namespace ? 'role' : 'clusterrole'
    const [hasRole, hasBinding] = await Promise.all(
      ['s', 'bindings'].map((end) => reader.get(`${RBAC}/v1/${kind}${end}`, role, namespace)),
    )
    const object = `${kind}${hasRole ? 'binding' : ''}/${role}${namespace ? ` in ${namespace}` : ''}`
    const state = hasRole && hasBinding ? 'differs from the manifests, or its role does' : 'is missing'
    const command = hasRole && !hasBinding ? bind(installation, role, namespace, kind) : undefined
    found.push(
      error(
        'PermissionMissing',
        object,
        `${state}, so mintonce may not ${denied}`,
        restore(installation, command),
      ),
    )
  }
  return orOk(`serviceaccount/${serviceAccount(installation)}`, found)
}

/** The mint service's permissions in the namespaces that have accounts. */
export async function checkNamespaces(
  reader: ClusterReader,
  installation: Installation,
  namespaces: readonly string[],
  chartUpgrade: string | undefined,
) {
  const denied = (permissions: Grant['permissions'], namespace?: string) =>
    findDenied(reader, installation, permissions, namespace)
  const isForChosen = Boolean(await denied(ON_ACCOUNTS))
  const exists = (role: string) => reader.get(`${RBAC}/v1/clusterroles`, role)
  if (isForChosen && !(await exists(BINDING)))
    return [
      error(
        'PermissionMissing',
        'clusterrole/mintonce',
        `mintonce may not read or update Secrets, and there is no ClusterRole ${BINDING}`,
        restore(installation),
      ),
    ]
  const findsChosen = each('list', 'rolebindings', { group: RBAC, name: BINDING })
  if (isForChosen && (await denied(findsChosen)))
    return [
      error(
        'PermissionMissing',
        'clusterrole/mintonce',
        `mintonce may not list the RoleBindings ${BINDING}, so expiry finds no namespace`,
        restore(installation),
      ),
    ]
  // Without its role, the engines were left out on purpose.
  const checksEngines = Boolean((await denied(ON_ENGINES)) && (await exists(ENGINES)))

  async function check(namespace: string): Promise<CheckResult | undefined> {
    const object = `namespace/${namespace}`
    const [accounts, engines] = [BINDING, ENGINES].map((role) => bind(installation, role, namespace)) as [
      string,
      string,
    ]
    const lacks = isForChosen && (await denied(ON_ACCOUNTS, namespace))
    const isNamed = !isForChosen || (await reader.get(`${RBAC}/v1/rolebindings`, BINDING, namespace))
    const lacksEngines = checksEngines && (await denied(ON_ENGINES, namespace))
    if (lacks) {
      const create = lacksEngines ? `${accounts} && ${engines}` : accounts
      return error(
        'NamespaceNotServed',
        object,
        `it has accounts, but no binding lets mintonce ${lacks} there. If you installed for all namespaces, the ClusterRoleBinding ${BINDING} is missing: apply the installation again instead`,
        isNamed
          ? `kubectl -n ${namespace} delete rolebinding ${BINDING} && ${create}`
          : (chartUpgrade ?? create),
      )
    }
    if (!isNamed)
      return error(
        'BindingMisnamed',
        object,
        `its RoleBinding is not named ${BINDING}, so expiry does not find this namespace`,
        accounts,
      )
    if (!lacksEngines) return undefined
    const remedy = `${isForChosen ? engines : bind(installation, ENGINES)} # or delete that ClusterRole, to do without`
    return warning(
      'PermissionMissing',
      isForChosen ? object : `clusterrolebinding/${ENGINES}`,
      `mintonce may not ${lacksEngines}, so the condition Applied stays Unknown`,
      remedy,
    )
  }

  const found = new Map<string, CheckResult | undefined>()
  await forEachLimited(namespaces, 8, async (namespace) => void found.set(namespace, await check(namespace)))
  return orOk(
    isForChosen ? 'chosen namespaces' : 'all namespaces',
    namespaces.flatMap((namespace) => found.get(namespace) ?? []),
  )
}

/**
 * Checks that the mint service may list the AccountSets. Otherwise, none of their passwords counts as applied, so no
 * Login delivers one.
 */
export async function checkAccountSetPermissions(
  reader: ClusterReader,
  installation: Installation,
  namespaces: readonly string[],
  chartUpgrade: string | undefined,
): Promise<readonly CheckResult[]> {
  const permissions = each('list', ACCOUNT_SETS.plural, { group: ACCOUNT_SETS.group })
  const found: CheckResult[] = []
  for (const namespace of namespaces) {
    if (!(await findDenied(reader, installation, permissions, namespace))) continue
    const problem = 'mintonce may not list the AccountSets there, so their passwords never count as applied'
    const remedy =
      chartUpgrade ??
      `install the ClusterRole ${ENGINES} of this version, and bind it in that namespace or in all`
    found.push(error('PermissionMissing', `namespace/${namespace}`, problem, remedy, ['namespaces']))
  }
  return found
}

/**
 * Checks that the mint service may create Secrets in `namespaces`, which are those with teams. The Secret of a member
 * is created when they first mint.
 */
export async function checkTeamPermissions(
  reader: ClusterReader,
  installation: Installation,
  namespaces: readonly string[],
  chartUpgrade: string | undefined,
): Promise<readonly CheckResult[]> {
  const found: CheckResult[] = []
  for (const namespace of namespaces) {
    if (!(await findDenied(reader, installation, each('create', 'secrets'), namespace))) continue
    const problem =
      'it has teams, but mintonce may not create Secrets there, so members cannot mint for the first time'
    const remedy = (await reader.get(`${RBAC}/v1/clusterroles`, PEOPLE))
      ? (chartUpgrade ?? bind(installation, PEOPLE, namespace))
      : restore(installation, 'kubectl apply -f deploy/operator/people.yaml')
    found.push(error('PermissionMissing', `namespace/${namespace}`, problem, remedy, ['namespaces']))
  }
  return found
}

/**
 * Checks that the mint service may read HelmReleases, which the standard installation does not allow. It needs that for
 * the accounts that a definition declares. `namespaces` are those with releases or accounts.
 */
export async function checkReleasePermissions(
  reader: ClusterReader,
  installation: Installation,
  kinds: readonly string[],
  namespaces: readonly string[],
): Promise<readonly CheckResult[]> {
  const denied = (permissions: Grant['permissions'], namespace?: string) =>
    findDenied(reader, installation, permissions, namespace)
  if (!(await denied(ON_RELEASES))) return []
  const isForChosen = Boolean(await denied(ON_ACCOUNTS))
  for (const namespace of namespaces.length > 0 ? namespaces : ['']) {
    // `checkNamespaces` reports a namespace that has accounts, but was not chosen.
    if (isForChosen && (await denied(ON_ACCOUNTS, namespace))) continue
    const lacks = await denied(ON_RELEASES, namespace)
    if (!lacks) continue
    const where = namespace && ` in namespace ${namespace}`
    const problem = `ApplicationDefinitions declare accounts for ${shortList(kinds, 3)}, but mintonce may not ${lacks}${where}. Minting fails for those accounts, and for any other whose name starts with the release prefix of such a kind`
    const remedy =
      'switch to a platform installation (docs/platform/installing-on-a-platform.md, or knative instead of knative/standalone), or remove the accounts from the definitions'
    return [
      error('PermissionMissing', `serviceaccount/${serviceAccount(installation)}`, problem, remedy, [
        'rights',
      ]),
    ]
  }
  return []
}

export async function checkPolicies(
  reader: ClusterReader,
  installation: Installation,
): Promise<readonly CheckResult[]> {
  const { loginController, operator } = installation
  const policies = [
    ['mintonce-secrets', 'base/admission-policy', true],
    ['mintonce-ca-bundle', 'self-signed/admission-policy', setting(installation, 'MINTONCE_TLS_CA_SECRET')],
    ['mintonce-logins-secrets', 'logins/admission-policy', loginController],
    ['mintonce-logins-workloads', 'logins/admission-policy', loginController],
    ['mintonce-logins-rollouts', 'logins/admission-policy', loginController],
    ['mintonce-operator-secrets', 'operator/admission-policy', operator],
    ['mintonce-operator-authors', 'operator/admission-policy', operator],
    ['mintonce-people', 'operator/people', operator],
  ] as const
  const needed = policies.filter(([, , isNeeded]) => isNeeded)
  const found: CheckResult[] = []
  for (const [name, file] of needed) {
    const defect = await findPolicyDefect(reader, name)
    if (!defect) continue
    const risk = name.endsWith('-authors')
      ? "an AccountSet's author can have any Secret in its namespace sent to any host"
      : 'only RBAC limits what mintonce may write'
    const remedy = restore(installation, `kubectl apply -f deploy/${file}.yaml`)
    found.push(error('PolicyNotEnforced', defect.object, `${defect.problem}, so ${risk}`, remedy))
  }
  return orOk(needed.map(([name]) => name).join(', '), found)
}

/** Describes why an admission policy is not enforced. Undefined if it exists, and the binding of the same name denies. */
export async function findPolicyDefect(reader: ClusterReader, name: string) {
  const policy = await reader.get('admissionregistration.k8s.io/v1/validatingadmissionpolicies', name)
  const binding = await reader.get('admissionregistration.k8s.io/v1/validatingadmissionpolicybindings', name)
  if (policy && binding?.spec?.validationActions?.includes('Deny')) return undefined
  return {
    object: `validatingadmissionpolicy${policy ? 'binding' : ''}/${name}`,
    problem: policy && binding ? 'does not deny' : 'is missing',
  }
}
