import { beforeEach, describe, expect, test, vi } from 'vitest'
import { fail } from '../../../../../../src/core/result.ts'
import { createDefinitionLookup } from '../../../../../../src/definitions/lookup.ts'
import type { HelmRelease } from '../../../../../../src/k8s/objects.ts'
import { mutate } from '../../../../../../src/platform/sync/admission/mutate.ts'
import { adoptSecrets } from '../../../../../../src/platform/sync/admission/seeding.ts'
import { validate } from '../../../../../../src/platform/sync/admission/validate.ts'
import { type AdmissionRequest, ALLOWED } from '../../../../../../src/platform/sync/admission/verdict.ts'
import { TENANT } from '../../../../../support/in-memory/sync-cluster.ts'
import {
  ABANDONED,
  beforeNext,
  breakRules,
  type Case,
  cluster,
  duplicateDefinition,
  failCalls,
  LEFTOVER,
  MARKED,
  manyUsers,
  marks,
  NOW,
  putLegacy,
  RELEASE_PATH,
  RESTORED,
  reads,
  resetCluster,
  secretPath,
  setRules,
  setSpec,
  startDeleting,
  WEB,
} from '../../../../../support/in-memory/sync-fixture.ts'
import {
  encode,
  RELEASE,
  type SecretChange,
  SOUND,
  UNDECLARED_SINCE,
  users,
} from '../../../../../support/in-memory/sync-place.ts'
import { decode } from '../../../../../support/kube.ts'
import {
  createOf,
  deleteOf,
  newRelease,
  rejectionIn,
  updateOf,
} from '../../../../../support/samples/admission.ts'

beforeEach(resetCluster)

const admit = (review: AdmissionRequest) => validate(cluster.services, review, {})
const refusal = async (review: AdmissionRequest) => rejectionIn(await admit(review))?.join('\n')
const orders = (values: unknown = users('web')) => newRelease('Postgres', 'orders', values)
const withMeta = (release: HelmRelease, change: object) => ({
  ...release,
  metadata: { ...release.metadata, ...change },
})
const warns = (text: string) => ({ is: 'allowed', warnings: [expect.stringContaining(text)] })

