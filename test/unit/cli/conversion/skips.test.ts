import { beforeEach, expect, test } from 'vitest'
import { CAUSES, type CauseName, hintOf, isHookCause } from '../../../../cli/conversion/skip-causes.ts'
import {
  Cluster,
  FILES,
  merged,
  NEIGHBOUR,
  ORDERS,
  SECRETS,
  SHOP,
  TENANT,
} from '../../../support/in-memory/conversion-cluster.ts'
import { secretOf } from '../../../support/in-memory/per-user-charts.ts'
import type { Anything } from '../../../support/kube.ts'

let cluster: Cluster
beforeEach(() => {
  cluster = new Cluster()
})

const ACCOUNT = `${ORDERS}.web.account`
const WEB = /^user "web": /

const password = (text: string) => () => cluster.setPassword(ORDERS, 'web', text)
const encoded = (web: string | null) => () => cluster.patchLegacy(ORDERS, { data: { web } })
const spec = (patch: object) => () => cluster.patchRelease(ORDERS, { spec: patch })
const users = (patch: object) => spec({ values: { users: patch } })
const seed = (patch: object) => () => cluster.seed(ORDERS, 'web', 'NotIssued', patch)
const EARLIER = { metadata: { annotations: { 'credentials.cozystack.io/release-uid': 'earlier' } } }

async function terminating() {
  await seed({ metadata: { finalizers: ['example.org/hold'] } })()
  await cluster.admin.remove(`${SECRETS}/${ACCOUNT}`)
}
async function duplicateSecret() {
  const definition = { spec: { credentials: { legacy: { secretName: '{release}-user-{user}' } } } }
  cluster.files = FILES.map((each) => (each.file === 'postgres.yaml' ? merged(each, { definition }) : each))
  const usernames = [...Object.keys((await cluster.values(ORDERS)).users), 'web']
  for (const [index, username] of usernames.entries())
    await cluster.createSecret(secretOf(`${ORDERS}-user-${index}`, { username, password: 'hunter2' }, ORDERS))
}
const removeLegacy = () => cluster.admin.remove(`${SECRETS}/${ORDERS}-credentials`)
const keepChanging = () => cluster.before(/^GET \S+orders-credentials/, (n) => password(`v${n}`)(), Infinity)
const fillQuota = () =>
  cluster.admin.create(`/api/v1/namespaces/${TENANT}/resourcequotas`, {
    apiVersion: 'v1',
    kind: 'ResourceQuota',
    metadata: { name: 'small' },
    spec: { hard: { 'count/secrets': '1' } },
  })
const refuseWrite = (code: number) => () => cluster.refuse(/^POST \S+acme\/secrets/, code)

