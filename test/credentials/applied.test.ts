import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import { noMetrics } from '../../src/core/deps.ts'
import { fail, ok } from '../../src/core/result.ts'
import { credentialIn } from '../../src/credentials/view.ts'
import { watchCredentials } from '../../src/credentials/watch.ts'
import { createEngines } from '../../src/engines/applied.ts'
import { parseCredentialRequest } from '../../src/handlers/credential-request.ts'
import type { Anything } from '../contract/kube.ts'
import { accountSecret } from '../helpers/orders.ts'
import { scriptedKube } from '../helpers/scripted-kube.ts'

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
const ROLE = { name: 'web', passwordSecret: { name: STORED.secretName } }

const cluster = (resourceVersion: string, problem?: string, role: object = {}) => ({
  Cluster: {
    spec: { managed: { roles: [{ ...ROLE, ...role }] } },
    status: {
      managedRolesStatus: {
        passwordStatus: { web: { resourceVersion } },
        cannotReconcile: problem && { web: [problem] },
      },
    },
  },
})
const role = (status: object) => ({ DatabaseRole: { spec: ROLE, status } })
const user = (status: string, lastTransitionTime: string) => ({
  User: {
    spec: { passwordHashSecretKeyRef: ROLE.passwordSecret },
    status: { conditions: [{ type: 'Ready', status, lastTransitionTime, message: 'no' }] },
  },
})
const percona = (value: string) => ({
  stored: { annotations: { 'percona.com/db-web-hash': hash('sha256', value) } },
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
  ['True Applied', cluster('7', 'a membership failed')],
  ['False Pending', cluster('6')],
  ['False Pending', cluster('', "password key doesn't exist inside the secret")],
  ['False Failed', cluster('6', 'no')],
  ['Unknown NotReported', cluster('7', '', { ensure: 'absent' })],
  ['Unknown NotReported', cluster('7', '', { passwordSecret: { name: 'other' } })],
  ['Unknown NotReported', { Cluster: { spec: { managed: { roles: [null, 1] } } } }],
  ['True Applied', role({ applied: true, secretResourceVersion: '7' })],
  ['False Pending', role({ applied: true, secretResourceVersion: '6' })],
  ['False Failed', role({ applied: false, secretResourceVersion: '7', message: 'no' })],
  ['False Pending', { ...cluster('7'), ...role({}) }],
  ['Unknown NotReported', user('True', '2026-01-03T00:00:00Z')],
  ['Unknown NotReported', user('False', '2026-01-01T00:00:00Z')],
  ['False Failed', user('False', '2026-01-03T00:00:00Z')],
  ['False Failed', { ...cluster('7'), stored: { hashedAs: 'sha256' } }],
  [
    'False Failed',
    { User: { spec: { passwordSecretKeyRef: ROLE.passwordSecret } }, stored: { hashedAs: 'mysql-native' } },
  ],
  ['True Applied', percona(STORED.value)],
  ['False Failed', { stored: { ...percona(STORED.value).stored, hashedAs: 'sha256' } }],
  ['False Pending', percona('older')],
  ['Unknown NotPermitted', { Cluster: 'kube_forbidden' }],
  ['Unknown Unreadable', { ...cluster('7'), DatabaseRole: 'kube_timeout' }],
  ['Unknown NoPassword', { ...cluster('7'), stored: { value: '' } }],
])('%s: %j', async (expected, objects) => {
  const applied = await enginesWith(objects).check()
  expect(`${applied?.status} ${applied?.reason}`).toBe(expected)
})

test("stored values are redacted from an operator's message", async () => {
  const { check } = enginesWith(
    cluster('6', `'the+value'\n${btoa('the+value')} 'SCRAM-SHA-256$4096:a$b:c' ${'A1'.repeat(20)}`),
  )
  expect((await check())?.message).toBe("Cluster db reports: '***' *** '***' ***")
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
  expect(credentialIn(secret)?.stored).toMatchObject({ hashedAs: format })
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

test('a wait ends before kube-apiserver would cut the call', () => {
  const addressed = { apiVersion: '', name: '', namespace: '' }
  expect(
    parseCredentialRequest(
      new URLSearchParams('timeout=10s'),
      Buffer.from('{"spec":{"waitSeconds":30}}'),
      addressed,
    ),
  ).toMatchObject({ value: { waitMs: 8000 } })
})

test('a watch that does not fit into memory is refused without reading more pages', async () => {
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
  expect(called()).toHaveLength(2)
})
