/** `check` skips the kinds that it does not know. A typo must not make one of ours look like such a kind. */
import { expect, test } from 'vitest'
import type { Anything } from '../../../support/kube.ts'
import { readObjects } from '../../../support/pages/page.ts'
import { checkObjects } from '../../../support/processes/check.ts'

const OURS = 'delivery.credentials.cozystack.io/v1alpha1'
const [accountSet] = await readObjects('examples/getting-started/orders.yaml')
const login = (await readObjects('examples/getting-started/shop.yaml')).find(
  ({ kind }: Anything) => kind === 'Login',
)
const bare = (apiVersion: string, kind?: string) => ({ apiVersion, kind, metadata: { name: 'other' } })

test.each<[string, object]>([
  ['kind: must be AccountSet', { ...accountSet, kind: 'AcountSet' }],
  ['kind: must be AccountSet', { ...accountSet, kind: 'ACCOUNTSET' }],
  ['kind: must be AccountSet', { ...accountSet, kind: 'AcountSet', apiVersion: 'example.org/v1' }],
  ['kind: must be AccountSet', bare('delivery.credentials.cozystack.io/v1', 'AcountSet')],
  ['kind: must be AccountSet', bare('credentials.cozystack.io/v1alpha1', 'AcountSet')],
  ['kind: must be Login', { ...login, kind: 'Logn' }],
  ['kind: must be AccountSet or Login', bare(OURS, 'Team')],
  ['kind: must be AccountSet or Login', bare(OURS)],
  ['kind: must be Secret', bare('v1', 'Secert')],
  ['kind: must be ApplicationDefinition', bare('cozystack.io/v1alpha1', 'ApplicationDefintion')],
  [`apiVersion: must be ${OURS}`, bare('delivery.credential.cozystack.io/v1alpha1', 'AccountSet')],
  [`apiVersion: must be ${OURS}`, bare('Delivery.Credentials.Cozystack.io/v1alpha1', 'Login')],
  [`apiVersion: must be ${OURS}`, bare('delivery.credentials.cozystack.io/v1', 'Login')],
  [`apiVersion: must be ${OURS}`, bare('apps.cozystack.io/v1alpha1', 'AccountSet')],
  [`apiVersion: must be ${OURS}`, bare('v1', 'Login')],
  [`apiVersion: must be ${OURS}`, { ...accountSet, apiVersion: 'apps/v1' }],
  [`apiVersion: must be ${OURS}`, { ...login, apiVersion: 'mintonce.io/v1alpha1' }],
])('reports "%s" alone, next to a valid object and in a List (%#)', async (problem, object) => {
  const list = { kind: 'List', items: [accountSet, object] }
  for (const objects of [[object], [accountSet, object], [list], [{ kind: 'List', items: [list] }]]) {
    const { code, stderr } = await checkObjects(objects)
    expect([code, stderr.slice(stderr.indexOf('": ') + 3)]).toEqual([1, problem])
    expect(stderr).not.toContain('undefined')
  }
})

test.each([
  bare('mssql.example.org/v1', 'Login'),
  bare('billing.example.org/v1', 'AccountSet'),
  bare('cozystack.io/v1alpha1', 'Plugin'),
  bare('credentials.cozystack.io/v1alpha1', 'Credential'),
  bare('credentials.cozystack.io/v1alpha1', 'CredentialRequest'),
  bare('core.cozystack.io/v1alpha1', 'TenantSecret'),
  bare('v1', 'Service'),
])('skips $kind of $apiVersion', async (object) => {
  expect(await checkObjects([accountSet, object])).toMatchObject({ code: 0, stderr: '' })
})
