/** Reports the components that can read every Secret in the cluster, or any in kube-system. */
import { BINDING } from '../../../src/credentials/chosen-namespaces.ts'
import type { ClusterReader } from '../../shared/cluster/reader.ts'
import {
  CLUSTER_BINDINGS,
  explainRemoval,
  listServed,
  type ObsoleteBinding,
  RESTRICTING_GUIDE,
} from '../bindings.ts'
import { type CheckResult, error, fine, skipped, warning } from '../finding.ts'
import { AFTER_NAMESPACE_UPGRADE, type Installation, NAMESPACE, upgrade } from '../installation.ts'
import { type Inventory, namespacesOf } from '../live.ts'

/** What is known about the namespaces that mintonce should be restricted to. */
export interface Restriction {
  /** The installation. Undefined for a worker, or if the user may not see it. */
  readonly installation: Installation | undefined
  /**
   * The accounts, Logins and AccountSets. Undefined unless the whole cluster was read, because a list of namespaces
   * from anything less would leave some out.
   */
  readonly inventory: Inventory | undefined
  readonly obsoleteBindings: readonly ObsoleteBinding[]
}

const SYSTEM = 'kube-system'

interface Component {
  readonly serviceAccount: string
  /** The shipped role that lets it read Secrets. */
  readonly role: string
}

export async function checkSecretAccess(
  reader: ClusterReader,
  restriction: Restriction,
): Promise<readonly CheckResult[]> {
  const components = await findComponents(reader, restriction.installation)
  if (components.length === 0) {
    const problem = 'has none of the shipped ServiceAccounts, so access to Secrets was not checked'
    return [
      skipped(
        'NotInstalled',
        `namespace/${NAMESPACE}`,
        problem,
        'install mintonce, or check its bindings manually',
      ),
    ]
  }
  const results: CheckResult[] = []
  const named = await listNamedSecrets(reader)
  for (const component of components)
    results.push(await checkComponent(reader, component, restriction, named))
  // One command usually restricts all components.
  const alike = Map.groupBy(results, ({ level, message, remedy }) => `${level} ${message} ${remedy}`)
  return [...alike.values()].flatMap((same) => {
    const names = same.map(({ object }) => object).join(', ')
    const [first] = same
    if (!first) return []
    return first.level === 'ok'
      ? fine(`${names}: no access to Secrets in the whole cluster or in kube-system`)
      : { ...first, object: names }
  })
}

async function findComponents(reader: ClusterReader, installation: Installation | undefined) {
  const all = [
    ['mintonce', BINDING, installation?.template],
    ['mintonce-logins', 'mintonce:logins:applications', installation?.loginController?.spec?.template],
    ['mintonce-operator', 'mintonce:operator', installation?.operator?.spec?.template],
  ] as const
  const components: Component[] = []
  for (const [shipped, role, template] of all) {
    const serviceAccount = template ? (template.spec?.serviceAccountName ?? 'default') : shipped
    if (template || (await reader.get('v1/serviceaccounts', shipped, NAMESPACE)))
      components.push({ serviceAccount, role })
  }
  return components
}

/** The Secrets that a role which may apply in kube-system names. An access review without a name ignores such a rule. */
async function listNamedSecrets(reader: ClusterReader): Promise<readonly string[]> {
  const roles = await Promise.all([
    reader.list('rbac.authorization.k8s.io/v1/roles', SYSTEM),
    reader.list('rbac.authorization.k8s.io/v1/clusterroles', undefined),
  ])
  const names = roles
    .flat()
    .flatMap(({ rules }) => rules ?? [])
    .filter(({ resources }) => resources?.includes('secrets') || resources?.includes('*'))
    .flatMap(({ resourceNames }) => resourceNames ?? [])
  return [...new Set(names)].toSorted()
}

async function checkComponent(
  reader: ClusterReader,
  { serviceAccount, role }: Component,
  restriction: Restriction,
  namedSecrets: readonly string[],
): Promise<CheckResult> {
  const object = `serviceaccount/${serviceAccount}`
  async function mayRead(namespace: string, name?: string): Promise<boolean> {
    const ask = (verb: string) =>
      reader.allows(NAMESPACE, serviceAccount, {
        verb,
        resource: 'secrets',
        namespace,
        ...(name && { name }),
      })
    return (await Promise.all(['get', 'list', 'watch'].map(ask))).includes(true)
  }
  if (!(await mayRead(''))) {
    const report = (secrets: string, bindings: string) =>
      error(
        'ReadsSystemSecrets',
        object,
        `can read ${secrets} in ${SYSTEM}, which may give control of the cluster`,
        `kubectl -n ${SYSTEM} get ${bindings} -o wide # and remove it from the one that allows this`,
      )
    if (await mayRead(SYSTEM)) return report('the Secrets', 'rolebindings')
    const readable: string[] = []
    for (const name of namedSecrets) if (await mayRead(SYSTEM, name)) readable.push(`secret/${name}`)
    return readable.length === 0
      ? fine(object)
      : report(readable.join(', '), 'rolebindings,clusterrolebindings')
  }

  const problem = 'can read every Secret in the cluster'
  const report = (remedy: string) => error('ReadsAllSecrets', object, problem, remedy, ['authorization'])
  if (restriction.obsoleteBindings.some((each) => each.role === role))
    return report(explainRemoval(restriction.obsoleteBindings))
  if (await isPlatform(reader))
    return warning(
      'ReadsAllSecrets',
      object,
      problem,
      'accept this only if the platform must serve every namespace',
    )
  if (await reader.get(CLUSTER_BINDINGS, role)) return report(explainRestriction(restriction))
  return report(
    `remove it from the ClusterRoleBinding that allows this, which is not one of mintonce's. To find that, run: kubectl get clusterrolebindings -o wide | grep -E '${NAMESPACE}/${serviceAccount}|system:serviceaccounts|system:authenticated'`,
  )
}

/**
 * Whether mintonce is installed for a platform, whose tenants' namespaces come and go. The platform variants have no
 * role that could be bound in each, and the variant for Cozystack adds its CredentialTemplates to that role. A
 * platform's CRDs alone prove nothing, because a standalone installation can share its cluster.
 */
async function isPlatform(reader: ClusterReader): Promise<boolean> {
  const role = await reader.get('rbac.authorization.k8s.io/v1/clusterroles', BINDING)
  if (!role) return true
  const isForTemplates = role.rules?.some(({ resources }) =>
    resources?.includes('credentialtemplates/finalizers'),
  )
  return isForTemplates === true && reader.serves('cozystack.io/v1alpha1/credentialtemplates')
}

function explainRestriction({ installation, inventory }: Restriction): string {
  const manually = `restrict mintonce to the namespaces of your accounts and Logins (${RESTRICTING_GUIDE})`
  if (!installation?.release || !inventory) return manually
  const { release, operator, loginController, copies } = installation
  const { accounts, accountSets, logins } = inventory
  const ofAccounts = [
    ...namespacesOf([...accounts, ...accountSets]),
    ...listServed(operator, copies.operator),
  ]
  const ofLogins = [...namespacesOf(logins), ...listServed(loginController, copies.loginController)]
  if (ofAccounts.length === 0 || (loginController && ofLogins.length === 0)) return manually

  const toList = (names: readonly string[]) => `{${[...new Set(names)].toSorted()}}`
  const values = [
    `rbac.namespaces=${toList(ofAccounts)}`,
    ...(loginController ? [`logins.namespaces=${toList(ofLogins)}`] : []),
  ]
  return `${upgrade(release, ...values)} ${AFTER_NAMESPACE_UPGRADE}`
}
