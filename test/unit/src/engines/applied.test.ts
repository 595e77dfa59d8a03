import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import { noMetrics } from '../../../../src/core/deps.ts'
import { fail, ok } from '../../../../src/core/result.ts'
import { readCredential } from '../../../../src/credentials/view/view.ts'
import { watchCredentials } from '../../../../src/credentials/view/watch.ts'
import { createEngines } from '../../../../src/engines/applied.ts'
import { parseCredentialRequest } from '../../../../src/handlers/credential-request.ts'
import { scriptedKube } from '../../../support/in-memory/scripted-kube.ts'
import type { Anything } from '../../../support/kube.ts'
import { accountSecret } from '../../../support/samples/orders.ts'

const STORED = {
  namespace: 'a',
  secretName: 'db.web.account',
  resourceVersion: '7',
  username: 'web',
  value: 'the+value',
  at: '2026-01-02T00:00:00Z',
  annotations: {},
}
const metadata = { name: 'db', namespace: 'a' }
const ROLE = { name: 'web', login: true, passwordSecret: { name: STORED.secretName } }

const cluster = (resourceVersion: string) => ({
  Cluster: {
    spec: { managed: { roles: [ROLE] } },
    status: {
      managedRolesStatus: {
        passwordStatus: { web: { resourceVersion } },
      },
    },
  },
})

/** By kind: the one object, or the reason why the list fails. */
function enginesWith(objects: Anything) {
  const seen = { now: 0, lists: 0, measured: [] as unknown[] }
  const engines = createEngines({
    now: () => seen.now,
    timeoutMs: 60_000,
    metrics: { ...noMetrics, applied: (...sample) => seen.measured.push(sample) },
    kube: {
      ...scriptedKube({}).kube,
      getConfigMap: async () => ok(undefined),
      async listEngineObjects({ kind }) {
        seen.lists += 1
        const found = objects[kind] ?? 'kube_not_served'
        return typeof found === 'string'
          ? fail({ reason: found } as Anything)
          : ok({ items: [{ metadata, ...found }], resourceVersion: '1' })
      },
    },
  })
  const check = async (maxAgeMs = 0) =>
    (await engines.check([{ stored: { ...STORED, ...objects.stored } }], maxAgeMs))[0]?.applied
  return { engines, seen, check }
}

test.each([
  ['True Applied', cluster('7')],
  ['False Pending', cluster('6')],
  ['Unknown NotPermitted', { Cluster: 'kube_forbidden' }],
  ['Unknown Unreadable', { ...cluster('7'), DatabaseRole: 'kube_timeout' }],
  ['Unknown NoPassword', { ...cluster('7'), stored: { value: '' } }],
])('%s: %j', async (expected, objects) => {
  const applied = await enginesWith(objects).check()
  expect(`${applied?.status} ${applied?.reason}`).toBe(expected)
})

test('many namespaces cost one list for each kind, and each sees only its own objects', async () => {
  const { engines, seen } = enginesWith(cluster('7'))
  const checked = await engines.check([...'abcd'].map((namespace) => ({ stored: { ...STORED, namespace } })))
  expect([seen.lists, ...checked.map(({ applied }) => applied.status)]).toEqual([
    3,
    'True',
    'Unknown',
    'Unknown',
    'Unknown',
  ])
})

test.each([
  [hash('sha256', ''), 'sha256'],
  ['a'.repeat(32), undefined],
])('without a format annotation, the format is inferred from the value %s', (value, format) => {
  const secret = accountSecret({ data: { username: btoa('web'), password: btoa(value) } })
  expect(readCredential(secret)?.stored).toMatchObject({ hashedAs: format })
})

test('watchers share their reads', async () => {
  const { check, seen } = enginesWith(cluster('7'))
  for (const [now, lists] of [
    [0, 3],
    [499, 3],
    [500, 6],
  ] as const) {
    seen.now = now
    await Promise.all([check(500), check(500)])
    expect(seen.lists).toBe(lists)
  }
})

test('the time until applied is measured once, and only if it is checked in time', async () => {
  const { engines, check, seen } = enginesWith(cluster('7'))
  for (const gap of [400, 60_000]) {
    engines.written(STORED)
    seen.now += gap
    await check()
    await check()
  }
  expect(seen.measured).toEqual([[{ engine: 'cloudnative-pg' }, 0.4]])
})

test('a wait ends before kube-apiserver would time out the request', () => {
  const addressed = { apiVersion: '', name: '', namespace: '' }
  expect(
    parseCredentialRequest(
      new URLSearchParams('timeout=10s'),
      Buffer.from('{"spec":{"waitSeconds":30}}'),
      addressed,
    ),
  ).toMatchObject({ value: { waitMs: 8000 } })
})

test('a watch that does not fit into memory is rejected without reading more pages', async () => {
  const { kube, called } = scriptedKube({
    listSecrets: async () => ok({ items: [accountSecret()], resourceVersion: '1', continue: 'more' }),
  })
  const options = {
    namespace: 'a',
    after: undefined,
    sendsInitialEvents: true,
    isQuiet: false,
    allowsBookmarks: false,
    reserve: () => false,
    signal: new AbortController().signal,
  }
  expect(await watchCredentials({ kube, engines: enginesWith({}).engines }, options)).toEqual(
    fail({ reason: 'overloaded' }),
  )
  expect(called()).toEqual(['listSecrets'])
})
