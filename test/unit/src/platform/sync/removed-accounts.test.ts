import { beforeEach, describe, expect, test, vi } from 'vitest'
import { ok } from '../../../../../src/core/result.ts'
import { hasLanded } from '../../../../../src/platform/sync/release-state.ts'
import { GRACE_MS } from '../../../../support/in-memory/sync-cluster.ts'
import {
  type Case,
  cluster,
  KIND,
  LONG_AGO,
  land,
  MARKED,
  manyUsers,
  NAME,
  OLD,
  RELEASE_PATH,
  RESTORED,
  resetCluster,
  runSyncAll,
  secretPath,
  setLabel,
  setRules,
  setSchema,
  setSpec,
  startDeleting,
  WEB,
} from '../../../../support/in-memory/sync-fixture.ts'
import {
  DEFINITION,
  NOTHING,
  RELEASE,
  type SecretChange,
  UNDECLARED_SINCE,
  users,
} from '../../../../support/in-memory/sync-place.ts'
import type { Anything } from '../../../../support/kube.ts'

beforeEach(resetCluster)
beforeEach(async () => {
  await cluster.orders(users('web'))
  await cluster.deployed()
  await cluster.put('web')
})

const markAt = (time: string, account = 'old') =>
  cluster.changeSecret(account, ({ metadata }) =>
    Object.assign(metadata.annotations, { [UNDECLARED_SINCE]: time }),
  )
const takes =
  (name: string, more = {}) =>
  () =>
    land({ valuesFrom: [{ kind: 'Secret', name, ...more }] })
const source = (path: string) => ({ kind: 'ValuesMap', path })

async function expectRemoval(account = 'old') {
  expect((await cluster.sync()).marked).toEqual([`${RELEASE}.${account}`])
  cluster.pass(GRACE_MS - 1000)
  expect(await cluster.sync()).toMatchObject({ marked: [], deleted: [] })
  cluster.pass(1000)
  expect((await cluster.sync()).deleted).toEqual([`${RELEASE}.${account}`])
}

/** Neither a sync nor a full sync marks the Secret, or deletes it once it has an old mark. */
async function expectKept(account = 'old') {
  for (const arrange of [() => cluster.secret(account), () => markAt(LONG_AGO, account)]) {
    const before = await arrange()
    await cluster.sync()
    await runSyncAll()
    expect(await cluster.secret(account)).toEqual(before)
  }
}

const status = (fields: object) => () => cluster.deployed(fields)
const ready = (fields: object, ...others: object[]) =>
  status({ conditions: [{ type: 'Ready', status: 'True', ...fields }, ...others] })

describe("a removed account's Secret is marked, and deleted after the grace period", () => {
  test.each(['NotIssued', 'Migrated', 'Minted', 'Revoked'])('if its origin is %s', async (origin) => {
    await cluster.put('o-l-d', { origin, username: 'O_l.D' })
    await expectRemoval('o-l-d')
  })

  test('if it was marked for a restore', async () => {
    await cluster.put('old', RESTORED)
    await expectRemoval()
  })

  const reverseFields = ({ spec: { credentials } }: Anything) => {
    credentials.accounts[0] = Object.fromEntries(Object.entries(credentials.accounts[0]).toReversed())
  }
  test.each<Case>([
    [
      'the release takes values from another of its accounts',
      takes(`${WEB}.account`, { targetPath: '_a.x' }),
    ],
    ["the release takes the platform's values", takes('cozystack-values')],
    [
      'Ready has no generation, and Reconciling is False',
      ready({}, { type: 'Reconciling', status: 'False' }),
    ],
    [
      'the labels or the format were edited',
      () => setRules({ secretLabels: {}, format: { name: 'sha256' } }),
    ],
    ['the legacy key was edited', () => setRules({ legacy: { key: 'x' } })],
    ['the schema has a new default', () => setSchema({ size: { type: 'string', default: '1Gi' } })],
    ["a source's fields were reordered", () => cluster.admin.change(DEFINITION, reverseFields)],
    ['an earlier mark is in the future', () => markAt('2026-10-02T09:14:08Z')],
    ...[
      '',
      '1759396447',
      '2026-01-01T00:00:00.000Z',
      '2026-01-01T00:00:00+00:00',
      '2025-13-01T00:00:00Z',
    ].map((time): Case => [`an earlier mark is the invalid "${time}"`, () => markAt(time)]),
  ])('if %s', async (_, arrange) => {
    await cluster.put('old')
    await arrange()
    await expectRemoval()
  })

  test('with a new grace period if edited rules declared the account again in between', async () => {
    await cluster.put('old', MARKED)
    await setRules({ accounts: [source('people')] })
    await setSpec({ values: { people: { old: {} } } })
    expect((await cluster.sync()).adopted).toEqual([OLD])
    await land({ values: {} })
    await expectRemoval()
  })
})

