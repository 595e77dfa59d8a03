/** The manual's running example: the namespace `db`, with the accounts of the quick start and `orders.web`. */
import { DELIVERY_API } from '../../src/core/web-ui.ts'
import { accountSecret } from './account.ts'
import { exampleBindingsIn, exampleSecret } from './example.ts'
import { teamSecret } from './team.ts'

export const DB = 'db'

const SET = 'orders'
const ADDRESS = 'postgresql://orders.db.svc:5432/app'

export const quickStartObjects = (): readonly object[] => [
  { apiVersion: 'v1', kind: 'Namespace', metadata: { name: DB } },
  ...exampleBindingsIn(DB),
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

const account = (username: string) =>
  accountSecret({
    namespace: DB,
    server: SET,
    username,
    isManaged: true,
    annotations: { format: 'scram-sha-256', address: ADDRESS },
  })
