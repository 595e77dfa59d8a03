/** docs/databases/admin-user.md after a switch from the superuser: a person through a tunnel, and the CronJob with its shipped permissions. */
import { readFile } from 'node:fs/promises'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { apply, get, kubectl, retry } from '../../support/node/cluster.ts'
import { open } from '../../support/node/install.ts'
import { removeExamples } from '../../support/node/logins.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { command } from '../../support/processes/command.ts'
import { adminLogin } from '../../support/samples/admin-login.ts'
import { hostOf, query, uriOf } from '../session.ts'
import { withOperator } from '../states.ts'

const SERVICE_ACCOUNT = 'system:serviceaccount:db:mintonce-rotate-admin-orders'

let page: Followed
let host = ''

const readPassword = async () => atob((await get('-n db secret orders-db-admin')).data.password)
const logIn = (password: string, username = 'mintonce') => query(uriOf(host, { username, password }))

async function applyAccountSet(adminSecret: string, name: string): Promise<void> {
  const server = {
    engine: 'postgresql',
    host: 'orders',
    adminSecret,
    database: 'app',
    tls: { mode: 'require' },
  }
  await apply([
    {
      apiVersion: 'delivery.credentials.cozystack.io/v1alpha1',
      kind: 'AccountSet',
      metadata: { name, namespace: 'db' },
      spec: { server, accounts: name === 'orders' ? [{ name: 'jane' }] : [{ name: 'john' }] },
    },
  ])
}

/** Runs the rotation, and checks the old and the new password, the output, and the operator's next revocation. */
async function expectRotation(rotate: () => Promise<string>): Promise<void> {
  const janes = (await kubectl('mint -n db orders.jane -o password --wait')).trim()
  const before = await readPassword()
  const output = await rotate()
  const after = await readPassword()
  expect(output).toContain('Moved the new password to the key password')
  expect([before, after].filter((password) => output.includes(password))).toEqual([])
  expect(await logIn(after)).toBe('mintonce')
  expect(await logIn(before)).toContain('authentication failed')

  expect(await logIn(janes, 'jane')).toBe('jane')
  await kubectl('revoke -n db orders.jane --wait')
  expect(await logIn(janes, 'jane')).toMatch(/authentication failed|not permitted/)
}

beforeAll(async () => {
  await withOperator()
  await kubectl('delete --ignore-not-found namespace db')
  await apply(await readFile('test/plain-node/superuser-server.yaml', 'utf8'))
  await apply(adminLogin())
  await kubectl('-n db rollout status --timeout=5m statefulset/orders')
  host = await hostOf('-n db pods -l app=orders')
  await kubectl('-n db exec orders-0 -- psql -U postgres -c', 'CREATE DATABASE app')
  page = await open('docs/databases/admin-user.md')
  await page.run('#switch-create')
})
afterAll(async () => {
  await page?.remove()
  await removeExamples()
})

test('rejects an admin Secret that a Login delivers', async () => {
  await applyAccountSet('orders-admin', 'quick')
  const { code, stderr } = await command('mintonce', [
    'rotate-admin',
    'quick',
    '-n',
    'db',
    '--allow-superuser',
  ])
  expect([code, stderr]).toEqual([1, expect.stringContaining('is managed by the Login "orders-admin"')])
})

test('a person rotates the password through a tunnel', async () => {
  await applyAccountSet('orders-db-admin', 'orders')
  await retry(() => kubectl('-n db wait --for=condition=Ready --timeout=2m accountset/orders'))
  await expectRotation(() => page.run('#admin-password-rotate'))
})

test('the CronJob rotates the password, and can write no other Secret', async () => {
  await page.run('#admin-password-cronjob')
  await expectRotation(() => page.run('#admin-password-job'))

  const can = async (...request: readonly string[]) =>
    (
      await command('kubectl', ['auth', 'can-i', '-n', 'db', `--as=${SERVICE_ACCOUNT}`, ...request])
    ).stdout.trim()
  expect(await can('update', 'secret/orders-db-admin')).toBe('yes')
  for (const verb of ['get', 'update']) expect(await can(verb, 'secret/orders-admin')).toBe('no')
  for (const verb of ['list', 'create']) expect(await can(verb, 'secrets')).toBe('no')
})

test('the Secret records the rotation, and the operator exports its age', async () => {
  expect(await page.run('#admin-password-time')).toMatch(/^\d{4}-\d\d-\d\dT[\d:]+Z$/)
  const scrape =
    "fetch('http://127.0.0.1:9090/metrics').then((response) => response.text()).then(console.log)"
  await retry(async () =>
    expect(await kubectl('-n mintonce exec deployment/mintonce-operator -- node -e', scrape)).toContain(
      'mintonce_accountset_admin_password_age_seconds{namespace="db",accountset="orders",source="rotation"}',
    ),
  )
  expect(page.left('admin')).toEqual([])
})

test('doctor reports an unfinished rotation', async () => {
  const annotation = 'delivery.credentials.cozystack.io/admin-rotation-started-at=2030-01-01T00:00:00Z'
  await kubectl('-n db annotate secret orders-db-admin', annotation)
  const { stdout } = await command('mintonce', ['doctor', '-n', 'db'])
  expect(stdout).toContain('that started at 2030-01-01T00:00:00Z has not finished')
})
