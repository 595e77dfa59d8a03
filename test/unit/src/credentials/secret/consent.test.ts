import { expect, test } from 'vitest'
import { ACCOUNT_SET_LABEL } from '../../../../../src/core/labels.ts'
import { checkConsent, DELIVER_TO } from '../../../../../src/credentials/secret/consent.ts'
import { callOver } from '../../../../support/in-memory/app-over.ts'
import { withFaults } from '../../../../support/in-memory/faults.ts'
import { syncCluster, TENANT } from '../../../../support/in-memory/sync-cluster.ts'
import type { Anything } from '../../../../support/kube.ts'

const WEB = 'credentials/postgres-orders.web'
const SECRET = `/api/v1/namespaces/${TENANT}/secrets/postgres-orders.web.account`

test.each([
  ['mint', ''],
  ['mint', 'shop/orders'],
  ['revoke', 'shop/orders'],
])('a %s stores nothing if the annotation %j changes after its read', async (verb, deliverTo) => {
  const cluster = await syncCluster()
  const annotate = (value: string) =>
    cluster.admin.change(SECRET, ({ metadata }) => {
      metadata.annotations[DELIVER_TO] = value
    })
  await cluster.order('orders', ['web'])
  await callOver(cluster, 'POST', `${WEB}/mint`)
  await annotate(deliverTo)

  let changed: unknown
  const way = withFaults(async (request) => {
    if (request.method === 'PUT') changed = await annotate('shop/other')
    return cluster.way.fetch(request)
  })
  const { body } = await callOver({ ...cluster, way }, 'POST', `${WEB}/${verb}`, TENANT, { deliverTo })
  expect(body).toMatchObject({ code: 409, details: { causes: [{ reason: 'CredentialChanged' }] } })
  expect(await cluster.admin.get(SECRET)).toEqual(changed)
})

test.each([
  [undefined, 'remove this account\'s entry from AccountSet "orders"'],
  ['shop/other', 'set deliverTo of its entry in AccountSet "orders"'],
])(
  "for an AccountSet's account, a rejected mint request for %s gets advice that the operator does not undo",
  (deliverTo, advice) => {
    const metadata = {
      labels: { [ACCOUNT_SET_LABEL]: 'orders' },
      annotations: { [DELIVER_TO]: 'shop/orders' },
    }
    const existing = { is: 'ours', secret: { metadata } } as Anything
    expect(checkConsent(existing, 'orders.web-a', { operation: 'Mint', deliverTo })).toMatchObject({
      failure: { message: expect.stringContaining(advice) },
    })
  },
)
