/** What Cozystack 1.6.2 gives a tenant, and how it defines its kinds, as far as mintonce meets them. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { binding, group, TENANT } from '../../../cli/sandbox/example.ts'
import { exampleDefinitions } from '../backends/manifests.ts'
import type { Anything } from '../kube.ts'
import { ROOT } from '../root.ts'

/** Each level has the rights of those before it. Its people are in the group `tenant-acme-LEVEL`. */
const LEVELS = ['view', 'use', 'admin', 'super-admin'] as const
type Level = (typeof LEVELS)[number]

const READ = ['get', 'list', 'watch']
const applications = (verbs: readonly string[]) => ({
  apiGroups: ['apps.cozystack.io'],
  resources: ['*'],
  verbs,
})

/** No level can read Secrets or HelmReleases, create Roles, or forward a port. */
const RIGHTS: Readonly<Record<Level, readonly object[]>> = {
  view: [applications(READ), { apiGroups: [''], resources: ['pods', 'services', 'events'], verbs: READ }],
  use: [{ apiGroups: ['core.cozystack.io'], resources: ['tenantsecrets'], verbs: READ }],
  admin: [applications(['create', 'update', 'patch', 'delete'])],
  'super-admin': [applications(['*'])],
}

const SERVICE_ACCOUNT = { kind: 'ServiceAccount', name: TENANT, namespace: TENANT }

/** The groups that have at least this level, and the tenant's ServiceAccount, which has every level. */
const subjectsFrom = (level: Level): readonly object[] => [
  SERVICE_ACCOUNT,
  ...LEVELS.slice(LEVELS.indexOf(level)).map((each) => group(`${TENANT}-${each}`)),
]

/** A ClusterRole with this label adds its rules to the role `cozy:tenant`, or to that of one level. */
const joins = (level?: Level) => ({
  [`rbac.cozystack.io/aggregate-to-tenant${level ? `-${level}` : ''}`]: 'true',
})

const clusterRole = (metadata: object, rest: object) => ({
  apiVersion: 'rbac.authorization.k8s.io/v1',
  kind: 'ClusterRole',
  metadata,
  ...rest,
})

/** A role that collects the rules of its level, and passes them on to the higher levels. */
function collecting(name: string, level?: Level) {
  const higher = level === undefined ? [] : LEVELS.slice(LEVELS.indexOf(level) + 1)
  const labels = Object.assign({}, ...higher.map(joins))
  const clusterRoleSelectors = [{ matchLabels: joins(level) }]
  return clusterRole({ name, labels }, { aggregationRule: { clusterRoleSelectors } })
}

/** The tenant's ServiceAccount, and the roles and bindings of its four groups. */
export const tenantAccess = (): readonly object[] => [
  { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: TENANT, namespace: TENANT } },
  collecting('cozy:tenant'),
  binding('cozy:tenant', 'cozy:tenant', [SERVICE_ACCOUNT]),
  ...LEVELS.flatMap((level) => {
    const name = `cozy:tenant:${level}`
    return [
      clusterRole({ name: `${name}:base`, labels: joins(level) }, { rules: RIGHTS[level] }),
      collecting(name, level),
      binding(name, name, subjectsFrom(level)),
    ]
  }),
]

/** Every release takes values from this Secret. The platform resets `valuesFrom` to just this whenever it writes one. */
export const PLATFORM_VALUES_FROM = [{ kind: 'Secret', name: 'cozystack-values' }] as const

export const platformValues = () => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: PLATFORM_VALUES_FROM[0].name, namespace: TENANT },
  stringData: { 'values.yaml': '_cluster: {cluster-domain: cluster.local}' },
})

const CA = { matchLabels: { 'internal.cozystack.io/tenant-ca': 'true' } }

/** The definitions as the platform releases them. They declare no accounts, and show tenants only the legacy Secrets. */
export const stockDefinitions = (): readonly object[] =>
  definitions('test/support/node/stock-charts/mariadb', (name) => [
    { resourceNames: [`${name}-{{ .name }}-${name === 'redis' ? 'auth' : 'credentials'}`] },
  ])

/** The definitions of a fork with the charts in `examples`. An annotation declares the accounts, so these still do not. */
export const forkedDefinitions = (): readonly object[] => definitions('examples/mariadb-chart', () => [CA])

function definitions(mariadbChart: string, shown: (name: string) => readonly object[]): readonly object[] {
  const mariadbSchema = readFileSync(join(ROOT, mariadbChart, 'values.schema.json'), 'utf8')
  return exampleDefinitions().map(({ spec: { application, release }, ...definition }: Anything) => {
    const { name } = definition.metadata
    const openAPISchema = name === 'mariadb' ? mariadbSchema : application.openAPISchema
    const secrets = { exclude: [], include: shown(name) }
    return { ...definition, spec: { application: { ...application, openAPISchema }, release, secrets } }
  })
}
