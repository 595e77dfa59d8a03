/** The required steps of docs/installation/production-checklist.md, in order, on what the README's quick start leaves. */
import { cp, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { createAuthority } from '../../support/certificates.ts'
import { newPassword } from '../../support/databases/server.ts'
import type { Anything } from '../../support/kube.ts'
import { get, kubectl, patch, retry } from '../../support/node/cluster.ts'
import { open } from '../../support/node/install.ts'
import { codeOf } from '../../support/pages/code.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { command } from '../../support/processes/command.ts'
import { ownBuild } from '../../support/tools/own-build.ts'
import { hostOf, query, uriOf } from '../session.ts'
import { withoutOperator, withPlugins } from '../states.ts'

const ACCOUNT_SET = '-n db accountset/orders'

let page: Followed

const asSuperuser = async (sql: string) =>
  (await kubectl('-n db exec orders-0 -- psql -U postgres -qAtc', sql)).trim()

/** What the reader pastes into the superuser's session. */
const withPastedSql = (block: string) =>
  block === codeOf('#switch-session')
    ? `${block.trim()} <<'SQL' 2>&1\n${codeOf('#login-postgresql-upgrade', '#switch-database')}SQL\n`
    : block

async function readDelivered() {
  const { data } = await get('-n shop secret orders')
  return { username: atob(data.username), password: atob(data.password) }
}

/** Opens a new connection from each pod of the application, with the pod's own URI. */
async function queryFromPods(sql: string): Promise<readonly string[]> {
  const { items } = await get('-n shop pods -l app=orders')
  const running = items.filter(({ metadata }: Anything) => metadata.deletionTimestamp === undefined)
  const script = `psql "$DATABASE_URL" -qAtc "${sql}"`
  return Promise.all(
    running.map(async ({ metadata }: Anything) =>
      (await kubectl(`-n shop exec ${metadata.name} -- sh -c`, script)).trim(),
    ),
  )
}

const expectApplicationAs = async (user: string) =>
  expect(await queryFromPods('select session_user, user')).toEqual(Array(2).fill(`${user}|app_owner`))

beforeAll(async () => {
  withPlugins()
  await withoutOperator()
  page = await open('docs/installation/production-checklist.md', withPastedSql)
  // What `npm ci` builds.
  await cp(await ownBuild(), join(page.folder, 'dist'), { recursive: true })
  await page.run('#readme-install', '#readme-start', '#readme-rotate', '#readme-psql')
})
afterAll(async () => {
  await withoutOperator()
  // Later files keep the mint service, and use it in other namespaces.
  await kubectl('apply -k deploy/standalone')
  await page?.remove()
})

test('1. doctor finds no error in the quick start', async () => {
  expect(await page.run('#checklist-doctor')).toContain('error: 0,')
})

test('2. no component can read Secrets outside its namespaces', async () => {
  const closed = [
    ['mintonce', 'shop'],
    ['mintonce-logins', 'db'],
    ['mintonce-operator', 'shop'],
    ['mintonce-operator', 'kube-system'],
  ]
  const mayRead = () =>
    Promise.all(
      closed.map(async ([account, namespace]) => {
        const line = `auth can-i get secrets -n ${namespace} --as=system:serviceaccount:mintonce:${account}`
        return (await command('kubectl', line.split(' '))).stdout.trim()
      }),
    )
  expect(await mayRead()).toEqual(closed.map(() => 'yes'))
  await page.run('#chosen-bindings', '#chosen-overlay', '#chosen-rollout')
  expect(await mayRead()).toEqual(closed.map(() => 'no'))
  await expectApplicationAs('web-b')
})

test('3. the operator logs in as a user that is not a superuser', async () => {
  await page.run('#switch-create')
  expect(await page.run('#switch-session')).not.toContain('ERROR')
  await page.run('#switch-account-set')
  // The effect of \password, which needs a terminal.
  await asSuperuser(`ALTER ROLE postgres PASSWORD '${newPassword()}'`)

  const sessions = `SELECT DISTINCT usename, usesuper FROM pg_stat_activity JOIN pg_user USING (usename)
    WHERE client_addr IS NOT NULL AND datname = 'postgres'`
  await retry(async () => expect(await asSuperuser(sessions)).toBe('mintonce|f'))
  await expectApplicationAs('web-b')
})

test('4. the operator and the application use TLS, and the server rejects plaintext', async () => {
  await page.run(
    '#tls-certificate',
    '#tls-server',
    '#tls-mount',
    '#tls-verify',
    '#tls-restart',
    '#tls-enforce',
  )

  const application = 'set role none; select ssl from pg_stat_ssl where pid = pg_backend_pid()'
  expect(await queryFromPods(application)).toEqual(['t', 't'])
  const operator = `SELECT DISTINCT ssl FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE usename = 'mintonce'`
  expect(await asSuperuser(operator)).toBe('t')
  const uri = uriOf(await hostOf('-n db pods -l app=orders'), await readDelivered())
  expect(await query(`${uri}?sslmode=disable`)).toContain('pg_hba.conf rejects connection')
})

test('4. repeating the first block keeps the CA', async () => {
  const readKey = () => readFile(join(page.folder, 'tls/ca.key'), 'utf8')
  const key = await readKey()
  await expect(page.run('#tls-certificate')).rejects.toThrow('already exists')
  expect((await readKey()) === key).toBe(true)
})

test('4. the application and the operator reject a certificate from another CA', async () => {
  const { certFile } = await createAuthority(page.folder, 'other')
  const other = await readFile(certFile, 'utf8')
  const script = 'echo "$0" > /tmp/other.crt; psql "$DATABASE_URL&sslrootcert=/tmp/other.crt" -c select'
  await expect(kubectl('-n shop exec deployment/orders -- sh -c', script, other)).rejects.toThrow(
    'certificate verify failed',
  )

  const useCa = (ca: string) => patch('-n db secret orders-ca', { data: { 'ca.crt': btoa(ca) } })
  const reason = '--for=jsonpath={.status.conditions[0].reason}=CertificateRefused'
  await useCa(other)
  await kubectl(`wait ${reason} --timeout=3m ${ACCOUNT_SET}`)
  await expectApplicationAs('web-b')
  await useCa(await readFile(join(page.folder, 'tls/ca.crt'), 'utf8'))
  await kubectl(`wait --for=condition=Ready --timeout=3m ${ACCOUNT_SET}`)
})

test('5. the AccountSet has no warnings, and an edit of its address is denied', async () => {
  expect(await page.run('#checklist-protect')).not.toContain('warnings:')
  expect((await get(ACCOUNT_SET)).status.otherUsers.names).toEqual(['mintonce', 'postgres'])
  await expect(patch(ACCOUNT_SET, { spec: { server: { host: 'ordres' } } })).rejects.toThrow('protected')
})

test('6. the list of bindings includes namespaced and cluster-wide ones, and omits other roles', async () => {
  await kubectl('-n db create rolebinding minters --clusterrole=mintonce:mint --user=jane --group=oncall')
  onTestFinished(async () => void (await kubectl('-n db delete rolebinding minters')))
  const list = await page.run('#checklist-bindings')
  expect(list).toMatch(/^mintonce:mint +minters +jane,oncall\n.*^cluster-admin /ms)
  expect(list).not.toContain('mintonce:engines')
})

test('7. a rotation revokes the password that the superuser had set', async () => {
  const uri = uriOf(await hostOf('-n db pods -l app=orders'), await readDelivered())
  expect(await query(uri)).toBe('web-b')
  expect(await page.run('#checklist-rotate')).toContain('ROTATABLE')
  await expectApplicationAs('web-a')
  expect(await query(uri)).toContain('password authentication failed')
})

test('8. a restore brings back the Secrets of steps 3 and 4, and the application keeps working', async () => {
  await page.run('#operations-back-up')
  expect(await readFile(join(page.folder, 'backup/accounts.yaml'), 'utf8')).toContain('orders.web-a.account')
  await kubectl('-n db delete secrets orders-db-admin orders-ca')
  await kubectl(`wait --for=condition=Ready=False --timeout=3m ${ACCOUNT_SET}`)
  await page.run('#operations-restore', '#operations-restore-resources')
  await kubectl(`wait --for=condition=Ready --timeout=3m ${ACCOUNT_SET}`)
  await expectApplicationAs('web-a')
})

test('8. if a restore locks out the pods and their rollout stalls, the Login reports it with a fix that works', async () => {
  const retired = uriOf(await hostOf('-n db pods -l app=orders'), await readDelivered())
  await page.run('#operations-back-up', '#checklist-rotate')
  await kubectl('-n shop create quota pods --hard=pods=2')
  onTestFinished(async () => {
    await kubectl('-n shop delete quota pods')
    // The blocked rollout would otherwise resume during a later test, when its backoff ends.
    await kubectl('-n shop rollout restart deployment/orders')
    await kubectl('-n shop rollout status deployment/orders --timeout=3m')
  })
  // A container that started just before the restore might have read the restored password.
  await sleep(5000)
  await page.run('#operations-restore')

  await kubectl('-n shop wait --for=condition=Degraded --timeout=3m login/orders')
  await expect(queryFromPods('select')).rejects.toThrow('password authentication failed')
  const { conditions } = (await get('-n shop login/orders')).status
  const { reason, message } = conditions.find(({ type }: Anything) => type === 'Degraded')
  expect(reason).toBe('PodsLockedOut')

  await kubectl(message.split('run: kubectl ').at(-1))
  await kubectl('-n shop wait --for=condition=Ready --timeout=3m login/orders')
  const { username } = await readDelivered()
  await retry(() => expectApplicationAs(username))
  expect(await query(retired)).toContain('password authentication failed')
})

test('kubectl diff shows that the original manifests would revert steps 3 and 4', async () => {
  const { stdout } = await command('kubectl', ['diff', '-f', 'examples/getting-started'])
  expect(stdout).toMatch(/^- +adminSecret: orders-db-admin$/m)
  expect(stdout).toMatch(/^\+ +openssl req -x509 /m)
})

test('a team member from before the switch and a new account can use a new table', async () => {
  await kubectl('-n shop exec deployment/orders -- sh -c', 'psql "$DATABASE_URL" -c "create table t (a int)"')
  const entry = { op: 'add', path: '/spec/accounts/-', value: { name: 'jane', access: 'write' } }
  await kubectl(`patch ${ACCOUNT_SET} --type=json -p`, JSON.stringify([entry]))
  await retry(() => kubectl('-n db get credential orders.jane'))

  await kubectl('mint -n db orders.jane -- psql -c', 'insert into t values (7)')
  expect(await kubectl('mint -n db orders.analysts -- psql -Atc', 'select a from t')).toBe('7\n')
})

test('the admin password can be rotated, and doctor has no warning', async () => {
  await page.run('#admin-password-rotate')
  const report = await page.run('#checklist-doctor').catch(String)
  expect(report).toMatch(/^ok +logins /m)
  // The test node's API server has an unusual port, which the NetworkPolicy does not list. Earlier files may have left
  // accounts in the namespace `default`, which mintonce does not serve after step 2.
  expect(report).not.toMatch(/^(error|warning) +(?! |network |namespaces +namespace\/default$)/m)
  expect(page.left()).toEqual([])
})