describe("a removed account's Secret is kept", () => {
  const declares = (values: unknown) => () => land({ values })

  test.each<Case>([
    ['the release is suspended', () => land({ suspend: true })],
    ['the release is being deleted', () => startDeleting(RELEASE_PATH).then(() => cluster.deployed())],
    ['the Secret is being deleted', () => startDeleting(secretPath('old'))],
    ['Flux has not observed this generation', status({ observedGeneration: 0 })],
    ['Flux has observed nothing', status({ observedGeneration: undefined })],
    ['the observed generation is a string', status({ observedGeneration: '1' })],
    ['there are no conditions', status({ conditions: undefined })],
    ['Ready is False', ready({ status: 'False' })],
    ['Ready is Unknown', ready({ status: 'Unknown' })],
    ['Ready is about an earlier generation', ready({ observedGeneration: 0 })],
    ['Flux is reconciling', ready({}, { type: 'Reconciling', status: 'True' })],
    ['the release takes a value from it', takes(`${OLD}.account`, { optional: true })],
    ['valuesFrom is not a list', () => land({ valuesFrom: {} })],
    ['another entry is malformed', declares({ users: { web: 'x' } })],
    ['another username is too long', declares(users('x'.repeat(64)))],
    ['the users are a list', declares({ users: ['web'] })],
    ['the values are a string', declares('users')],
    ['there are too many accounts', declares(manyUsers(257))],
    ['another username maps to its name', declares(users('OLD'))],
    ['its username collides with another', declares(users('old', 'Old'))],
  ])('while %s', async (_, arrange) => {
    await cluster.put('old')
    await arrange()
    await expectKept()
  })

  test('while neither the release nor its status has a generation', () => {
    const conditions = [{ type: 'Ready', status: 'True' }]
    expect(hasLanded({ metadata: { name: RELEASE, uid: 'u' }, spec: {}, status: { conditions } })).toBe(false)
  })

  test.each<[string, SecretChange, string?]>([
    ['has another type', { more: { type: 'Opaque' } }],
    ['has another owner', { owner: 'other' }],
    ['names another release', { annotation: 'other' }],
    ['names no release', { owner: null, annotation: null }],
    ['has no origin', { origin: '' }],
    ['has no username', { more: { data: { password: '' } } }],
    ['has a username that does not map to its name', { username: 'web' }],
    ['has a dot too many in its name', {}, 'old.old'],
    ['has the name of a platform account', {}, 'postgres'],
    ['does not say which rules declared it', { declaredBy: null }],
  ])('if it %s', async (_, change, account = 'old') => {
    await cluster.put(account, change)
    await expectKept(account)
  })

  test.each<Case>([
    ['a Secret', takes('users')],
    ['an account Secret of another release', takes(`${RELEASE}-2.web.account`)],
    ['a Secret that only looks like its own', takes(`${WEB}.accounts`)],
    ['a ConfigMap named like the account Secret', takes(`${OLD}.account`, { kind: 'ConfigMap' })],
    ["a ConfigMap named like the platform's values", takes('cozystack-values', { kind: 'ConfigMap' })],
    ["the platform's values at a path", takes('cozystack-values', { targetPath: 'users' })],
    ['a malformed entry', () => land({ valuesFrom: [{ kind: 'Secret', name: 'cozystack-values' }, null] })],
  ])('with a warning if users may come from %s', async (_, arrange) => {
    await cluster.put('old')
    await arrange()
    await expectKept()
    expect(cluster.events[0]?.note).toContain('takes values from references, which are not read')
  })

  test.each([KIND, NAME])('if the label %s of the release changes', async (label) => {
    await cluster.put('old')
    // A sync's list would leave it out, so ignore the selector.
    const { listSecrets } = cluster.services.kube
    vi.spyOn(cluster.services.kube, 'listSecrets').mockImplementation((namespace) =>
      listSecrets(namespace, {}),
    )
    await setLabel(label, 'MariaDB')
    await expectKept()
    expect(JSON.stringify(cluster.events)).toContain('made for an application of another kind or name')
  })

  test('with a warning while the definition has a typo', async () => {
    const { accounts } = (await cluster.admin.get(DEFINITION)).spec.credentials
    await cluster.put('old')
    await setRules({ accounts: accounts.with(0, source('usres')) })
    await expectKept()
    const note = expect.stringMatching(/old.account .* postgres have changed .* likewise: \S+web.account$/)
    expect(cluster.events[0]).toMatchObject({ reason: 'AccountSecretKept', note })
    await setRules({ accounts })
    expect(await cluster.sync()).toEqual({ ...NOTHING, deleted: [OLD] })
  })

  test('if a new default in the schema disables the account', async () => {
    await setSchema({ auth: { type: 'boolean', default: true } })
    await setRules({ accounts: [{ kind: 'Static', name: 'old', when: 'auth' }] })
    await cluster.put('old')
    await setSchema({ auth: { type: 'boolean', default: false } })
    await expectKept()
  })

  test('if the rules have no fingerprint', async () => {
    await cluster.put('old', { declaredBy: null })
    const { value }: Anything = await cluster.services.definitions.read()
    const rulesFor = (kind: string) => ok({ ...value.rulesFor(kind).value, declaredBy: undefined })
    vi.spyOn(cluster.services.definitions, 'read').mockResolvedValue(ok({ ...value, rulesFor }))
    await expectKept()
  })
})

describe('the Event for a removed user', () => {
  test('is sent once, on the application, and names only passwords that someone may know', async () => {
    for (const origin of ['NotIssued', 'Migrated', 'Minted', 'Revoked'])
      await cluster.put(origin.toLowerCase(), { origin })
    await runSyncAll()
    await runSyncAll()
    expect(cluster.events).toMatchObject([
      {
        type: 'Warning',
        reason: 'UserRemoved',
        regarding: { kind: 'Postgres', name: 'orders' },
        note: expect.stringMatching(`"kubectl revoke ${RELEASE}.migrated".*; likewise: ${RELEASE}.minted$`),
      },
    ])
  })

  test('is not sent if the password was revoked first', async () => {
    await cluster.put('old', { origin: 'Revoked' })
    expect((await cluster.sync()).marked).toEqual([OLD])
    expect(cluster.events).toEqual([])
  })

  test('waits until the Secret has been marked', async () => {
    await cluster.put('old')
    cluster.way.add({ when: ({ method }) => method === 'PUT', fault: { answer: 500 }, times: 1 })
    await expect(cluster.sync()).rejects.toThrow('kube_')
    expect(cluster.reasons()).toEqual([])
    await cluster.sync()
    expect(cluster.reasons()).toEqual(['UserRemoved'])
  })
})
