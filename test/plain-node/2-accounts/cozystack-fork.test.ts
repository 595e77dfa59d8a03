/** examples/cozystack/postgres-fork with real Helm and CloudNativePG. SQL stands in for the init job of Cozystack 1.7. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { apply, get, kubectl, retry } from '../../support/node/cluster.ts'
import { helmOnFork } from '../../support/tools/postgres-fork.ts'
import { withCloudNativePg } from '../states.ts'

const NAMESPACE = 'postgres-fork'
const SHOP = { createRole: true, bypassRls: true }

const sql = async (text: string) =>
  (await kubectl(`-n ${NAMESPACE} exec orders-1 -c postgres -- psql -qAtc`, text)).trim()

const upgrade = (users: object) =>
  helmOnFork(`upgrade -n ${NAMESPACE} orders`, {
    users,
    databases: { orders: { roles: { admin: ['shop'] } } },
  })

/** Only CloudNativePG sets passwords here, so a password shows that it has reconciled the role. */
const isReconciled = (name: string) =>
  retry(async () =>
    expect(await sql(`SELECT rolpassword IS NOT NULL FROM pg_authid WHERE rolname = '${name}'`)).toBe('t'),
  )

/** LOGIN, CREATEROLE, BYPASSRLS, the comment and the memberships. */
const describeRole = (name: string) =>
  sql(`SELECT rolcanlogin, rolcreaterole, rolbypassrls, shobj_description(r.oid, 'pg_authid'),
    ARRAY(SELECT pg_get_userbyid(roleid) FROM pg_auth_members WHERE member = r.oid ORDER BY 1)
    FROM pg_roles r WHERE rolname = '${name}'`)

const accountSecret = (username: string) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  type: 'kubernetes.io/basic-auth',
  metadata: {
    name: `orders.${username}.account`,
    namespace: NAMESPACE,
    labels: { 'cnpg.io/reload': 'true' },
  },
  stringData: { username, password: crypto.randomUUID() },
})

beforeAll(async () => {
  await withCloudNativePg()
  const installed = await helmOnFork(
    `install -n ${NAMESPACE} --create-namespace --server-side=false orders`,
    {},
  )
  expect(installed).toMatchObject({ code: 0 })
  await apply(['shop', 'billing'].map(accountSecret))
  await kubectl(`-n ${NAMESPACE} wait --for=condition=Ready --timeout=5m cluster/orders`)
  await retry(async () => expect(await describeRole('cozystack:managed')).not.toBe(''))
})
afterAll(() => kubectl(`delete namespace ${NAMESPACE} --ignore-not-found --wait=false`))

test('an existing user keeps its attributes and its marker when CloudNativePG takes over', async () => {
  await sql(`CREATE USER shop CREATEROLE BYPASSRLS IN ROLE "cozystack:managed", pg_monitor;
    COMMENT ON ROLE shop IS 'user managed by helm'`)
  expect(await upgrade({ shop: SHOP })).toMatchObject({ code: 0 })

  await isReconciled('shop')
  // CloudNativePG revokes pg_monitor, which the chart does not list.
  await expect
    .poll(() => describeRole('shop'))
    .toBe('t|t|t|user managed by helm|{cozystack:managed,orders_admin}')
  await expect.poll(() => describeRole('orders_admin')).toBe('f|f|f|role managed by helm|{cozystack:managed}')
})

test('a planted role fails the upgrade before CloudNativePG sees it', async () => {
  await sql('SET ROLE shop; CREATE ROLE billing')
  expect(await upgrade({ shop: SHOP, billing: {} })).toMatchObject({ code: 1 })

  expect(await kubectl(`-n ${NAMESPACE} logs job/orders-roles`)).toContain(
    '"billing" was not created by the chart',
  )
  expect(JSON.stringify((await get(`-n ${NAMESPACE} cluster orders`)).spec.managed)).not.toContain('billing')
})

test('the upgrade succeeds once the planted role is dropped', async () => {
  await sql('DROP ROLE billing')
  expect(await upgrade({ shop: SHOP, billing: {} })).toMatchObject({ code: 0 })

  await isReconciled('billing')
  expect(await describeRole('billing')).toBe('t|f|f|user managed by helm|{cozystack:managed}')
})
