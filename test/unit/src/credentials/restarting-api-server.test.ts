/** A restarting API server answers 403 for a moment. A namespace without rights answers it for good. */
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { runExpire } from '../../../../cli/jobs/expire.ts'
import { fullSync } from '../../../../src/platform/full-sync.ts'
import { declare } from '../../../contract/suite/self-declared.ts'
import { type Rule, statusBody } from '../../../support/in-memory/faults.ts'
import { startMintService } from '../../../support/in-memory/running-mint-service.ts'
import { syncCluster, TENANT } from '../../../support/in-memory/sync-cluster.ts'
import type { Anything } from '../../../support/kube.ts'

const LIST = `namespaces/${TENANT}/credentials`
const WEB = `${LIST}/web`
const ALL_SECRETS = /^GET \/api\/v1\/secrets/
const TENANT_SECRETS = /^GET \/api\/v1\/namespaces\/tenant-acme\/secrets\?/
const BINDINGS = /rolebindings/
const ONE = { expired: 1, failures: [] }
const FORBIDDEN = { expired: 0, failures: [{ reason: 'kube_forbidden' }] }

const matching =
  (pattern: RegExp): Rule['when'] =>
  ({ method, path }) =>
    pattern.test(`${method} ${path}`)

const refuse = (pattern: RegExp, times = Number.POSITIVE_INFINITY): Rule => ({
  when: matching(pattern),
  fault: { answer: 403, body: statusBody(403, 'Forbidden', 'no') },
  times,
})

const listOf = (pattern: RegExp, kind: string, items: readonly object[]): Rule => ({
  when: matching(pattern),
  fault: { answer: 200, body: { kind: `${kind}List`, metadata: { resourceVersion: '1' }, items } },
})

/** The account `web` has a password for a minute, from another process. `chosen` namespaces have the RoleBinding. */
async function start(chosen: readonly string[] = []) {
  const cluster = await syncCluster()
  await declare({ admin: cluster.admin, namespace: TENANT } as Anything, 'web')
  await (await startMintService(cluster)).call(`${WEB}/mint`, { expirationSeconds: 60 })
  const bindings = chosen.map((namespace) => ({
    metadata: { name: 'mintonce:accounts', namespace, uid: 'a', resourceVersion: '1' },
  }))
  cluster.way.add(listOf(BINDINGS, 'RoleBinding', bindings))
  cluster.way.add(listOf(/\/clusters/, 'Cluster', []))
  if (chosen.length > 0) cluster.way.add(refuse(ALL_SECRETS))
  return { pass: cluster.pass, ...(await startMintService(cluster)) }
}

describe.each([
  ['all namespaces', [], ALL_SECRETS],
  ['chosen namespaces', [TENANT], TENANT_SECRETS],
])('a scan in %s', (_, chosen, list) => {
  test('repeats a list at once after one 403, and logs it', async () => {
    const { scan, pass, way, warnings } = await start(chosen)
    pass(60_000)
    way.add(refuse(list, 1))
    expect(await scan()).toEqual(ONE)
    expect(warnings).toMatchObject([{ event: 'kube_refused', call: 'list Secrets', code: 403 }])
  })

  test('fails while a previously allowed list is denied, and revokes the password on the next scan', async () => {
    const { scan, pass, way, warnings, scans } = await start(chosen)
    await scan()
    pass(60_000)
    way.add(refuse(list, chosen.length > 0 ? 2 : 3))
    expect(await scan()).toMatchObject(FORBIDDEN)
    expect([scans.at(-1), warnings]).toMatchObject([{ isComplete: false }, [{ event: 'expiry_failed' }]])
    pass(3000)
    expect(await scan()).toEqual(ONE)
  })

  test('stops failing when the permission is removed permanently', async () => {
    const { scan, pass, way, warnings } = await start(chosen)
    await scan()
    way.add(refuse(list))
    await scan()
    pass(15_000)
    expect([await scan(), warnings.length]).toEqual([{ expired: 0, failures: [] }, 1])
  })
})

test('scans fail for as long as the API server denies everything, and recover immediately', async () => {
  const { scan, pass, way } = await start()
  let isRestarting = true
  way.add({ ...refuse(/./), when: () => isRestarting })
  for (let count = 0; count < 30; count += 1) {
    pass(3000)
    expect(await scan()).toMatchObject(FORBIDDEN)
  }
  isRestarting = false
  expect(await scan()).toEqual(ONE)
})

test('a new process does not mistake the end of a restart for an installation without namespaces', async () => {
  const { scan, pass, way } = await start()
  pass(60_000)
  way.add(refuse(ALL_SECRETS, 2))
  expect(await scan()).toEqual(ONE)
})

test('a persistent failure does not suppress the logging of a new one', async () => {
  const { scan, pass, way, warnings } = await start()
  pass(60_000)
  way.add({ when: matching(/^PUT/), fault: { breaks: 'before' } })
  await scan()
  way.add(refuse(ALL_SECRETS))
  await scan()
  expect(warnings.map(({ failure }) => failure.reason)).toEqual(['write_refused', 'kube_forbidden'])
})

