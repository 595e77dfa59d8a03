import { readFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { sampled } from '../../../sizes.ts'
import { codeOf } from '../../../support/pages/code.ts'
import { check } from '../../../support/processes/check.ts'
import { login, RIGHT, UNWORKABLE, WRONG } from '../../../support/samples/login-cases.ts'
import { malformed } from '../../malformed.ts'

type Row = [text: string, ...objects: object[]]

/** All objects go into one file. */
const checkAll = (...items: readonly object[]) => check([JSON.stringify({ items })])

const ANYWHERE = { namespace: undefined }
const OF_SET = {
  labels: {
    'credentials.cozystack.io/account': 'true',
    'delivery.credentials.cozystack.io/account-set': 'db',
  },
}
const URL_WITHOUT_ROLE = 'postgresql://{username}:{password}@db/app'

const account = (name: string, deliverTo?: string, metadata: object = {}, format = 'scram-sha-256') => ({
  kind: 'Secret',
  type: 'kubernetes.io/basic-auth',
  metadata: {
    name: `${name}.account`,
    namespace: 'shop',
    labels: { 'credentials.cozystack.io/account': 'true' },
    annotations: {
      'credentials.cozystack.io/format': format,
      'credentials.cozystack.io/deliver-to': deliverTo,
    },
    ...metadata,
  },
  stringData: { username: name.replace('db.', '') },
})
const pair = (format?: string) => ['db.a', 'db.b'].map((name) => account(name, 'shop/orders', {}, format))
function withAddress(secret: ReturnType<typeof account>) {
  const annotations = { ...secret.metadata.annotations, 'credentials.cozystack.io/address': 'mysql://db' }
  return { ...secret, metadata: { ...secret.metadata, annotations } }
}
const secret = (metadata: object = {}) => ({ kind: 'Secret', metadata: { name: 'orders', ...metadata } })
const external = (creationPolicy: string) => ({
  kind: 'ExternalSecret',
  metadata: { name: 'orders' },
  spec: { target: { creationPolicy } },
})
const other = (spec: object, metadata: object = {}) =>
  login({ credentials: { names: ['db.c'] }, ...spec }, { name: 'other', ...metadata })

const workload = (pod: object, metadata: object = {}, kind = 'Deployment') => ({
  apiVersion: kind === 'Job' ? 'batch/v1' : 'apps/v1',
  kind,
  metadata: { name: 'web', ...metadata },
  spec: { template: { spec: pod } },
})
const variables = (key: string, optional?: boolean) => [
  { name: 'DB', valueFrom: { secretKeyRef: { name: 'orders', key, optional } } },
]
const env = (key: string, optional?: boolean) => ({ containers: [{ env: variables(key, optional) }] })
/** As in Bitnami's charts: the Secrets `orders` and `chart` share a folder, and a variable names a file. */
const wantsFile = (path: string, other: object = { secret: { name: 'chart' } }) =>
  workload({
    containers: [
      { env: [{ name: 'DB_FILE', value: path }], volumeMounts: [{ name: 'db', mountPath: '/secrets/' }] },
    ],
    volumes: [{ name: 'db', projected: { sources: [{ secret: { name: 'orders' } }, other] } }],
  })
const OF_CHART = { ...secret({ name: 'chart' }), stringData: { admin: 'x' } }
const volume = (key: string, subPath?: string) => ({
  containers: [{ volumeMounts: [{ name: 'db', subPath }] }],
  volumes: [{ name: 'db', secret: { secretName: 'orders', items: [{ key }] } }],
})
const ENV_FROM = { containers: [{ envFrom: [{ secretRef: { name: 'orders' } }] }] }
const NO_RESTART = login({ restart: false })
const ONE_WITHOUT_RESTART = login({ restart: false, credentials: { names: ['db.a'] } })
const reloader = (value: string) => ({ annotations: { 'reloader.stakater.com/auto': value } })
const mirror = (value: string) => ({
  annotations: { 'reflector.v1.k8s.emberstack.com/reflection-allowed': value },
})
const ownedBy = (kind: string) => ({ ownerReferences: [{ kind, name: 'sso', controller: true }] })
const withData = (data: object) => login({ secret: { data } })

test('the examples pass without a warning', async () => {
  const files = ['database', 'shop'].map(
    (name) => new URL(`../../../../examples/logins/${name}.yaml`, import.meta.url),
  )
  const { code, stdout, stderr } = await check(await Promise.all(files.map((file) => readFile(file, 'utf8'))))
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  expect(stdout).not.toContain('warning')
  expect(stdout.split('\n').at(-1)).toBe(
    '1: Login "orders": ok: credentials orders.web-a and orders.web-b, Secret orders-login, keys username, password, DATABASE_URL',
  )
})

test.each(RIGHT)('a Login may have %s', async (_, object) => {
  const stdout = expect.stringMatching(/^0: Login "[^"]+": ok: .*$/)
  expect(await checkAll(object)).toEqual({ code: 0, stdout, stderr: '' })
})

test('a request may have 64 bits, with a warning that the Login controller rounds it', async () => {
  const withRequest = (request: number) => checkAll(login({ rotation: { request } }))
  const stdout = expect.stringMatching(/: ok: .*\n.*warning: spec.rotation.request is so large/)
  expect(await withRequest(1_767_000_000_000_000_000)).toEqual({ code: 0, stdout, stderr: '' })
  expect(await withRequest(1e19)).toMatchObject({ code: 1 })
})

test.each([
  ...WRONG.map(([what, object, server, own = server]) => [what, object, own] as const),
  ...UNWORKABLE,
])('a Login may not have %s', async (_, object, message) => {
  expect(await checkAll(object)).toEqual({ code: 1, stdout: '', stderr: expect.stringContaining(message) })
})

test.each(['delivery.credentials.cozystack.io/v1', 'credentials.cozystack.io/v1alpha1', undefined])(
  'rejects the apiVersion %s',
  async (apiVersion) => {
    expect(await checkAll({ ...login(), apiVersion })).toMatchObject({
      code: 1,
      stderr: '0: Login "orders": apiVersion: must be delivery.credentials.cozystack.io/v1alpha1',
    })
  },
)

test('a Login of another group is ignored', async () => {
  const foreign = { ...login(), apiVersion: 'sql.example.com/v1' }
  expect(await checkAll(foreign)).toMatchObject({ code: 2, stdout: '' })
  expect(await checkAll(foreign, account('db.a'))).toEqual(await checkAll(account('db.a')))
})

test.each<Row>([
  ['add the annotation "credentials.cozystack.io/deliver-to: shop/orders"', login(), account('db.a')],
  ['deliver-to: NAMESPACE/orders"', login({}, ANYWHERE), account('db.a', '')],
  ['names Login "shop/other", not this one', login(), account('db.b', 'shop/other', ANYWHERE)],
  ['names Login "test/orders", not this one', login(), account('db.b', 'test/orders')],
  ['must be the NAMESPACE/NAME of a Login, not "orders"', account('db.a', 'orders')],
  ['add db.c to its spec.credentials.names', login(), account('db.c', 'shop/orders')],
  ['set its spec.credentials.namespace to db', login(), account('db.a', 'shop/orders', { namespace: 'db' })],
  ['namespace to db', login({}, ANYWHERE), account('db.a', 'shop/orders', { namespace: 'db' })],
  ['Login "shop/other" also lists db.b', login(), other({ credentials: { names: ['db.b'] } })],
  [
    'Login "test/orders" also lists db.a',
    login(),
    login({ credentials: { namespace: 'shop', names: ['db.a'] } }, { namespace: 'test' }),
  ],
  ['Login "other" also writes Secret "orders"', login(), other({ secret: { name: 'orders' } }, ANYWHERE)],
  ['uses {host}, but Credential db.a has no address', withData({ HOST: '{host}' }), ...pair()],
  ['set its deliverTo to shop/orders in AccountSet "db"', login(), account('db.a', undefined, OF_SET)],
  ['or change the entry in AccountSet "db"', login(), account('db.c', 'shop/orders', OF_SET)],
  ['must not be in Git', login(), secret()],
  ['ExternalSecret "orders" would own Secret "orders"', login(), external('Owner')],
  ['env DB of Deployment "web" reads the key "URL"', login(), workload(env('URL'))],
  ['volume db of Deployment "web" reads the key "type"', login(), workload(volume('type'))],
])('reports inconsistent objects: %s', async (message, ...objects) => {
  expect(await checkAll(...objects)).toMatchObject({ code: 1, stderr: expect.stringContaining(message) })
})

const SCHEDULED = login({ rotation: { schedule: '@daily' } }, { generation: 2 })
const judged = (status: string, reason: string, revision = 2, observedGeneration = 2) => ({
  ...SCHEDULED,
  status: { active: { revision }, conditions: [{ type: 'Rotatable', status, reason, observedGeneration }] },
})

test.each<[string, number, ...object[]]>([
  ['the accounts are in the input', 1, SCHEDULED, ...pair('sha256')],
  ['they are not', 0, SCHEDULED],
  ['only one is', 0, SCHEDULED, account('db.a', 'shop/orders', {}, 'sha256')],
  ['the Login controller has seen it rotate', 0, judged('Unknown', 'FixedUsername'), ...pair('sha256')],
  ['the Login controller blocks it too', 1, judged('False', 'FixedUsername'), ...pair('sha256')],
  ['the Login controller could not check', 1, judged('Unknown', 'NotChecked'), ...pair('sha256')],
  ['it has never rotated', 1, judged('Unknown', 'NoReaders', 1), ...pair('sha256')],
  [
    'the Login controller has checked an earlier spec',
    1,
    judged('Unknown', 'FixedUsername', 2, 1),
    ...pair('sha256'),
  ],
])('a scheduled Login with a fixed username, if %s: exit code %i', async (_, expected, ...objects) => {
  const { code, stdout, stderr } = await checkAll(...objects, workload(env('password')))
  expect(code).toBe(expected)
  expect(code === 0 ? stdout : stderr).toContain('but not the username')
})

test('warns that a schedule is blocked if only a PushSecret reads the Secret, unless the overlap is set', async () => {
  const push = {
    apiVersion: 'external-secrets.io/v1alpha1',
    kind: 'PushSecret',
    metadata: { name: 'push' },
    spec: { selector: { secret: { name: 'orders' } } },
  }
  const blocked = expect.stringContaining('a schedule is blocked')
  expect(await checkAll(SCHEDULED, ...pair(), push)).toMatchObject({ code: 0, stdout: blocked })
  const overlapping = login({ rotation: { schedule: '@daily' }, restart: false, overlapSeconds: 7200 })
  for (const objects of [[overlapping, push], [SCHEDULED]])
    expect((await checkAll(...objects, ...pair())).stdout).not.toEqual(blocked)
})

test('a schedule fails for one account whose pods are not restarted, even after earlier rotations', async () => {
  const { spec, ...rotated } = judged('Unknown', 'NoRestart')
  const one = { ...rotated, spec: { ...spec, credentials: { names: ['db.a'] }, restart: false } }
  expect(await checkAll(one, ...pair(), workload(env('password')))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('restart is false'),
  })
})

