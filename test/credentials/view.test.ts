import { expect, test } from 'vitest'
import { encodeData } from '../../src/core/text.ts'
import { viewOf } from '../../src/credentials/view.ts'
import type { StoredSecret } from '../../src/k8s/objects.ts'
import { accountAnnotations, accountSecret, applicationLabels } from '../helpers/orders.ts'

test('ACC-12: the user is the one in the Secret, however its name is spelt', () => {
  const secret = accountSecret({
    data: { username: encodeData('App_User') },
    metadata: { name: 'postgres-orders.app-user.account' },
  })
  expect(viewOf(secret)).toMatchObject({
    metadata: { name: 'postgres-orders.app-user' },
    spec: { user: 'App_User' },
  })
})

test('the release is never derived from a prefix: an application may be called as its release ends', () => {
  const labels = {
    'credentials.cozystack.io/account': 'true',
    ...applicationLabels,
    'apps.cozystack.io/application.name': 'root',
  }
  expect(viewOf(accountSecret({ metadata: { name: 'tenant-root.web.account', labels } }))).toBeDefined()
})

const shown = accountSecret()
const without = (key: string, from: Readonly<Record<string, string>> | undefined) =>
  Object.fromEntries(Object.entries(from ?? {}).filter(([name]) => name !== key))

test.each<[what: string, secret: StoredSecret]>([
  ['without our label', accountSecret({ metadata: { labels: applicationLabels } })],
  [
    'with our label but another value',
    accountSecret({
      metadata: { labels: { ...shown.metadata.labels, 'credentials.cozystack.io/account': 'yes' } },
    }),
  ],
  ['without an origin', accountSecret({ metadata: { annotations: {} } })],
  [
    'of an empty origin',
    accountSecret({
      metadata: { annotations: accountAnnotations({ 'credentials.cozystack.io/origin': '' }) },
    }),
  ],
  [
    'without annotations',
    accountSecret({ metadata: { annotations: undefined as unknown as Record<string, string> } }),
  ],
  ['whose name has another ending', accountSecret({ metadata: { name: 'postgres-orders.web' } })],
  ['whose name has one part', accountSecret({ metadata: { name: 'web.account' } })],
  ['whose name is of another user', accountSecret({ metadata: { name: 'postgres-orders.report.account' } })],
  [
    'whose name is of another application',
    accountSecret({ metadata: { name: 'postgres-shop.web.account' } }),
  ],
  ['without a username', accountSecret({ data: {} })],
  [
    'whose username is no UTF-8',
    accountSecret({ data: { username: Buffer.from([0xff]).toString('base64') } }),
  ],
  ...Object.keys(applicationLabels).map((label): [string, StoredSecret] => [
    `without ${label}`,
    accountSecret({ metadata: { labels: without(label, shown.metadata.labels) } }),
  ]),
])('a Secret %s is shown to nobody', (_, secret) => {
  expect(viewOf(shown)).toBeDefined()
  expect(viewOf(secret)).toBeUndefined()
})
