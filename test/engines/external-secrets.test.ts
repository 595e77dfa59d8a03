import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { SETTINGS } from '../support/backends/settings.ts'
import { type Aggregated, startAggregated } from '../support/control-plane/aggregated.ts'
import { fillNamespace } from '../support/control-plane/full-namespace.ts'
import { type SecretsOperator, startSecretsOperator } from '../support/control-plane/secrets-operator.ts'
import { edit, read, succeed } from '../support/control-plane/stand-ins.ts'
import { eventually } from '../support/eventually.ts'
import { type Admin, type Anything, adminOf, decode } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import { declareReadmeAccount } from '../support/pages/readme-account.ts'
import { command } from '../support/processes/command.ts'
import { type RunningEntry, startEntry } from '../support/processes/entry.ts'
import { operatorOf } from './operator.ts'
import { type Postgres, startPostgres } from './postgres.ts'

/** Follows the page with the real External Secrets Operator, kube-apiserver and PostgreSQL. */

const PAGE = 'docs/mint-service/gitops-and-webhooks.md'
const NAMESPACE = 'default'
const MINTER = `system:serviceaccount:${NAMESPACE}:orders-minter`
const IN = ['-n', NAMESPACE]
const SECRETS = `/api/v1/namespaces/${NAMESPACE}/secrets`
const EXTERNAL_SECRETS = `/apis/external-secrets.io/v1/namespaces/${NAMESPACE}/externalsecrets`

let aggregated: Aggregated
let onKnative: RunningEntry
let admin: Admin
let engine: Postgres
let cnpg: ReturnType<typeof operatorOf>
let operator: SecretsOperator
let page: Followed
/** The same page, with the flag that it names for Knative. */
let forKnative: Followed
/** Every password that a target Secret has held. */
const passwords = new Set<string>()

beforeAll(async () => {
  aggregated = await startAggregated()
  const { api, plane } = aggregated
  onKnative = await startEntry(api, SETTINGS)
  admin = adminOf(plane.adminFetch)
  await declareReadmeAccount(admin)
  engine = await startPostgres()
  cnpg = operatorOf(engine, admin, ['web'])
  operator = await startSecretsOperator(plane, NAMESPACE)
  page = await follow(PAGE, plane)
  forKnative = await follow(PAGE, plane, (block) =>
    `cd ${page.folder}\n${block}`.replace('--duration', '--audience mintonce $&'),
  )
  const generator = (way: string) => join(page.folder, `examples/external-secrets/generator-${way}.yaml`)
  await edit(
    generator('knative'),
    'http://mintonce.mintonce.svc.cluster.local/',
    `http://127.0.0.1:${onKnative.port}/`,
  )
  await edit(generator('apiservice'), 'https://kubernetes.default.svc/', `${plane.url}/`)
})
afterAll(async () => {
  await page?.remove()
  await forKnative?.remove()
  await operator?.end()
  await cnpg?.end()
  await engine?.stop()
  await onKnative?.stop()
  await aggregated?.stop()
})

/** The number of mints in the function's logs. */
const mints = (): number =>
  [onKnative, aggregated.entry].flatMap(({ output }) => [
    ...output().matchAll(/"operation":"Mint".*"user":"([^"]*)".*"code":201/g),
  ]).length

interface Login {
  readonly username: string
  readonly password: string
  readonly uri: string
}

/** The login in a target Secret. */
async function target(name = 'orders-login'): Promise<Login | undefined> {
  const secret = await admin.find(`${SECRETS}/${name}`)
  if (secret === undefined) return undefined
  const [username, password, uri] = ['username', 'password', 'uri'].map((key) => decode(secret.data[key]))
  if (/^\w{32}$/.test(password ?? '')) passwords.add(password ?? '')
  return { username: username ?? '', password: password ?? '', uri: uri ?? '' }
}

/** Waits until the Secret's login works, and still works once the operator is idle. */
async function loggedIn(): Promise<Login> {
  const isIn = async () => {
    const login = await target()
    return login !== undefined && engine.login(login.username, login.password)
  }
  await eventually('the login in the Secret works', isIn)
  await settled()
  await eventually('the login still works', isIn)
  return (await target()) as Login
}