const accountSet = (accounts: readonly object[], engine = 'postgresql') => ({
  apiVersion: SCHEDULED.apiVersion,
  kind: 'AccountSet',
  metadata: { name: 'orders', namespace: 'shop' },
  spec: { server: { engine, adminSecret: 'admin', database: 'app' }, accounts },
})

test('warns about a literal username, unless the documented single-user entry is used', async () => {
  const naming = (...names: string[]) => login({ credentials: { names } })
  const app = workload({
    containers: [{ ...ENV_FROM.containers[0], env: [{ name: 'PGUSER', value: 'web-a' }] }],
  })

  const two = accountSet([{ name: 'web', role: 'app', deliverTo: 'shop/orders' }])
  expect(await checkAll(two, naming('orders.web-a', 'orders.web-b'), app)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/warning: deployment\/web has the fixed username web-a .* users: 1/),
  })

  const one = accountSet(parse(codeOf('#rotation-one-user')).accounts)
  const { code, stdout } = await checkAll(one, naming('orders.web-a'), app)
  expect([code, stdout.match(/warning.*/g)]).toEqual([0, null])
})

describe('a scheduled Login for an application that takes only the password', () => {
  const naming = (...names: string[]) => login({ credentials: { names }, rotation: { schedule: '@daily' } })
  const app = workload({
    containers: [{ env: [...variables('password'), { name: 'USER', value: 'web-a' }] }],
  })
  const WEB = { name: 'web', privileges: ['ALL'], deliverTo: 'shop/orders' }
  const ADVICE = /: use dualPassword: true.* username: web-a, /

  test.each(['mysql', 'mariadb'])("fails on %s, until it has the manual's entry", async (engine) => {
    expect(
      await checkAll(accountSet([WEB], engine), naming('orders.web-a', 'orders.web-b'), app),
    ).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(ADVICE),
    })
    const dual = accountSet(parse(codeOf('#rotation-dual-password')).accounts, engine)
    const { code, stdout } = await checkAll(dual, naming('orders.blog-a', 'orders.blog-b'), app)
    expect([code, stdout.match(/warning.*/g)]).toEqual([0, null])
  })

  test('gets the same advice with one account', async () => {
    const one = accountSet([{ ...WEB, name: 'web-a', users: 1 }], 'mysql')
    expect(await checkAll(one, naming('orders.web-a'), app)).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(ADVICE),
    })
  })

  test('passes if the Secrets of both accounts have the same username', async () => {
    const secrets = pair('mysql-native').map((each) => ({ ...each, stringData: { username: 'web-a' } }))
    const { code, stdout } = await checkAll(naming('db.a', 'db.b'), ...secrets, app)
    expect([code, stdout.match(/Login "orders": warning.*/g)]).toEqual([0, null])
  })
})