describe.each(['a create', 'an update'])('%s that adds accounts', (operation) => {
  let stored: HelmRelease | undefined
  beforeEach(async () => {
    stored = operation === 'an update' ? await cluster.orders({}) : undefined
  })
  const adding = (values: unknown = users('web', 'report')) =>
    stored ? updateOf(stored, { values }) : createOf(orders(values))

  test('seeds them or reuses an abandoned seed, with an owner only if the release is stored', async () => {
    const abandoned = await cluster.put('report', ABANDONED)
    const review = adding()
    expect(await admit(review)).toEqual(ALLOWED)
    const { uid } = review.object?.metadata ?? {}
    const secrets = await cluster.secrets()
    const annotations = marks({
      history: expect.stringContaining(
        `[{"operation":"Create","at":"${NOW}","by":"${review.by}","wrote":{"id"`,
      ),
    })
    expect(secrets).toMatchObject([
      { data: abandoned.data, metadata: { uid: abandoned.metadata.uid } },
      { data: { username: encode('web') }, metadata: { annotations, labels: { 'cnpg.io/reload': 'true' } } },
    ])
    expect(cluster.logged).toHaveLength(2)
    for (const { metadata, data } of secrets) {
      expect(metadata.annotations).toMatchObject(marks({ origin: 'NotIssued', 'release-uid': uid }))
      expect(metadata.ownerReferences?.[0].uid).toBe(stored?.metadata.uid)
      expect(decode(data.password)).toMatch(/^SCRAM-SHA-256\$4096:/)
      for (const value of [data.password, 'SCRAM'])
        expect(JSON.stringify(cluster.logged)).not.toContain(value)
    }
  })

  test('is checked in a dry run, but stores and logs nothing', async () => {
    expect(await admit({ ...adding(), dryRun: true })).toEqual(ALLOWED)
    expect([await cluster.secrets(), cluster.logged]).toEqual([[], []])
    await cluster.put('web', LEFTOVER)
    expect(await refusal({ ...adding(), dryRun: true })).toBeDefined()
  })

  test.each([
    [users('a_b', 'a-b', '-c'), /^spec.users\["a-b"\]: .* map to one account name.*\n.*"-c" does not map/],
    [users('Postgres'), /"Postgres" and "postgres" .* an account of the platform/],
    [users('', 'web'), /^spec.users\[""\]: the username "" is empty$/],
    [{ users: { web: 'hunter2' } }, /^spec.users\["web"\]: must be a map, and is a string$/],
    [{ users: ['web'] }, /^spec.users: must be a map of users, and is a list$/],
    [manyUsers(257), /^spec: declares more than 256 accounts$/],
  ])('is rejected with field errors if the users are invalid (%#)', async (values, message) => {
    expect(await refusal(adding(values))).toMatch(message)
    expect(cluster.writes()).toEqual([])
  })

  test.each<[SecretChange, string]>([
    [{ origin: '' }, 'not written by mintonce; it is left alone: delete it'],
    [{ more: { type: 'Opaque' } }, 'type is not kubernetes.io/basic-auth'],
    [{ origin: 'Minted' }, 'may know its password: delete it, or transfer it with `mintonce adopt`'],
    [{ origin: 'Revoked' }, 'nothing owns it: delete it, or wait until a sweep'],
    [{ username: 'WEB' }, 'belongs to user "WEB"'],
    [{ owner: 'gone' }, 'wait until it has been collected'],
    [{ annotation: null }, 'earlier application of this name: delete it'],
    [{ finalizers: [] }, 'it is being deleted'],
  ])('is rejected before any write if a Secret with %j has the name', async (change, advice) => {
    await cluster.put('web', { ...ABANDONED, ...change })
    if (change.finalizers) await startDeleting(secretPath('web'))
    const message = await refusal(adding())
    expect(message).toContain(advice)
    expect(message).not.toContain(SOUND)
    expect(cluster.writes()).toEqual([])
  })

  test('neither seeds nor reuses a seed for users with a legacy password', async () => {
    await cluster.put('old', ABANDONED)
    await setRules({ legacy: { secretName: '{release}-auth' } })
    await putLegacy({ web: encode('hunter2'), old: encode('hunter2') }, `${RELEASE}-auth`)
    const warnings = ['old', 'web'].map(
      (user) => `user "${user}" has a legacy password in Secret "${RELEASE}-auth": convert it`,
    )
    expect(await admit(adding(users('old', 'web', 'report')))).toEqual({ ...ALLOWED, warnings })
    expect(cluster.writes()).toEqual([`POST secrets/${RELEASE}.report.account`])
    expect(reads().filter((name) => name.endsWith('-auth'))).toHaveLength(1)
  })

  test('seeds only the users without a legacy Secret of their own', async () => {
    await setRules({ legacy: { secretName: '{release}-user-{user}' } })
    await putLegacy({ password: encode('hunter2') }, `${RELEASE}-user-web`)
    expect(await admit(adding(users('web', 'report')))).toMatchObject(warns(`${RELEASE}-user-web`))
    expect(cluster.writes()).toEqual([`POST secrets/${RELEASE}.report.account`])
  })

  test('finds a legacy password under the key that the definition gives', async () => {
    await setRules({ legacy: { key: 'password' } })
    await putLegacy({ password: encode('hunter2') })
    expect(await admit(adding(users('web')))).toMatchObject(warns('has a legacy password'))
  })

  test.each([/definitions/, /helmreleases/, /web.account/, /-credentials/, /^POST/])(
    'is rejected if the call %s fails',
    async (call) => {
      failCalls(call)
      expect(await refusal(adding())).toContain('kube_error')
      expect(await cluster.secrets()).toEqual([])
    },
  )

  const webhook = { clientConfig: { service: { namespace: 'cozy-system', name: 'accounts' } } }
  test.each([
    [{ format: { name: 'md5' } }, 'definition_wrong'],
    [{ format: { kind: 'Webhook', name: 'ldap', webhook } }, 'webhook_failed'],
    [{ accounts: [{ kind: 'Webhook', webhook }] }, 'webhook_failed'],
  ])('is rejected if the definition or its webhook fails (%#)', async (change, reason) => {
    await setRules(change)
    const { kube, deps } = cluster.services
    const webhooks = { hosts: ['.svc'], ask: async () => ({ ok: false, why: 'down' }) as const }
    const definitions = createDefinitionLookup({
      kube,
      now: deps.now,
      maxAgeMs: 0,
      timeoutMs: 5000,
      webhooks,
    })
    expect(await validate({ kube, deps, definitions }, adding(), {})).toMatchObject({
      rejection: { failure: { reason } },
    })
    expect(cluster.writes()).toEqual([])
  })

  test('succeeds if the same review arrives twice at once', async () => {
    const review = adding(users('web'))
    beforeNext('createSecret', () => admit(review))
    expect(await admit(review)).toEqual(ALLOWED)
  })

  test('is rejected if a foreign Secret appears during seeding', async () => {
    beforeNext('createSecret', () => cluster.put('web', { origin: '' }))
    expect(await refusal(adding(users('web')))).toContain('not written by mintonce')
  })

  test('continues from what a failed attempt wrote', async () => {
    failCalls(/^POST/, { answer: 500 }, 1)
    expect(await refusal(adding())).toBe('the account Secrets could not be created: kube_error')
    const [{ data }] = await cluster.secrets()
    expect(await admit(adding())).toEqual(ALLOWED)
    expect(await cluster.secrets()).toHaveLength(2)
    expect((await cluster.secret(decode(data.username))).data).toEqual(data)
  })
})