/** The cause, its message, how many of two accounts are still converted, and what is done to the release. */
const CASES: [CauseName, RegExp, number, () => unknown][] = [
  ['CredentialsMissing', /^Secret "postgres-orders-credentials": .*\(users .*"web"/, 0, removeLegacy],
  ['PasswordMissing', WEB, 1, password('')],
  ['PasswordMissing', WEB, 1, encoded(null)],
  ['PasswordAmbiguous', /^user "web": .*"postgres-orders-user-2"/, 1, duplicateSecret],
  ['PasswordUnreadable', WEB, 1, encoded('/w==')],
  ['PasswordUnconvertible', /^user "web": .*NUL/, 1, password('a\0b')],
  ['PasswordLooksStored', WEB, 1, password(`md5${'0'.repeat(32)}`)],
  ['PasswordChanged', WEB, 1, () => cluster.hook().then(password('another'))],
  ['PasswordChanging', WEB, 2, keepChanging],
  [
    'SecretForeign',
    /not written by mintonce/,
    1,
    () => cluster.createSecret({ metadata: { name: ACCOUNT } }),
  ],
  ['SecretLeftover', /^Secret "postgres-orders.web.account" for user "web": /, 1, seed(EARLIER)],
  ['SecretTerminating', /is being deleted/, 1, terminating],
  ['SecretImmutable', /is immutable/, 1, seed({ immutable: true })],
  ['NamesCollide', /"a-b" and "a\.b"/, 2, users({ 'a.b': {}, 'a-b': {} })],
  ['NameInvalid', /"-a"/, 2, users({ '-a': {} })],
  ['NameInvalid', /is longer than 63 bytes/, 2, users({ ['x'.repeat(64)]: {} })],
  ['NameReserved', /^user "app": /, 2, users({ app: {} })],
  ['NameReserved', /^user "postgres": /, 0, users({ postgres: {}, web: null, etl: null })],
  ['NameReserved', /"Postgres".*an account of the platform/, 2, users({ Postgres: {} })],
  ['ValuesUnreadable', /^release "postgres-orders": .*spec\.values\.users/, 0, users(['web'])],
  ['ValuesUnreadable', /from ConfigMap\/x/, 2, spec({ valuesFrom: [{ kind: 'ConfigMap', name: 'x' }] })],
  ['WriteRefused', /resource quota "small" has no room/, 0, fillQuota],
  ['WriteRefused', /rejects it as invalid/, 0, refuseWrite(422)],
  ['WriteRefused', /forbidden by RBAC/, 0, refuseWrite(403)],
  ['WriteRefused', /another writer/, 0, refuseWrite(409)],
  ['ReadFailed', /\(kube_error\)$/, 0, () => cluster.refuse(/secrets\/postgres-orders-cred/, 500)],
  ['ReadFailed', /\(kube_forbidden\)$/, 0, () => cluster.refuse(/secrets\/postgres-orders/, 403)],
]

test.each(CASES)('%s reaches the result, log, record and an Event: %s', async (cause, says, count, spoil) => {
  await cluster.install(ORDERS, { web: 'hunter2', etl: 'hunter2' })
  await spoil()
  await cluster.install(SHOP, { web: 'hunter2' }, { namespace: NEIGHBOUR })
  const [{ skips, accounts }, neighbour] = (await cluster.hook()).releases
  for (const each of skips) expect(each).toEqual({ cause, message: expect.stringMatching(says) })
  expect(accounts).toHaveLength(count)
  expect(neighbour).toMatchObject({ skips: [], accounts: [{ result: 'converted' }] })

  const hint = hintOf(cause)
  const about = { namespace: TENANT, release: ORDERS, kind: 'Postgres' }
  expect(cluster.logged).toContainEqual({ event: 'conversion_skipped', ...about, ...skips[0], hint })
  expect((await cluster.entry(ORDERS)).skipped).toMatchObject(skips.map(() => ({ cause })))
  const note = `${cause}: ${skips.map(({ message }: Anything) => message).join('; ')}; ${hint}`
  const regarding = { kind: 'HelmRelease', name: ORDERS, namespace: TENANT }
  expect(await cluster.events()).toMatchObject([
    { type: 'Warning', reason: 'ConversionSkipped', regarding, note },
  ])
})

test('a name that the engine reserves is skipped, but an uncertain chart only produces a note', async () => {
  await cluster.install(ORDERS, { pg_web: 'hunter2' })
  await spec({ releaseName: 'custom' })()
  expect(await cluster.hookReport()).toMatchObject({
    skips: [{ cause: 'NameInvalid', message: expect.stringContaining('pg_web') }],
    notes: [expect.stringContaining('spec.releaseName')],
  })
})

const WEBHOOK = { kind: 'Webhook', webhook: { clientConfig: { url: 'https://hashes.tools.svc/x' } } }

test.each([{ format: { ...WEBHOOK, name: 'x' } }, { accounts: [WEBHOOK] }])(
  'WebhookNeeded: %j',
  async (credentials) => {
    await cluster.install(ORDERS, { web: 'hunter2' })
    cluster.files = FILES.slice(0, 1)
    cluster.define({ credentials })
    expect(await cluster.hookReport()).toMatchObject({ accounts: [], skips: [{ cause: 'WebhookNeeded' }] })
  },
)

test('every cause that the hook finds has a case', () => {
  const causes = (Object.keys(CAUSES) as CauseName[]).filter(isHookCause)
  expect(new Set([...CASES.map(([cause]) => cause), 'WebhookNeeded'])).toEqual(new Set(causes))
})

test('a release with a dot in its name is recorded and skipped', async () => {
  await cluster.install('mariadb-shop.eu', { app: 'hunter2' })
  await cluster.hookAndSwitch()
  expect((await cluster.job()).skipped).toMatchObject([{ release: 'mariadb-shop.eu', cause: 'NameInvalid' }])
  expect(await cluster.legacy('mariadb-shop.eu')).toEqual({ app: 'hunter2' })
})

test('a run reports all its skips, while the record keeps three and counts the rest', async () => {
  await cluster.install(SHOP, { a: '', b: '', c: '', d: '', e: '', f: '' })
  await cluster.hookAndSwitch()
  const before = await cluster.snapshot()
  cluster.now += 60_000
  expect((await cluster.hookReport()).skips).toHaveLength(6)
  expect(await cluster.snapshot()).toEqual(before)
  expect(await cluster.jobSkips()).toHaveLength(6)
  const message = expect.stringMatching(/^user "c": .* \(and 3 more\)$/)
  expect(await cluster.job({ namespace: NEIGHBOUR })).toMatchObject({
    total: 0,
    skipped: [{}, {}, { message }],
  })
})
