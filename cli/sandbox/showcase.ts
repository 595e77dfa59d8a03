/**
 * The namespace that the web UI opens in the sandbox: accounts in every state and a team, with their Logins and
 * AccountSets.
 */

import { toTimestamp } from '../../src/core/text.ts'
import { DELIVERY_API } from '../../src/core/web-ui.ts'
import { accountSecret } from './account.ts'
import { binding, exampleBindingsIn, group } from './example.ts'
import { teamSecret } from './team.ts'

export const SHOP = 'shop'

const PREFIX = 'credentials.cozystack.io'

/** The people and programs in the accounts' histories. */
export const AUTHORS = {
  jane: 'jane@example.org',
  ana: 'ana@example.org',
  li: 'li@example.org',
  omar: 'omar@example.org',
  pipeline: 'system:serviceaccount:ci:deploy',
  loginController: 'system:serviceaccount:mintonce:mintonce-logins',
} as const

/** An example user whose Role names one account. */
export const analyst = { token: 'analyst', username: AUTHORS.ana, groups: ['system:authenticated'] }

const TEAM = 'orders.analysts'

/** An example user whose group may mint for the team. She has no account until she first mints a password. */
export const member = {
  token: 'member',
  username: 'mia@example.org',
  groups: ['analysts', 'system:authenticated'],
}

const MINUTE_MS = 60_000
const DAY_MS = 1440 * MINUTE_MS

interface PastWrite {
  readonly name: string
  readonly verb: 'mint' | 'revoke'
  readonly by: keyof typeof AUTHORS
  readonly agoMs: number
  readonly spec?: {
    readonly expirationSeconds?: number
    readonly deliverTo?: string
    readonly reason?: string
  }
}

const toOrders = { deliverTo: 'shop/orders' }

/** The history of each account, oldest first. */
export const PAST_WRITES: readonly PastWrite[] = [
  { name: 'orders.web-b', verb: 'mint', by: 'loginController', agoMs: 61 * DAY_MS, spec: toOrders },
  { name: 'orders.web-a', verb: 'mint', by: 'loginController', agoMs: 30 * DAY_MS, spec: toOrders },
  { name: 'orders.web-b', verb: 'revoke', by: 'loginController', agoMs: 30 * DAY_MS },
  { name: 'orders.web-b', verb: 'mint', by: 'loginController', agoMs: 4 * MINUTE_MS, spec: toOrders },
  { name: 'orders.jane', verb: 'mint', by: 'jane', agoMs: 2 * DAY_MS },
  { name: 'orders.jane', verb: 'revoke', by: 'jane', agoMs: 2 * DAY_MS - 20 * MINUTE_MS },
  { name: 'orders.ana', verb: 'mint', by: 'ana', agoMs: 130 * MINUTE_MS },
  { name: 'orders.reports', verb: 'mint', by: 'pipeline', agoMs: 214 * DAY_MS },
  {
    name: 'orders.contractor',
    verb: 'mint',
    by: 'jane',
    agoMs: 9 * DAY_MS,
    spec: { expirationSeconds: 604_800 },
  },
  { name: 'billing.export', verb: 'mint', by: 'pipeline', agoMs: 12 * MINUTE_MS },
  {
    name: 'cache.default',
    verb: 'mint',
    by: 'loginController',
    agoMs: 5 * DAY_MS,
    spec: { deliverTo: 'shop/cache' },
  },
  { name: 'events.etl', verb: 'mint', by: 'jane', agoMs: 40 * DAY_MS },
  { name: TEAM, verb: 'mint', by: 'omar', agoMs: 3 * DAY_MS, spec: { reason: 'Quarterly report' } },
  {
    name: TEAM,
    verb: 'revoke',
    by: 'omar',
    agoMs: 3 * DAY_MS - 90 * MINUTE_MS,
    spec: { reason: 'The report is done' },
  },
  {
    name: TEAM,
    verb: 'mint',
    by: 'li',
    agoMs: 25 * MINUTE_MS,
    spec: { reason: 'INC-2041: orders are missing' },
  },
]

/** Later changes to the Secrets by other tools, as merge patches. */
export const OUTSIDE_EDITS: Readonly<Record<string, object>> = {
  'events.etl.account': { stringData: { password: 'f'.repeat(64) } },
  // The expiry scan finds passwords by this label. Without it, the password stays overdue for the web UI to show.
  'orders.contractor.account': { metadata: { labels: { [`${PREFIX}/expires`]: null } } },
}

/** The errors that the simulated operator reports, by AccountSet. Any other AccountSet is healthy. */
export const OUTAGES: ReadonlyMap<string, string> = new Map([
  ['billing', 'cannot connect to billing.example.org:3306: the connection was refused'],
])

/** The unmanaged database users that the simulated operator reports, by AccountSet. */
export const OTHER_USERS: ReadonlyMap<string, readonly string[]> = new Map([
  ['orders', ['backup', 'metabase', 'postgres']],
])