describe('a create', () => {
  test.each([
    ['has no users', orders({ users: null })],
    ['has no values', newRelease('Postgres', 'orders', undefined)],
    ['has a kind without a definition', newRelease('Kafka', 'orders', users('web'))],
  ])('that %s is allowed without a write', async (_, release) => {
    expect([await admit(createOf(release)), cluster.writes()]).toEqual([ALLOWED, []])
  })

  test.each([
    [{ name: 'postgres-a.b' }, 'metadata.name: must not contain a dot'],
    [{ uid: '' }, 'has no uid yet'],
    [{ namespace: 'nowhere' }, 'namespace "nowhere" does not exist'],
    [{ namespace: 'unreadable' }, 'kube_error'],
  ])('with the metadata %j is rejected', async (change, message) => {
    failCalls(/unreadable$/)
    expect(await refusal({ ...createOf(withMeta(orders(), change)), ...change })).toContain(message)
    expect(cluster.writes()).toEqual([])
  })

  test('for an existing name writes nothing, and is rejected only for new problems', async () => {
    await cluster.orders(users('-a'))
    expect(await admit(createOf(orders(users('-a', 'web'))))).toEqual(ALLOWED)
    expect(await refusal(createOf(orders(users('-a', '-c'))))).toMatch(/^spec.users\["-c"\].*$/)
    await startDeleting(RELEASE_PATH)
    expect([await admit(createOf(orders())), cluster.writes()]).toEqual([ALLOWED, []])
  })

  test('leaves a restored Secret alone until the release is stored', async () => {
    await cluster.put('web', RESTORED)
    expect([await admit(createOf(orders())), cluster.writes()]).toEqual([ALLOWED, []])
  })
})

