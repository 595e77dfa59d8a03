import { beforeAll, describe, expect, test } from 'vitest'
import { LOOP_STEP } from '../../../sizes.ts'
import {
  Cluster,
  EVENTS,
  LOSE_RESPONSE,
  NEIGHBOUR,
  SHOP,
} from '../../../support/in-memory/conversion-cluster.ts'
import { nativeHash } from '../../../support/in-memory/fake-mariadb.ts'

/** Its formats have no salt, so every run stores the same values. */
async function beforeHook(): Promise<Cluster> {
  const cluster = new Cluster()
  await cluster.install(EVENTS, { etl: 'one', app: 'two' })
  await cluster.seed(EVENTS, 'etl')
  await cluster.install(SHOP, { till: 'three', 'a.b': 'x', 'a-b': 'x' }, { namespace: NEIGHBOUR })
  await cluster.install('mariadb-books', { clerk: '', owner: 'four\n' })
  await cluster.install('mariadb-lost', { web: 'five' }, { legacy: false })
  return cluster
}

async function beforeJob(): Promise<Cluster> {
  const cluster = new Cluster()
  await cluster.install('mariadb-books', { clerk: 'one' })
  await cluster.install(
    SHOP,
    { app: 'two', root: 'old' },
    { values: { users: { app: { password: 'two' } } } },
  )
  await cluster.install(EVENTS, { etl: 'three', backup: 'old' })
  await cluster.hookAndSwitch()
  cluster.calls.length = 0
  return cluster
}

/** Checks the rotations, and returns every object without UIDs, times, versions, Helm's revisions and new passwords. */
async function endState(cluster: Cluster): Promise<readonly string[]> {
  for (const name of Object.keys(cluster.engines)) await cluster.expectRotatedOnce(name)
  const varies = /^(resourceVersion|generation|managedFields|status|root|backup)$/
  return Object.values(await cluster.snapshot())
    .filter(({ metadata }) => !metadata.name.startsWith('sh.helm.release.'))
    .map((each) => each.note ?? JSON.stringify(each, (key, value) => (varies.test(key) ? '' : value)))
    .map((text) => text.replace(/\w{8}(-\w{4}){3}-\w{12}|2026-[\w:-]+/g, ''))
    .sort()
}

/** The password that an engine accepts is in the legacy Secret or the pending one. */
async function expectNoLockout(cluster: Cluster): Promise<void> {
  const pending = (await cluster.pending()).flatMap(({ password, previous }) => [password, atob(previous)])
  for (const [name, { hash }] of Object.entries(cluster.engines)) {
    expect([...Object.values(await cluster.legacy(name)), ...pending].map(nativeHash)).toContain(hash)
  }
}

describe.each([
  ['hook', beforeHook],
  ['job', beforeJob],
] as const)('the %s locks nobody out and reaches the same state', (part, prepare) => {
  let expected: readonly string[]
  let calls: readonly string[]
  beforeAll(async () => {
    const cluster = await prepare()
    await cluster[part]({ concurrency: 1 })
    expected = await endState(cluster)
    calls = cluster.calls
    expect(calls.length).toBeGreaterThan(25)
  })

  test('when killed after any write, command or wait', async () => {
    for (const [index, call] of calls.entries()) {
      // A kill after a read leaves the same state as a kill before it.
      if (call.startsWith('GET')) continue
      const cluster = await prepare()
      await cluster.kill(part, /./, index + 2)
      await expectNoLockout(cluster)
      await cluster.flux()
      await expectNoLockout(cluster)
      await cluster[part]()
      expect(await endState(cluster), `killed after call ${index + 1}`).toEqual(expected)
    }
  })

  test('when the response to any call is lost', async () => {
    for (let nth = 1; nth <= calls.filter((call) => /^[A-Z]/.test(call)).length; nth += LOOP_STEP) {
      const cluster = await prepare()
      cluster.before(/^[A-Z]/, (count) => count === nth && LOSE_RESPONSE, nth)
      await cluster[part]({ concurrency: 1 })
      await expectNoLockout(cluster)
      await cluster[part]()
      expect(await endState(cluster), `response ${nth} lost`).toEqual(expected)
    }
  })

  test('when killed repeatedly, with several releases in progress', async () => {
    const cluster = await prepare()
    for (let nth = 2; nth < calls.length; nth += 3) await cluster.kill(part, /./, nth, { concurrency: 4 })
    await cluster[part]()
    expect(await endState(cluster)).toEqual(expected)
  })

  test('when two run concurrently', async () => {
    const cluster = await prepare()
    const results = await Promise.all([cluster[part](), cluster[part]()])
    expect(results).toMatchObject([{ is: 'finished' }, { is: 'finished' }])
    expect(await endState(cluster)).toEqual(expected)
  })
})
