import { expect, test } from 'vitest'
import { fail, ok, type Result } from '../../src/core/result.ts'
import { readAccount } from '../../src/credentials/find-account.ts'
import { createDefinitionLookup } from '../../src/definitions/lookup.ts'
import type { Kube } from '../../src/k8s/kube.ts'
import type { ApplicationDefinition, HelmRelease } from '../../src/k8s/objects.ts'
import { definitionWith } from '../definitions/definition.ts'
import { accountSecret, applicationLabels, CREDENTIAL, release, target } from '../helpers/orders.ts'
import { scriptedKube } from '../helpers/scripted-kube.ts'

const block = {
  format: { kind: 'BuiltIn', name: 'sha256' },
  accounts: [{ kind: 'ValuesMap', path: 'users' }],
}
const serving: Partial<Kube> = {
  getHelmRelease: async () => ok(release),
  listDefinitions: async () => ok([definitionWith(block)]),
  getSecret: async () => ok(accountSecret()),
}

async function read(script: Partial<Kube> = {}) {
  const scripted = scriptedKube({ ...serving, ...script })
  const definitions = createDefinitionLookup({
    kube: scripted.kube,
    now: () => 0,
    maxAgeMs: 0,
    timeoutMs: 5000,
  })
  const resolve = await readAccount({ kube: scripted.kube, definitions }, target, {})
  return { state: await resolve(), scripted }
}

const changed = (metadata: Partial<HelmRelease['metadata']>, spec: object = release.spec): HelmRelease => ({
  metadata: { ...release.metadata, ...metadata },
  spec: { ...spec },
})
const reading = (found: HelmRelease | undefined): Partial<Kube> => ({ getHelmRelease: async () => ok(found) })

test.each<[what: string, script: Partial<Kube>, why: RegExp]>([
  ['there is no release', reading(undefined), /no HelmRelease "postgres-orders"/],
  ['the release is not an application', reading(changed({ labels: {} })), /is not an application/],
  [
    'the release is of another group',
    reading(
      changed({ labels: { ...applicationLabels, 'apps.cozystack.io/application.group': 'example.org' } }),
    ),
    /is not an application/,
  ],
  ['its kind has no definition', { listDefinitions: async () => ok([]) }, /it belongs to a HelmRelease/],
  [
    'its definition has no block',
    { listDefinitions: async () => ok([definitionWith(undefined)]) },
    /kind Postgres have no minted credentials/,
  ],
  [
    'the user is not declared',
    reading(changed({}, { values: { users: { report: {} } } })),
    /declares no account "web"/,
  ],
  ['the release has no values', reading(changed({}, {})), /declares no account "web"/],
  [
    'the values come from elsewhere',
    reading(changed({}, { valuesFrom: [{ kind: 'Secret', name: 'v' }] })),
    /references \(Secret\/v\) are not read/,
  ],
])('when %s there is no credential, and the message says why', async (_, script, why) => {
  expect((await read(script)).state).toEqual(
    fail({ reason: 'credential_not_found', name: CREDENTIAL, why: expect.stringMatching(why) }),
  )
})

const refused = async (): Promise<Result<never>> => fail({ reason: 'kube_timeout', call: 'read' })
test.each(['getHelmRelease', 'listDefinitions', 'getSecret'] as const)(
  'a %s that fails fails the whole',
  async (method) => {
    expect((await read({ [method]: refused })).state).toEqual(fail({ reason: 'kube_timeout', call: 'read' }))
  },
)

test('the three reads go out side by side', async () => {
  const { promise: together, resolve } = Promise.withResolvers<void>()
  let waiting = 0
  const meet =
    <T>(value: T) =>
    async () => {
      waiting += 1
      if (waiting === 3) resolve()
      await together
      return ok(value)
    }
  const { state } = await read({
    getHelmRelease: meet(release),
    listDefinitions: meet<readonly ApplicationDefinition[]>([definitionWith(block)]),
    getSecret: meet(accountSecret()),
  })
  expect(state).toMatchObject({ ok: true })
})

test('CLI-09: an account that a definition no longer has is refused once the list of definitions is 30 seconds old', async () => {
  let accounts: readonly object[] = [{ kind: 'Static', name: 'web' }]
  let now = 1_000_000
  const { kube } = scriptedKube({
    ...serving,
    listDefinitions: async () => ok([definitionWith({ ...block, accounts })]),
  })
  const definitions = createDefinitionLookup({ kube, now: () => now, maxAgeMs: 30_000, timeoutMs: 5000 })
  const stateNow = async () => (await readAccount({ kube, definitions }, target, {}))()
  expect(await stateNow()).toMatchObject({ ok: true })
  accounts = [{ kind: 'Static', name: 'other' }]
  now += 30_000
  expect(await stateNow()).toMatchObject({ ok: false, failure: { reason: 'credential_not_found' } })
})