describe('an update', () => {
  let stored: HelmRelease
  beforeEach(async () => {
    stored = await cluster.orders(users('web'))
  })
  const RESIZE = { values: { ...users('web'), size: 2 } }
  const ADD = { values: users('web', 'old') }

  test('that adds an account back keeps its password, despite a legacy one', async () => {
    const { data } = await cluster.put('old', MARKED)
    await putLegacy({ old: encode('hunter2') })
    expect(await admit(updateOf(stored, ADD))).toEqual(ALLOWED)
    const after = await cluster.secret('old')
    expect([after.data, after.metadata.annotations[UNDECLARED_SINCE]]).toEqual([data, undefined])
  })

  test.each([
    ['seeds it', {}, 1],
    ['respects its legacy password', { old: encode('hunter2') }, 0],
  ])('that adds an account back just after its Secret is deleted %s', async (_, legacy, seeds) => {
    await cluster.put('old', MARKED)
    await putLegacy(legacy)
    beforeNext('updateSecret', () => cluster.admin.remove(secretPath('old')))
    expect(await refusal(updateOf(stored, ADD))).toBeUndefined()
    expect(await cluster.secrets()).toHaveLength(1 + seeds)
  })

  test.each<[string, () => AdmissionRequest | Promise<AdmissionRequest>]>([
    ['an existing account', () => updateOf(stored, RESIZE)],
    ['an existing account that a forged review adds', () => updateOf({ ...stored, spec: {} }, RESIZE)],
    [
      'an account that a late review already had',
      () => updateOf({ ...stored, spec: ADD }, { values: users('old') }),
    ],
    ['a repaired entry', async () => updateOf(await setSpec({ values: { users: { web: 'x' } } }), RESIZE)],
    ['a release that does not exist', () => updateOf(withMeta(stored, { name: 'postgres-no' }), ADD)],
    ['a release with another UID', () => updateOf(withMeta(stored, { uid: 'forged' }), ADD)],
    ['a kind without a definition', () => updateOf(newRelease('Kafka', 'orders', {}), ADD)],
  ])('seeds nothing for %s', async (_, review) => {
    expect([await admit(await review()), cluster.writes()]).toEqual([ALLOWED, []])
    expect(reads()).not.toContain(`${RELEASE}-credentials`)
  })

  test.each([/secrets/, /helmreleases/])(
    'that adds no accounts is allowed if %s cannot be read',
    async (call) => {
      await cluster.services.definitions.load()
      failCalls(call)
      expect(await admit(updateOf(stored, RESIZE))).toEqual(ALLOWED)
    },
  )

  test.each([
    [users('a_b', 'a-b', 'a.b'), users('a_b', 'a-b'), warns('map to one account name'), 0],
    [users('a_b', 'a-b'), users('a_b', 'a-b', 'a.b'), { is: 'rejected' }, 0],
    [{ users: ['web'] }, { users: ['web', 'old'] }, warns('must be a map'), 0],
    [users('-a'), users('-a', 'web'), warns('"-a"'), 1],
  ])('from %j to %j is rejected only for new problems', async (before, values, verdict, seeds) => {
    expect(await admit(updateOf(await setSpec({ values: before }), { values }))).toMatchObject(verdict)
    expect(cluster.writes()).toHaveLength(seeds)
  })

  test.each([RESIZE, { suspend: true }])('of %j asks for adoption, except in a dry run', async (spec) => {
    await cluster.put('web', { owner: null })
    expect(await admit(updateOf(stored, spec))).toEqual({ ...ALLOWED, adopts: true })
    expect(await admit(updateOf(stored, spec, { dryRun: true }))).toEqual(ALLOWED)
  })

  test('seeds and adopts nothing while another source is still broken', async () => {
    await setRules({ accounts: ['users', 'more'].map((path) => ({ kind: 'ValuesMap', path })) })
    await cluster.put('web', { owner: null })
    const broken = await setSpec({ values: { ...users('web'), more: [] } })
    const review = updateOf(broken, { values: { ...ADD.values, more: [] } })
    expect(await admit(review)).toMatchObject(warns('must be a map'))
    await adoptSecrets(cluster.services, review, {})
    expect(cluster.writes()).toEqual([])
  })

  test('warns of a leftover, and adopts only its own Secrets, once', async () => {
    const review = updateOf(await setSpec(ADD), { values: { ...ADD.values, size: 2 } })
    const { data } = await cluster.put('web', { owner: null })
    await cluster.put('old', LEFTOVER)
    expect(await admit(review)).toMatchObject(warns('belongs to an earlier application'))
    await cluster.admin.remove(secretPath('old'))
    await cluster.put('old', ABANDONED)
    await adoptSecrets(cluster.services, review, {})
    await adoptSecrets(cluster.services, review, {})
    expect(cluster.writes()).toEqual([`PUT secrets/${WEB}.account`])
    expect((await cluster.secret('web')).data).toEqual(data)
  })

  test.each<Case>([
    ['"postgres" is wrong', breakRules],
    ['several ApplicationDefinitions', duplicateDefinition],
    ['could not be read', () => failCalls(/definitions/)],
  ])('passes both webhooks with the warning %j, unless it changes values', async (warning, arrange) => {
    await arrange()
    for (const webhook of [validate, mutate]) {
      const verdict = (spec: object) => webhook(cluster.services, updateOf(stored, spec), {})
      expect(await verdict({ suspend: true })).toMatchObject(warns(warning))
      expect(await verdict(RESIZE)).toMatchObject({ is: 'rejected' })
    }
  })

  test.each([{ labels: {} }, { deletionTimestamp: NOW }])(
    'with the metadata %j causes no call',
    async (change) => {
      await cluster.services.definitions.load()
      const review = updateOf(withMeta(stored, change), { values: { users: { web: { password: 'x' } } } })
      expect([await admit(review), await mutate(cluster.services, review, {})]).toEqual([ALLOWED, ALLOWED])
      expect(reads()).toHaveLength(1)
    },
  )

  test('is decided by fresh rules, whatever was cached', async () => {
    await cluster.put('web', { origin: '' })
    expect(await admit(updateOf(stored, RESIZE))).toMatchObject(warns('user "web"'))
    await setRules({ accounts: [{ kind: 'ValuesMap', path: 'people' }] })
    expect(await admit(updateOf(stored, RESIZE))).toEqual(ALLOWED)
  })

  test.each([
    ['validating 8 accounts', validate, {}, 8, 8],
    ['validating 9 accounts', validate, {}, 9, 0],
    ['validating with invalid rules', validate, { accounts: [{ kind: 'Webhook' }] }, 1, 0],
    ['mutating with a valuesPath', mutate, { valuesPath: '_accounts' }, 1, 1],
    ['mutating without one', mutate, {}, 1, 0],
  ])('reads ahead only a few needed Secrets when %s', async (_, webhook, change, count, ahead) => {
    await setRules(change)
    const { definitions, kube } = cluster.services
    await definitions.load()
    const review = updateOf(await setSpec({ values: manyUsers(count) }), { values: manyUsers(count + 1) })
    const getSecret = vi.spyOn(kube, 'getSecret')
    // Without fresh definitions, only the reads ahead happen.
    vi.spyOn(definitions, 'read').mockResolvedValueOnce(fail({ reason: 'kube_expired' }))
    await webhook(cluster.services, review, {})
    expect(getSecret).toHaveBeenCalledTimes(ahead)
    getSecret.mockClear()
    await webhook(cluster.services, review, {})
    const names = getSecret.mock.calls.map(([, name]) => name)
    expect(names).toEqual([...new Set(names)])
  })
})