/** Waits for a new working password, and checks that the old one is refused. */
async function rotated(before: Login): Promise<Login> {
  await eventually('the Secret holds another password', async () => {
    const now = await target()
    return now !== undefined && now.password !== before.password
  })
  const after = await loggedIn()
  expect(after.password).not.toBe(before.password)
  expect(await engine.login(before.username, before.password)).toBe(false)
  return after
}

/**
 * The operator syncs an ExternalSecret a second time if its cache is stale (`shouldRefresh` in
 * externalsecret_controller.go).
 */
function expectMintedOnceOrTwice(before: number): void {
  const more = mints() - before
  expect([1, 2]).toContain(more)
}

let sentinels = 0

/** Waits until the operator is idle. It works in order, so a new ExternalSecret marks the end of its queue. */
async function settled(): Promise<void> {
  sentinels += 1
  const metadata = { name: `sentinel-${sentinels}`, namespace: NAMESPACE }
  const api = 'generators.external-secrets.io/v1alpha1'
  const generatorRef = { apiVersion: api, kind: 'Fake', name: metadata.name }
  await aggregated.plane.apply([
    { apiVersion: api, kind: 'Fake', metadata, spec: { data: { key: 'value' } } },
    { ...externalSecret(metadata.name, { dataFrom: [{ sourceRef: { generatorRef } }] }), metadata },
  ])
  await eventually('the operator is idle', async () => (await target(metadata.name)) !== undefined)
}

const generatorRef = {
  apiVersion: 'generators.external-secrets.io/v1alpha1',
  kind: 'Webhook',
  name: 'orders.web',
}

const externalSecret = (name: string, spec: object): object => ({
  apiVersion: 'external-secrets.io/v1',
  kind: 'ExternalSecret',
  metadata: { name, namespace: NAMESPACE },
  spec: {
    refreshPolicy: 'CreatedOnce',
    refreshInterval: '0s',
    target: { name },
    dataFrom: [{ sourceRef: { generatorRef } }],
    ...spec,
  },
})

async function conditionOf(name: string): Promise<Anything> {
  const { status } = await admin.get(`${EXTERNAL_SECRETS}/${name}`)
  return status?.conditions?.[0]
}

test('on Knative: the operator mints, and the delivered password works', async () => {
  await page.run('#external-secrets-generator-knative')
  await forKnative.run('#external-secrets-its-token')
  expect(await page.run('#external-secrets-secret')).toMatch(/^web$/m)
  const login = await loggedIn()
  expect(login).toMatchObject({ username: 'web', password: expect.stringMatching(/^[A-Za-z0-9]{32}$/) })
  expect(login.uri).toBe(`postgresql://web:${login.password}@orders-rw:5432/app`)
  expectMintedOnceOrTwice(0)
  const { metadata } = await admin.get(`${SECRETS}/orders.web.account`)
  const history = JSON.parse(metadata.annotations['credentials.cozystack.io/history'])
  expect(history[0]).toMatchObject({ operation: 'Mint', by: MINTER })
})

test('a failed token request leaves the old token in place', async () => {
  const minter = `${SECRETS}/orders-minter`
  const { data } = await admin.get(minter)
  await succeed(aggregated.plane, ['delete', 'serviceaccount', 'orders-minter', ...IN])
  await expect(page.run('#external-secrets-its-token')).rejects.toThrow('not found')
  expect((await admin.get(minter)).data).toEqual(data)
  await page.run('#external-secrets-generator-knative')
  await forKnative.run('#external-secrets-its-token')
  expect((await admin.get(minter)).data).not.toEqual(data)
})

test('CreatedOnce: no annotation, label, edit or restart mints again', async () => {
  const before = await target()
  const minted = mints()
  await succeed(aggregated.plane, ['annotate', 'externalsecret', 'orders-login', ...IN, 'force-sync=1'])
  await succeed(aggregated.plane, ['label', 'externalsecret', 'orders-login', ...IN, 'some=label'])
  const spec = { target: { template: { metadata: { labels: { some: 'label' } } } } }
  const patch = ['--type=merge', '-p', JSON.stringify({ spec })]
  await succeed(aggregated.plane, ['patch', 'externalsecret', 'orders-login', ...IN, ...patch])
  await settled()
  await operator.restart()
  await settled()
  expect(mints()).toBe(minted)
  expect(await target()).toEqual(before)
})