test('an optional key may be missing', async () => {
  expect(await checkAll(login(), workload(env('URL', true)))).toMatchObject({ code: 0 })
})

test.each<Row>([
  [
    'logins fail during each rotation',
    login({ credentials: { names: ['a'] }, rotation: { schedule: '@daily' } }),
  ],
  ['run ALTER ROLE "a" SET role = OWNER; ALTER ROLE "b"', withData({ URL: URL_WITHOUT_ROLE }), ...pair()],
  ['deployment/web keeps the old password', ONE_WITHOUT_RESTART, workload(env('password'))],
  ["has Reflector's annotation", login({ secret: mirror('true') })],
  ["has Reflector's annotation", login(), secret({ uid: '1', ...mirror('true') })],
  ['deployment/web belongs to keycloak/sso', SCHEDULED, workload(ENV_FROM, ownedBy('Keycloak'))],
  ['deployment/web keeps the old password', NO_RESTART, workload(ENV_FROM, reloader('false'))],
  ['deployment/web keeps the old password', ONE_WITHOUT_RESTART, workload(volume('password', 'password'))],
  ['env "DB_FILE" of Deployment "web" names the file "pw"', login(), wantsFile('/secrets/pw'), OF_CHART],
  [
    'has the variable "DB" twice',
    login(),
    workload({ containers: [{ env: [{ name: 'DB', value: 'web' }, ...variables('username')] }] }),
  ],
])('it warns: %s', async (message, ...objects) => {
  const { code, stdout } = await checkAll(...objects)
  expect(code).toBe(0)
  expect(stdout.match(/Login "orders": warning: .*/g)).toEqual([expect.stringContaining(message)])
})