test('reports the rejection if one seed times out and another is rejected', async () => {
  vi.spyOn(cluster.services.kube, 'createSecret').mockImplementation(async ({ metadata }) =>
    fail({
      reason: metadata.name.includes('.a.') ? 'kube_timeout' : 'kube_forbidden',
      call: 'create Secret',
    }),
  )
  expect(JSON.stringify(await admit(createOf(orders(users('a', 'b')))))).toContain('kube_forbidden')
})

describe('a delete', () => {
  const suspended = newRelease('Postgres', 'orders', {}, { suspend: true })

  test('is rejected only for a suspended application that is not being deleted yet', async () => {
    expect(await refusal(deleteOf(suspended))).toContain('is suspended: resume it first')
    const others = [{ labels: {} }, { deletionTimestamp: NOW }].map((change) => withMeta(suspended, change))
    for (const release of [orders(), ...others]) expect(await admit(deleteOf(release))).toEqual(ALLOWED)
    expect(await mutate(cluster.services, deleteOf(suspended), {})).toEqual(ALLOWED)
  })

  test.each<Case>([
    ['the namespace is being deleted', () => cluster.admin.remove(`/api/v1/namespaces/${TENANT}`)],
    ['the namespace cannot be read', () => failCalls(/tenant-acme$/)],
    ['the definitions cannot be read', () => failCalls(/definitions/)],
    ['the definition is wrong', breakRules],
  ])('of a suspended release is allowed if %s', async (_, arrange) => {
    await arrange()
    expect(await admit(deleteOf(suspended))).toEqual(ALLOWED)
  })
})