test('deleting or editing the Secret causes a new mint', async () => {
  const first = (await target()) as Login
  const before = mints()
  await page.run('#external-secrets-rotation')
  const second = await rotated(first)
  expectMintedOnceOrTwice(before)
  const minted = mints()
  const patch = JSON.stringify({ stringData: { password: 'another' } })
  await succeed(aggregated.plane, ['patch', 'secret', 'orders-login', ...IN, '--type=merge', '-p', patch])
  await eventually('the edit is undone', async () => mints() > minted)
  await rotated(second)
  expectMintedOnceOrTwice(minted)
})

test('the pods are replaced after a rotation, and only then', async () => {
  await succeed(aggregated.plane, ['create', 'deployment', 'orders-api', '--image=orders-api', ...IN])
  const learn = async () => {
    await page.run('#external-secrets-restart')
    const { metadata, spec } = await read(aggregated.plane, 'deployment', 'orders-api', ...IN)
    const seen: string = spec.template.metadata.annotations['orders-login']
    return { generation: metadata.generation as number, seen }
  }
  const first = await learn()
  expect(await learn()).toEqual(first)
  const before = (await target()) as Login
  await page.run('#external-secrets-rotation')
  await rotated(before)
  const second = await learn()
  expect(second.generation).toBe(first.generation + 1)
  const { metadata } = await admin.get(`${SECRETS}/orders-login`)
  expect([second.seen, first.seen === second.seen]).toEqual([metadata.resourceVersion, false])
})

test('behind an APIService: the operator mints through kube-apiserver', async () => {
  const before = (await target()) as Login
  const minted = mints()
  await page.run('#external-secrets-generator')
  await page.run('#external-secrets-its-token')
  await settled()
  expect(mints()).toBe(minted)
  await page.run('#external-secrets-rotation')
  await rotated(before)
  expect(aggregated.entry.output()).toContain(`"user":"${MINTER}"`)
})

test('Periodic: mints at every interval, which invalidates the previous password', async () => {
  const minted = mints()
  const periodic = externalSecret('periodic', { refreshPolicy: 'Periodic', refreshInterval: '1s' })
  await aggregated.plane.apply([periodic])
  await eventually('three mints', async () => mints() >= minted + 3)
  await succeed(aggregated.plane, ['delete', 'externalsecret', 'periodic', ...IN])
  await settled()
  const { username, password } = (await target()) as Login
  await eventually(
    'the first Secret has lost its login',
    async () => !(await engine.login(username, password)),
  )
})

test('OnChange: mints when an annotation changes', async () => {
  await aggregated.plane.apply([externalSecret('on-change', { refreshPolicy: 'OnChange' })])
  await eventually('it is ready', async () => (await conditionOf('on-change'))?.status === 'True')
  await settled()
  const minted = mints()
  await succeed(aggregated.plane, ['annotate', 'externalsecret', 'on-change', ...IN, 'some=thing'])
  await eventually('another mint', async () => mints() > minted)
  await succeed(aggregated.plane, ['delete', 'externalsecret', 'on-change', ...IN])
})

test('a forbidden mint is reported without details, and succeeds once access is restored', async () => {
  const minted = mints()
  await succeed(aggregated.plane, ['delete', 'rolebinding', 'orders-minter', ...IN])
  await aggregated.plane.apply([externalSecret('refused', {})])
  await eventually(
    'it has failed',
    async () => (await conditionOf('refused'))?.reason === 'SecretSyncedError',
  )
  const { message } = await conditionOf('refused')
  expect(message).not.toContain('403')
  expect(await operator.log()).toContain('endpoint gave error 403 Forbidden')
  expect(mints()).toBe(minted)
  await page.run('#external-secrets-generator')
  await eventually('it is ready', async () => (await conditionOf('refused'))?.status === 'True')
  await settled()
  expectMintedOnceOrTwice(minted)
  await succeed(aggregated.plane, ['delete', 'externalsecret', 'refused', ...IN])
})