test('a namespace without permissions costs a call a minute, and causes no warning and no alert', async () => {
  const { scan, pass, way, warnings, scans } = await start([TENANT, 'foreign'])
  const foreign = /namespaces\/foreign\//
  way.add(refuse(foreign))
  async function lookFor(minutes: number) {
    const before = way.calls().length
    for (let count = 0; count < minutes * 20; count += 1) {
      pass(3000)
      await scan()
    }
    return [ALL_SECRETS, foreign].map((list) => way.calls().slice(before).filter(matching(list)).length)
  }
  expect(Math.max(...(await lookFor(2)))).toBeLessThanOrEqual(10)
  expect(await lookFor(3)).toEqual([3, 3])
  expect([warnings, scans.filter(({ isComplete }) => !isComplete)]).toEqual([[], []])
})

test.each([
  ['every read', refuse(/^GET/, 4), true],
  ['the write', refuse(/^PUT/, 1), true],
  ['everything, for good', refuse(/./), false],
])('mintonce expire scans once more if the API server denies %s', async (_, rule, succeeds) => {
  const { services, pass, way, warnings } = await start()
  pass(60_000)
  way.add(rule)
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const print = vi.fn()
  const running = runExpire(services.expiry, { print, printError: () => undefined, isPod: true })
  while (!warnings.some(({ event }) => event === 'expiry_failed')) await new Promise(setImmediate)
  await vi.advanceTimersByTimeAsync(3000)
  expect(await running).toBe(succeeds)
  expect(print).toHaveBeenCalledWith(succeeds ? '{"expired":1,"failures":0}' : '{"expired":0,"failures":1}')
})

test.each([
  [LIST, TENANT_SECRETS],
  ['credentials', ALL_SECRETS],
])('a restart does not empty the list of %s', async (path, list) => {
  const { call, way } = await start()
  way.add(refuse(list, 1))
  expect((await call(path)).items).toHaveLength(1)
  way.add(refuse(list, 2))
  expect(await call(path)).toMatchObject({ code: 500, message: expect.stringContaining('may be restarting') })
  expect((await call(path)).items).toHaveLength(1)
})

test('listing and expiry work immediately after a switch to selected namespaces', async () => {
  const { call, way, scan } = await start([TENANT])
  way.add({ ...listOf(ALL_SECRETS, 'Secret', []), times: 1 })
  await scan()
  expect((await call('credentials')).items).toHaveLength(1)
  expect((await call(`${WEB}/mint`, { expirationSeconds: 60 })).status).toHaveProperty('expiresAt')
})

test('a restart does not leave a watch idle', async () => {
  const { call, way, services } = await start()
  const watch = /watch=true/
  way.add(refuse(watch, 1))
  way.add({ when: matching(watch), fault: { answer: 200 }, times: 1 })
  const { signal } = new AbortController()
  expect(await services.kube.watchSecrets(TENANT, { resourceVersion: '1', signal })).toMatchObject({
    ok: true,
  })
  way.add(refuse(watch, 2))
  expect(await call(`${LIST}?watch=true&timeoutSeconds=1`)).toMatchObject({ code: 500 })
})

test('a restart does not make a mint request suggest a RoleBinding', async () => {
  const { call, way } = await start()
  const mint = () => call(`${WEB}/mint`, { expirationSeconds: 60 })
  way.add(refuse(ALL_SECRETS, 1))
  expect((await mint()).status).toHaveProperty('expiresAt')
  way.add(refuse(ALL_SECRETS, 2))
  expect(await mint()).toMatchObject({ code: 500, message: expect.stringContaining('try again') })
})

test("an operator's objects are Unreadable during a restart, and NotPermitted only if that persists", async () => {
  const { call, way, pass } = await start()
  const reason = async () => (await call(WEB)).status.conditions[0].reason
  way.add(refuse(/\/clusters/, 1))
  expect(await reason()).toBe('NotReported')
  way.add(refuse(/\/clusters/))
  expect(await reason()).toBe('Unreadable')
  pass(15_000)
  expect(await reason()).toBe('NotPermitted')
})

test('a restart does not make a CredentialTemplate look deleted', async () => {
  const { services, way } = await start()
  const template = {
    kind: 'CredentialTemplate',
    metadata: { name: 'web', uid: 'a', resourceVersion: '1' },
    spec: {},
  }
  const read = () => services.kube.getCredentialTemplate(TENANT, 'web')
  way.add(refuse(/credentialtemplates/, 1))
  way.add({ when: matching(/credentialtemplates/), fault: { answer: 200, body: template }, times: 1 })
  expect(await read()).toMatchObject({ value: template })
  way.add(refuse(/credentialtemplates/))
  expect(await read()).toMatchObject({ ok: false })
})

test('one 403 does not fail a full sync', async () => {
  const { services, way } = await start()
  way.add(refuse(ALL_SECRETS, 1))
  expect(await fullSync(services, { later: () => undefined })).toMatchObject({ ok: true })
})

test('a forbidden write is not repeated', async () => {
  const { call, way } = await start()
  way.add(refuse(/^PUT/, 1))
  expect(await call(`${WEB}/mint`, {})).toMatchObject({ details: { causes: [{ reason: 'WriteRefused' }] } })
})
