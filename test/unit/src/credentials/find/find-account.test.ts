import { describe, expect, test } from 'vitest'
import type { Failure } from '../../../../../src/core/failure.ts'
import { fail, ok, type Result } from '../../../../../src/core/result.ts'
import { readAccount } from '../../../../../src/credentials/find/find-account.ts'
import { createDefinitionLookup } from '../../../../../src/definitions/lookup.ts'
import type { Kube } from '../../../../../src/k8s/kube.ts'
import type { ApplicationDefinition, HelmRelease } from '../../../../../src/k8s/objects.ts'
import { createPlatformAccounts } from '../../../../../src/platform/accounts/platform-accounts.ts'
import { scriptedKube } from '../../../../support/in-memory/scripted-kube.ts'
import { definitionWith } from '../../../../support/samples/definition.ts'
import {
  accountSecret,
  applicationLabels,
  CREDENTIAL,
  release,
  target,
} from '../../../../support/samples/orders.ts'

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
  const platformAccounts = createPlatformAccounts({ kube: scripted.kube, definitions })
  const resolve = await readAccount({ kube: scripted.kube, platformAccounts }, target, {})
  return resolve()
}

const changed = (metadata: Partial<HelmRelease['metadata']>, spec: object = release.spec): HelmRelease => ({
  metadata: { ...release.metadata, ...metadata },
  spec: { ...spec },
})
const reading = (found: HelmRelease | undefined): Partial<Kube> => ({ getHelmRelease: async () => ok(found) })

test.each<[what: string, script: Partial<Kube>, why: RegExp]>([
  [
    'the release belongs to another group',
    reading(
      changed({ labels: { ...applicationLabels, 'apps.cozystack.io/application.group': 'example.org' } }),
    ),
    /is not an application/,
  ],
  ['its kind has no definition', { listDefinitions: async () => ok([]) }, /it belongs to a HelmRelease/],
  [
    'the user is not declared',
    reading(changed({}, { values: { users: { report: {} } } })),
    /declares no account "web"/,
  ],
  [
    'the values come from elsewhere',
    reading(changed({}, { valuesFrom: [{ kind: 'Secret', name: 'v' }] })),
    /references \(Secret\/v\) are not read/,
  ],
])('when %s there is no credential, and the message explains why', async (_, script, why) => {
  expect(await read(script)).toEqual(
    fail({ reason: 'credential_not_found', name: CREDENTIAL, why: expect.stringMatching(why) }),
  )
})

const refused = async (): Promise<Result<never>> => fail({ reason: 'kube_timeout', call: 'read' })
test.each(['getHelmRelease', 'listDefinitions', 'getSecret'] as const)(
  'a failed %s fails the lookup',
  async (method) => {
    expect(await read({ [method]: refused })).toEqual(fail({ reason: 'kube_timeout', call: 'read' }))
  },
)

describe('without permission to read HelmReleases', () => {
  const forbidden = { reason: 'kube_forbidden', call: 'get HelmRelease' } as const
  const named = (prefix: string | undefined, rules: unknown, kind = 'Postgres'): ApplicationDefinition => {
    const definition = definitionWith(rules, { kind })
    return { ...definition, spec: { ...definition.spec, release: { prefix } } }
  }

  /** Looks up `postgres-orders.web`, whose Secret declares itself. */
  function readWith(
    definitions: readonly ApplicationDefinition[],
    labels = {},
    failure: Failure = forbidden,
  ) {
    const { metadata, ...secret } = accountSecret()
    const { name, namespace, uid, resourceVersion } = metadata
    const declaration = {
      labels: { 'credentials.cozystack.io/account': 'true', ...labels },
      annotations: { 'credentials.cozystack.io/format': 'sha256' },
    }
    return read({
      getHelmRelease: async () => fail(failure),
      listDefinitions: async () => ok(definitions),
      getSecret: async () =>
        ok({ ...secret, metadata: { name, namespace, uid, resourceVersion, ...declaration } }),
    } as Partial<Kube>)
  }

  test('a Secret declares its account if no kind with accounts has the prefix of its name', async () => {
    const found = await readWith([named('postgres-', undefined), named('redis-', block, 'Redis')])
    expect(found).toMatchObject({ ok: true, value: { declaration: { kind: 'Secret' } } })
  })

  test.each<[string, readonly ApplicationDefinition[], object?]>([
    ['the name has the prefix', [named('postgres-', block)]],
    ['the prefix is empty', [named('', block)]],
    ['the definition has no prefix', [named(undefined, block)]],
    ['the definition is invalid', [named('postgres-', { format: 'wrong' })]],
    ['a second definition of the kind has the prefix', [named('pg-', block), named('postgres-', block)]],
    ['the Secret has the labels of the kind', [named('pg-', block)], applicationLabels],
  ])('a Secret does not declare its account if %s', async (_, definitions, labels) => {
    expect(await readWith(definitions, labels)).toEqual(fail({ ...forbidden, possibleKind: 'Postgres' }))
  })

  test.each<Failure>([
    { ...forbidden, mayBeRestart: true },
    { reason: 'kube_timeout', call: 'get HelmRelease' },
  ])('the prefix does not decide after a failure that may pass: %o', async (failure) => {
    expect(await readWith([named('pg-', block)], {}, failure)).toEqual(fail(failure))
  })
})

test('the three reads are concurrent', async () => {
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
  const state = await read({
    getHelmRelease: meet(release),
    listDefinitions: meet<readonly ApplicationDefinition[]>([definitionWith(block)]),
    getSecret: meet(accountSecret()),
  })
  expect(state).toMatchObject({ ok: true })
})

test('an account removed from a definition is rejected within 30 seconds', async () => {
  let accounts: readonly object[] = [{ kind: 'Static', name: 'web' }]
  let now = 1_000_000
  const { kube } = scriptedKube({
    ...serving,
    listDefinitions: async () => ok([definitionWith({ ...block, accounts })]),
  })
  const definitions = createDefinitionLookup({ kube, now: () => now, maxAgeMs: 30_000, timeoutMs: 5000 })
  const platformAccounts = createPlatformAccounts({ kube, definitions })
  const stateNow = async () => (await readAccount({ kube, platformAccounts }, target, {}))()
  expect(await stateNow()).toMatchObject({ ok: true })
  accounts = [{ kind: 'Static', name: 'other' }]
  now += 30_000
  expect(await stateNow()).toMatchObject({ ok: false, failure: { reason: 'credential_not_found' } })
})