/** Runs the page's restart commands while the Secret is missing, in a shell without `set -e`. */
async function doesNotReplacePods(): Promise<void> {
  const { kubeconfig, binaries } = aggregated.plane
  const before = await read(aggregated.plane, 'deployment', 'orders-api', ...IN)
  const env = { KUBECONFIG: kubeconfig, PATH: `${dirname(binaries.kubectl)}:${process.env.PATH}` }
  const { code, stderr } = await command('sh', ['-c', codeOf('#external-secrets-restart')], { env })
  expect([code, stderr]).toEqual([1, expect.stringContaining('"orders-login" not found')])
  const after = await read(aggregated.plane, 'deployment', 'orders-api', ...IN)
  expect(after.metadata.generation).toBe(before.metadata.generation)
}

test('a second ExternalSecret with the same generator invalidates the password of the first', async () => {
  const dead = (await target()) as Login
  await page.run('#external-secrets-rotation')
  const first = await rotated(dead)
  const minted = mints()
  await aggregated.plane.apply([externalSecret('second', { target: { name: 'orders-login' } })])
  await eventually('it has failed', async () => (await conditionOf('second'))?.reason === 'SecretSyncedError')
  expect((await conditionOf('second')).message).toBe('target is owned by another ExternalSecret')
  await settled()
  expectMintedOnceOrTwice(minted)
  expect(await target()).toEqual(first)
  await eventually('its login is dead', async () => !(await engine.login(first.username, first.password)))
  await succeed(aggregated.plane, ['delete', 'externalsecret', 'second', ...IN])
})

test('if the Secret cannot be rendered, each attempt mints a password that is never delivered', async () => {
  const minted = mints()
  const template = { data: { password: '{{ .passwort }}' } }
  await aggregated.plane.apply([externalSecret('misspelt', { target: { name: 'misspelt', template } })])
  await eventually('three mints', async () => mints() >= minted + 3)
  expect(await conditionOf('misspelt')).toMatchObject({ status: 'False', reason: 'SecretSyncedError' })
  expect(await target('misspelt')).toBeUndefined()
  await succeed(aggregated.plane, ['delete', 'externalsecret', 'misspelt', ...IN])
})

test('if the Secret cannot be written, each attempt mints a password that is never delivered', async () => {
  const minted = mints()
  const empty = await fillNamespace(aggregated.plane, NAMESPACE)
  await aggregated.plane.apply([externalSecret('no-room', {})])
  await eventually('three mints', async () => mints() >= minted + 3)
  expect(await conditionOf('no-room')).toMatchObject({ status: 'False', reason: 'SecretSyncedError' })
  expect(await target('no-room')).toBeUndefined()
  await succeed(aggregated.plane, ['delete', 'externalsecret', 'no-room', ...IN])
  await empty()
})

test('a recreated ExternalSecret mints again', async () => {
  await succeed(aggregated.plane, ['delete', 'externalsecret', 'orders-login', ...IN])
  const minted = mints()
  expect(await page.run('#external-secrets-secret')).toMatch(/^web$/m)
  // It mints twice if the garbage collector removes the old Secret after the new ExternalSecret has synced.
  expect(mints()).toBeGreaterThan(minted)
})

test('the GitOps example delivers working credentials and then stops minting', async () => {
  await succeed(aggregated.plane, ['delete', 'externalsecret/orders-login', 'secret/orders-minter', ...IN])
  await eventually('the Secret is gone', async () => (await target()) === undefined)
  await doesNotReplacePods()
  const minted = mints()
  const folder = join(page.folder, 'examples/gitops/login-external-secrets')
  await succeed(aggregated.plane, ['apply', '-k', folder])
  const { password, uri } = await loggedIn()
  expect(uri).toBe(`postgresql://web:${password}@orders-rw:5432/app`)
  const total = mints()
  expect(total).toBeGreaterThan(minted)
  await settled()
  expect(mints()).toBe(total)
})

test('every command on the page was run, and no password is in a log', async () => {
  expect(page.left('external-secrets')).toEqual([])
  expect(passwords.size).toBeGreaterThan(4)
  const logs = [await operator.log(), onKnative.output(), aggregated.entry.output()].join('')
  for (const password of passwords) expect(logs.includes(password)).toBe(false)
})
