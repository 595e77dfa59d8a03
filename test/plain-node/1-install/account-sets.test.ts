/** The quick start, docs/people/teams.md and docs/databases/accountsets.md. They share one PostgreSQL that has no operator. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { IS_USUAL_RUN } from '../../sizes.ts'
import type { Anything } from '../../support/kube.ts'
import { apply, get, kubectl, patch, retry, rolledOut } from '../../support/node/cluster.ts'
import { IMAGES } from '../../support/node/images.ts'
import { uninstallLogins } from '../../support/node/logins.ts'
import { codeOf } from '../../support/pages/code.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { readObjects } from '../../support/pages/page.ts'
import { succeed } from '../../support/processes/command.ts'
import { sized } from '../../support/soak.ts'
import { openAfterReadme, withPlugins } from '../states.ts'
import { expectConfinedAndWorking, expectSecretsClosed } from './chosen-namespaces.ts'
import { expectHealthy, expectLeastPrivilege, expectOnlyTls, withEmptyCluster } from './quick-start.ts'
import { testTeamsPage } from './teams.ts'
import { followTutorialForPeople, followTutorialRotation } from './tutorial.ts'
import { testWaysThroughPods } from './ways-through-pods.ts'

const ROTATIONS = sized({ usual: 3, soak: 5 })
const EXAMPLE = 'examples/getting-started'
const ACCOUNT_SET = '-n db accountset/orders'
const LOGIN = '-n shop login/orders'

let page: Followed
const passwords: string[] = []

/** Returns what the statements print, or the error. */
const psql = (connection: string, sql = 'select session_user') =>
  kubectl(`-n db exec orders-0 -- psql ${connection} -qAtc`, sql).then((text) => text.trim(), String)
const asSuperuser = (sql: string) => psql('postgresql://postgres@/app', sql)
const uriOf = (user: string, password: string) => `postgresql://${user}:${password}@orders.db.svc/app`

const sessionsOf = (user: string) =>
  asSuperuser(`select count(*) from pg_stat_activity where usename like '${user}'`)

/** Only the applications' users count: other tests make the server refuse people, and one connects in plaintext. */
const refusals = async () =>
  (await kubectl('-n db logs orders-0')).match(
    /.*FATAL: .*(user|role) "(web|report).*(?<!no encryption)$/gm,
  ) ?? []

/** Without its TLS options, because only the application's pods mount the CA. */
async function deliveredUri(secret: string): Promise<string> {
  const { data } = await get(`-n shop secret ${secret}`)
  passwords.push(atob(data.password))
  return atob(data.uri).replace(/\?.*/, '')
}

async function requestRotation(request: number): Promise<void> {
  await patch(LOGIN, { spec: { rotation: { request } } })
}
const loginIsReady = () => kubectl(`wait --for=condition=Ready --timeout=3m ${LOGIN}`)

beforeAll(async () => {
  withPlugins()
  await withEmptyCluster()
  page = await openAfterReadme('docs/databases/accountsets.md')
  await page.run('#tutorial-install')
  await kubectl('wait --for=condition=Available --timeout=3m apiservice/v1alpha1.credentials.cozystack.io')
})
afterAll(async () => {
  await kubectl('delete --ignore-not-found -k deploy/operator')
  await uninstallLogins()
  await page?.remove()
})

test('the example becomes ready when its manifests are applied in reverse order', async () => {
  const files = ['database', 'orders', 'shop'].map((name) => readObjects(`${EXAMPLE}/${name}.yaml`))
  const objects = (await Promise.all(files)).flat().reverse()
  const isNamespace = ({ kind }: Anything) => kind === 'Namespace'
  await apply([...objects.filter(isNamespace), ...objects.filter((each) => !isNamespace(each))])

  expect(await page.run('#tutorial-deploy', '#tutorial-start')).toMatch(/\nweb-a\|app_owner\n$/)
})

describe('the quick start is hardened', () => {
  test('it passes doctor --production', expectHealthy)
  test('no component can read Secrets outside its namespaces', expectSecretsClosed)
  test('the operator is not a superuser', expectLeastPrivilege)
  test('the operator and the application use TLS, and the server rejects plaintext', expectOnlyTls)

  test('the admin password is not that of the superuser, also on the loopback address, where a tunnel arrives', async () => {
    const password = atob((await get('-n db secret orders-admin')).data.password)
    const logIn = (user: string) => psql(`postgresql://${user}:${password}@127.0.0.1/postgres`)
    expect(await logIn('mintonce')).toBe('mintonce')
    expect(await logIn('postgres')).toContain('password authentication failed')
  })
})

test("the tutorial's steps for people print what it shows", async () => {
  await followTutorialForPeople(page, async () => (await sessionsOf('jane_analysts_%')) === '1')
})

test('the quick start survives a typo in host followed by the deletion of its pods', async () => {
  const uri = await deliveredUri('orders')
  const annotations = { 'credentials.cozystack.io/confirm': 'typo' }
  await patch(ACCOUNT_SET, { metadata: { annotations }, spec: { server: { host: 'ordres' } } })
  onTestFinished(async () => {
    await kubectl(`apply -f ${EXAMPLE}`)
    await kubectl(`wait --for=condition=Ready --timeout=3m ${ACCOUNT_SET}`)
  })
  await kubectl(`wait --for=condition=Ready=False --timeout=3m ${ACCOUNT_SET}`)
  expect((await get('-n db credential orders.web-a')).spec.address).toContain('//orders.db.svc:')

  await kubectl('-n shop delete pods -l app=orders')
  await rolledOut('shop')
  const logs = await kubectl('-n shop logs -l app=orders --tail=-1')
  expect(new Set(logs.trim().split('\n'))).toEqual(new Set(['web-a|app_owner']))
  expect(await deliveredUri('orders')).toBe(uri)
})