test('it fails for a schedule that a mirrored Secret would block', async () => {
  const result = await checkAll(login({ secret: mirror('true'), rotation: { schedule: '@daily' } }))
  expect(result.code).toBe(1)
  expect(JSON.stringify(result)).toMatch(/has Reflector's annotation.*mintonce rotate/)
})

test.each<Row>([
  ['accounts that name a Login without a namespace', login({}, ANYWHERE), ...pair('sha256')],
  ['an account of that name in another namespace', login(), account('db.a', undefined, { namespace: 'db' })],
  ['an account for a Login that is not in the input', login(), account('db.c', 'shop/other')],
  ['the same Login in two namespaces', login(), login({}, { namespace: 'test' })],
  ['a part of the address of accounts that are not in the input', withData({ HOST: '{host}' })],
  ['a part of an address', withData({ HOST: '{host}' }), ...pair('sha256').map(withAddress)],
  ['the same Login twice', login(), login()],
  ['an ordinary Secret', login(), secret({ name: 'tls' }), secret({ namespace: 'test' })],
  ['the Secret as read from a cluster', login(), secret({ uid: '1' })],
  ['an ExternalSecret that adds keys', login(), external('Merge')],
  ['keys that it writes', withData({ URL: 'x' }), workload(env('URL')), workload(volume('username', 'a'))],
  ['the type of a binding', login({ secret: { type: 'servicebinding.io/mysql' } }), workload(env('type'))],
  [
    'a workload in another namespace',
    login(),
    workload(ENV_FROM),
    workload(env('URL'), { namespace: 'test' }),
  ],
  ['a role in the URL', withData({ URL: `${URL_WITHOUT_ROLE}?options=-c role=app` }), ...pair()],
  ['a role in PGOPTIONS', withData({ URL: URL_WITHOUT_ROLE, PGOPTIONS: '-c role=app' }), ...pair()],
  ['accounts of another engine', withData({ URL: URL_WITHOUT_ROLE }), ...pair('sha256')],
  ['a file that changes in the pod', ONE_WITHOUT_RESTART, workload(volume('password'))],
  ['Reloader', NO_RESTART, workload(ENV_FROM, reloader('true'))],
  ['a file that it writes', withData({ pw: '{password}' }), wantsFile('/secrets/pw'), OF_CHART],
  ["a file of the volume's other Secret", login(), wantsFile('/secrets/admin'), OF_CHART],
  ['a file that a Secret outside the input may have', login(), wantsFile('/secrets/pw')],
  ['a file that a ConfigMap may have', login(), wantsFile('/secrets/pw', { configMap: { name: 'chart' } })],
  ['a file in another folder', login(), wantsFile('/etc/pw'), OF_CHART],
  [
    'the same variable in two containers',
    login(),
    workload({ initContainers: env('username').containers, ...env('username') }),
  ],
  ['a mirror that is turned off', login({ secret: mirror('false') })],
  ['the Job of a CronJob', login(), workload(ENV_FROM, ownedBy('CronJob'), 'Job')],
  ['a Job', NO_RESTART, workload(ENV_FROM, {}, 'Job')],
])('it accepts %s', async (_, ...objects) => {
  const { code, stdout, stderr } = await checkAll(...objects)
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  expect(stdout).toContain('Login "orders": ok: ')
  expect(stdout).not.toContain('Login "orders": warning')
})

test('no malformed input makes it throw or print a raw value', async () => {
  const full = login({
    secret: { name: 'orders', type: 'Opaque', labels: { a: 'b' }, data: { URL: URL_WITHOUT_ROLE } },
    rotation: { schedule: '@daily', timeZone: 'UTC', request: 1 },
    restart: false,
  })
  const valid = [full, account('db.a', 'shop/orders'), workload(env('URL'), reloader('a'))]
  for (const objects of sampled(malformed(valid))) {
    const { stdout, stderr } = await checkAll(...objects)
    expect(stdout + stderr).not.toMatch(/undefined|\[object/)
  }
})
