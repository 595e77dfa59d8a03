/** The manual's running example: the namespace `db`, with the accounts of the README's quick start and `orders.web`. */
import { ACCOUNT_SET_LABEL } from '../core/labels.ts'
import { DELIVERY_API } from '../core/web-ui.ts'
import { binding, exampleSecret, group, pipeline } from './example.ts'
import { teamSecret } from './team.ts'

export const DB = 'db'

const SET = 'orders'
const ADDRESS = 'postgresql://orders.db.svc:5432/app'

export const quickStartObjects = (): readonly object[] => [
  { apiVersion: 'v1', kind: 'Namespace', metadata: { name: DB } },
  bind('mintonce:view', [group('tenant-acme-admin'), group('tenant-acme-view'), pipeline]),
  bind('mintonce:mint', [group('tenant-acme-admin'), pipeline]),
  { ...exampleSecret, metadata: { ...exampleSecret.metadata, namespace: DB } },
  {
    apiVersion: DELIVERY_API,
    kind: 'AccountSet',
    metadata: { name: SET, namespace: DB },
    spec: { server: { engine: 'postgresql', database: 'app', adminSecret: 'orders-admin' } },
  },
  account('web-a'),
  account('web-b'),
  teamSecret({ namespace: DB, set: SET, name: 'analysts', address: ADDRESS, requiresReason: false }),
]

const bind = (role: string, subjects: readonly object[]) => ({
  ...binding(role, role, subjects),
  metadata: { name: role, namespace: DB },
})

const account = (username: string) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: {
    name: `${SET}.${username}.account`,
    namespace: DB,
    labels: { 'credentials.cozystack.io/account': 'true', [ACCOUNT_SET_LABEL]: SET },
    annotations: {
      'credentials.cozystack.io/format': 'scram-sha-256',
      'credentials.cozystack.io/address': ADDRESS,
    },
  },
  stringData: { username },
})