describe('docs/people/teams.md', () => testTeamsPage(asSuperuser))

describe.skipIf(IS_USUAL_RUN)('the access review names a way to a working password:', () =>
  testWaysThroughPods(psql),
)

test("the example of docs/databases/accountsets.md adds a person's account", async () => {
  await succeed('kubectl', ['apply', '-f', '-'], { stdin: codeOf('#sets-example') })
  await kubectl('-n db wait --for=condition=Ready --timeout=3m accountset/orders')
  const withoutAge = (table: string) => table.replace(/\w+\n$/, '')
  expect(withoutAge(await page.run('#sets-status'))).toBe(withoutAge(codeOf('#sets-status-output')))
})

test("a person reads the application's later tables, but cannot change them or read a verifier", async () => {
  const password = (await kubectl('mint -n db orders.jane --wait -o password')).trim()
  passwords.push(password)
  const asJane = (sql: string) => psql(uriOf('jane', password), sql)
  await asSuperuser('set role app_owner; create schema later; create table later.notes as select 7')
  expect(await asJane('table later.notes')).toBe('7')
  expect(await asJane('delete from later.notes')).toContain('permission denied')
  expect(await asJane('table pg_authid')).toContain('permission denied')
})

test(`${ROTATIONS} rotations cause no failed connections, and the last waits for a client with a copied password`, async () => {
  await loginIsReady()
  expect(await psql(await deliveredUri('orders'), 'create table made (); select session_user')).toBe('web-a')
  await followTutorialRotation(page)
  // The quick start shows the first rotation. This is the second, which goes back.
  expect(await page.run('#tutorial-rotate')).toMatch(/\nDelivered: .*web-a\nweb-a\|app_owner\n/)
  for (let request = 3; request < ROTATIONS; request += 1) {
    await requestRotation(request)
    await loginIsReady()
  }

  const copied = await deliveredUri('orders')
  const { username: user } = new URL(copied)
  const sleep = ['--', 'psql', copied, '-c', 'select pg_sleep(600)']
  await kubectl(`-n shop run copy --image=${IMAGES.plainPostgres18} --restart=Never --command`, ...sleep)
  await retry(async () =>
    expect(await asSuperuser("select usename from pg_stat_activity where wait_event = 'PgSleep'")).toBe(user),
  )
  const { podIP } = await retry(async () => {
    const { status } = await get('-n shop pod copy')
    expect(status.podIP).toBeDefined()
    return status
  })

  await requestRotation(ROTATIONS)
  const message = codeOf('#sets-waiting-output')
    .trim()
    .replace('10.244.0.17', podIP)
    .replaceAll('web-b', user)
  await retry(async () => expect(await page.run('#sets-waiting')).toBe(message))
  expect(await psql(copied, 'alter table made add column more int; select session_user')).toBe(user)
  expect((await get('-n shop pod copy')).status.phase).toBe('Running')

  // The server notices that a sleeping client has gone only when it next writes to it.
  await asSuperuser("select pg_cancel_backend(pid) from pg_stat_activity where wait_event = 'PgSleep'")
  await loginIsReady()
  await kubectl('-n shop delete pod copy')
  expect(await psql(await deliveredUri('orders'), 'drop table made; select user')).toBe('app_owner')
  expect(await refusals()).toEqual([])

  // The old password has ended, and the log does show a refusal.
  expect(await psql(copied)).toContain('FATAL')
  await retry(async () => expect(await refusals()).not.toEqual([]))
})

test('an existing user moves to a Login, and its password works until it is revoked', async () => {
  const old = uriOf('reports', 'by-hand')
  await asSuperuser(`create role reports login password 'by-hand'; grant connect on database app to reports;
    create table sums (); alter table sums owner to reports;
    ${codeOf('#login-postgresql-admin').replace('app', 'reports')}`)
  const guide = await openAfterReadme('docs/databases/importing-an-existing-database.md')
  onTestFinished(guide.remove)
  await guide.run('#sets-adopt')
  const uri = await deliveredUri('reporting')
  const count = 'select session_user, count(*) from sums'
  expect([await psql(old, count), await psql(uri, count)]).toEqual(['reports|0', 'reporting-a|0'])

  await guide.run('#sets-adopt-revoke')
  expect(await psql(old)).toContain('FATAL')
  expect(await psql(uri, count)).toBe('reporting-a|0')
})

test('no password or verifier is in a log, an Event or a status', async () => {
  passwords.push(atob((await get('-n db secret orders-admin')).data.password))
  const texts = await Promise.all([
    kubectl('-n mintonce logs -l app.kubernetes.io/name=mintonce --tail=-1'),
    kubectl('get accountsets,logins,events,credentials -A -o json'),
    kubectl('-n db logs orders-0'),
  ])
  // `kubectl logs` succeeds if its selector finds no pod.
  for (const event of ['credential', 'account_set']) expect(texts[0]).toContain(`"event":"${event}"`)
  const secrets = [...passwords, 'SCRAM-SHA-256$']
  expect(secrets.filter((each) => texts.join().includes(each))).toEqual([])
})

test('all three components work when restricted to selected namespaces, and cannot read other namespaces', async () => {
  await expectConfinedAndWorking(page)
  // test/control-plane/whole-database.test.ts runs that block.
  expect(page.left()).toEqual(['#retire-accounts'])
})