const SERVERS = {
  orders: { format: 'scram-sha-256', address: 'postgresql://orders.example.org:5432/app' },
  billing: { format: 'caching_sha2_password', address: 'mysql://billing.example.org:3306/billing' },
  cache: { format: 'plaintext', address: 'redis://cache.example.org:6379' },
  events: { format: 'sha256' },
}

/** The `spec.server` of each AccountSet. */
const ACCOUNT_SETS = {
  orders: { engine: 'postgresql', database: 'app', additionalDatabases: ['app_queue'], owners: ['app'] },
  billing: { engine: 'mysql', database: 'billing' },
}

export const showcaseObjects = (now: number): readonly object[] => [
  { apiVersion: 'v1', kind: 'Namespace', metadata: { name: SHOP } },
  ...exampleBindingsIn(SHOP),
  ...permissions(),
  account('orders', 'web-a', { 'deliver-to': 'shop/orders' }),
  account('orders', 'web-b', { 'deliver-to': 'shop/orders' }),
  account('orders', 'jane', { 'max-ttl': '1h' }),
  account('orders', 'ana', { 'max-ttl': '8h' }),
  account('orders', 'reports'),
  account('orders', 'contractor'),
  account('orders', 'support'),
  teamSecret({ namespace: SHOP, set: 'orders', name: 'analysts', address: SERVERS.orders.address }),
  account('billing', 'export'),
  account('cache', 'default', { 'deliver-to': 'shop/cache' }),
  account('events', 'etl'),
  ...Object.entries(ACCOUNT_SETS).map(([name, server]) => ({
    apiVersion: DELIVERY_API,
    kind: 'AccountSet',
    metadata: { name, namespace: SHOP },
    spec: { server: { ...server, adminSecret: `${name}-admin` } },
  })),
  ...logins(now),
]

function account(
  server: keyof typeof SERVERS,
  username: string,
  more: Readonly<Record<string, string>> = {},
) {
  const annotations = { ...SERVERS[server], ...more }
  return accountSecret({ namespace: SHOP, server, username, isManaged: server in ACCOUNT_SETS, annotations })
}

/** Returns the example Logins. Their status stays as it is, because no Login controller runs for this example. */
function logins(now: number): readonly object[] {
  const credential = (name: string) => ({ namespace: SHOP, name })
  const login = (name: string, spec: object, ready: object, status: object) => ({
    apiVersion: DELIVERY_API,
    kind: 'Login',
    metadata: { name, namespace: SHOP },
    spec,
    status: { observedGeneration: 1, conditions: [{ type: 'Ready', ...ready }], ...status },
  })
  return [
    login(
      'orders',
      { credentials: { names: ['orders.web-a', 'orders.web-b'] }, rotation: { schedule: '@monthly' } },
      { status: 'False', reason: 'WaitingForPods', message: 'one pod still has the old password' },
      {
        active: credential('orders.web-b'),
        retiring: [credential('orders.web-a')],
        waitingFor: 'deployment/orders',
        lastRotationTime: toTimestamp(now - 4 * MINUTE_MS),
        nextRotationTime: toTimestamp(now + 30 * DAY_MS),
      },
    ),
    login(
      'cache',
      { credentials: { names: ['cache.default'] } },
      { status: 'True', reason: 'Delivered', message: 'the Secret has the password of shop/cache.default' },
      { active: credential('cache.default'), lastRotationTime: toTimestamp(now - 5 * DAY_MS) },
    ),
  ]
}

function permissions(): readonly object[] {
  const role = (name: string, rules: readonly object[]) => ({
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'Role',
    metadata: { name, namespace: SHOP },
    rules,
  })
  const bind = (name: string, kind: string, subjects: readonly object[]) => ({
    ...binding(name, name, subjects, kind),
    metadata: { name, namespace: SHOP },
  })
  const user = (name: string) => ({ apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name })
  const viewers = [group('tenant-acme-admin'), group('tenant-acme-view')]
  function roleForOneName(name: string) {
    const named = { apiGroups: ['core.cozystack.io', PREFIX], resourceNames: [name] }
    return role(name, [
      { ...named, resources: ['credentials'], verbs: ['get'] },
      { ...named, resources: ['credentials/mint', 'credentials/revoke'], verbs: ['create'] },
    ])
  }
  return [
    bind('mintonce:mint', 'ClusterRole', [AUTHORS.jane, AUTHORS.pipeline, AUTHORS.loginController].map(user)),
    role('delivery', [
      { apiGroups: [`delivery.${PREFIX}`], resources: ['logins', 'accountsets'], verbs: ['get', 'list'] },
    ]),
    bind('delivery', 'Role', viewers),
    roleForOneName('orders.ana'),
    bind('orders.ana', 'Role', [user(AUTHORS.ana)]),
    roleForOneName(TEAM),
    // The authors of past writes have no groups.
    bind(TEAM, 'Role', [group('analysts'), user(AUTHORS.li), user(AUTHORS.omar)]),
  ]
}
