/** The AccountSet and the Login of the README, for a sandbox in which the controllers manage a real server. */
import { DELIVERY_API } from '../../src/core/web-ui.ts'
import { binding, group } from './example.ts'
import { DB } from './quick-start.ts'
import { AUTHORS, SHOP } from './showcase.ts'

export const DATABASE = 'app'
export const TEAM = { namespace: DB, name: 'orders.analysts' } as const
export const LOGIN = { namespace: SHOP, name: 'orders' } as const

export const loginController = { username: AUTHORS.loginController, groups: ['system:authenticated'] }

const RBAC = 'rbac.authorization.k8s.io'
const ADMIN_SECRET = 'orders-admin'

interface Server {
  readonly host: string
  readonly port: number
  readonly admin: { readonly username: string; readonly password: string }
}

export const databaseExample = ({ host, port, admin }: Server): readonly object[] => [
  ...[DB, SHOP].map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
  ...permissions(),
  { apiVersion: 'v1', kind: 'Secret', metadata: { name: ADMIN_SECRET, namespace: DB }, stringData: admin },
  {
    apiVersion: DELIVERY_API,
    kind: 'AccountSet',
    metadata: { name: 'orders', namespace: DB },
    spec: {
      server: {
        engine: 'postgresql',
        host,
        port,
        adminSecret: ADMIN_SECRET,
        database: DATABASE,
        createDatabase: true,
        tls: { mode: 'disable' },
        clientTLS: { mode: 'disable' },
      },
      accounts: [{ name: 'web', access: 'owner', deliverTo: `${LOGIN.namespace}/${LOGIN.name}` }],
      teams: [{ name: 'analysts', access: 'read', maxTTL: '8h' }],
    },
  },
  {
    apiVersion: DELIVERY_API,
    kind: 'Login',
    metadata: LOGIN,
    spec: {
      credentials: { namespace: DB, names: ['orders.web-a', 'orders.web-b'] },
      // The sandbox runs no pods. The application rereads its Secret instead of restarting.
      restart: false,
      overlapSeconds: 1,
    },
  },
]

function permissions(): readonly object[] {
  const controller = { apiGroup: RBAC, kind: 'User', name: loginController.username }
  const viewers = [group('tenant-acme-admin'), group('tenant-acme-view')]
  const team = { apiGroups: ['core.cozystack.io', 'credentials.cozystack.io'], resourceNames: [TEAM.name] }
  return [
    bind(DB, 'mintonce:view', [...viewers, controller]),
    bind(DB, 'mintonce:mint', [group('tenant-acme-admin'), controller]),
    bind(SHOP, 'mintonce:view', viewers),
    clusterRole(TEAM.name, [
      { ...team, resources: ['credentials'], verbs: ['get'] },
      { ...team, resources: ['credentials/mint', 'credentials/revoke'], verbs: ['create'] },
    ]),
    bind(DB, TEAM.name, [group('analysts')]),
    clusterRole('delivery', [
      {
        apiGroups: ['delivery.credentials.cozystack.io'],
        resources: ['logins', 'accountsets'],
        verbs: ['get', 'list'],
      },
    ]),
    bind(DB, 'delivery', viewers),
    bind(SHOP, 'delivery', viewers),
  ]
}

const clusterRole = (name: string, rules: readonly object[]) => ({
  apiVersion: `${RBAC}/v1`,
  kind: 'ClusterRole',
  metadata: { name },
  rules,
})

const bind = (namespace: string, role: string, subjects: readonly object[]) => ({
  ...binding(role, role, subjects),
  metadata: { name: role, namespace },
})
