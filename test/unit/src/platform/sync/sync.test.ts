import { beforeEach, describe, expect, test, vi } from 'vitest'
import { adopt } from '../../../../../cli/jobs/adopt-secrets.ts'
import { fail, ok } from '../../../../../src/core/result.ts'
import { seedValue } from '../../../../../src/platform/sync/carry-out.ts'
import { callOver } from '../../../../support/in-memory/app-over.ts'
import { BY, GRACE_MS, TENANT } from '../../../../support/in-memory/sync-cluster.ts'
import {
  ABANDONED,
  type Case,
  cluster,
  history,
  KIND,
  LEFTOVER,
  LONG_AGO,
  land,
  MARKED,
  manyUsers,
  marks,
  NAME,
  NOW,
  putLegacy,
  RELEASE_PATH,
  RESTORED,
  reads,
  reportOf,
  resetCluster,
  runSyncAll,
  secretPath,
  setRules,
  setSchema,
  setSecretMeta,
  setSpec,
  startDeleting,
  WEB,
} from '../../../../support/in-memory/sync-fixture.ts'
import {
  DECLARED_BY,
  declaredByNow,
  encode,
  NOTHING,
  RELEASE,
  type SecretChange,
  SOUND,
  users,
} from '../../../../support/in-memory/sync-place.ts'
import { rules } from '../../../../support/samples/orders.ts'

beforeEach(resetCluster)
beforeEach(() => cluster.orders(users('web')))

/** Syncs, expects one warning and no write, and returns the Event's note. */
async function warning(reason: string) {
  expect(await cluster.sync()).toEqual({ ...NOTHING, warnings: 1 })
  expect(cluster.writes()).toEqual([])
  const regarding = { kind: 'HelmRelease', namespace: TENANT, name: RELEASE }
  expect(cluster.events).toMatchObject([{ type: 'Warning', reason, regarding, isDeduplicated: true }])
  return cluster.events[0]?.note
}

describe('a missing Secret', () => {
  const status = (fields: object) => () => cluster.deployed({ history: [], conditions: [], ...fields })
  const condition = (type: string, value: string) => status({ conditions: [{ type, status: value }] })
  const inline = () => setSpec({ values: { users: { web: { password: 'old' } } } })
  const required = { type: 'object', additionalProperties: { type: 'object', required: ['password'] } }
  const installed = (firstDeployed?: string) => cluster.deployed({ history: [{ version: 1, firstDeployed }] })

  test.each<Case>([
    ['the release is suspended', () => setSpec({ suspend: true })],
    ['the status shows no install', status({ history: null, lastReleaseRevision: 0, conditions: {} })],
    ['the first install is running', condition('Reconciling', 'True')],
    ['Ready is Unknown', condition('Ready', 'Unknown')],
    ['Released is False', condition('Released', 'False')],
    ['the legacy password is empty', () => putLegacy({ web: '' })],
    ['only another user has a legacy password', () => putLegacy({ Web: encode('x') })],
    ['the release is deployed but still new', () => installed(NOW).then(() => cluster.pass(GRACE_MS - 1000))],
  ])('is seeded if %s', async (_, arrange) => {
    await arrange()
    expect(await runSyncAll()).toEqual(reportOf({ releases: 1, synced: 1, created: 1 }))
    const fields = { what: 'created', credential: WEB, namespace: TENANT, by: BY }
    expect(cluster.logged).toContainEqual({ event: 'account_secret', fields })
  })

  test.each<Case>([
    [
      'was created before the grace period',
      () => installed('2026-10-02T09:20:00Z').then(() => cluster.pass(GRACE_MS)),
    ],
    ['was restored with its Helm history', () => installed(LONG_AGO)],
    ['was restored with another account Secret', () => cluster.put('report', LEFTOVER)],
    ['has no install time', () => installed()],
    ['has an inline password', inline],
    ['has an inline password that the schema requires', () => setSchema({ users: required }).then(inline)],
    ['takes unread values', () => setSpec({ valuesFrom: [{ kind: 'Secret', name: 'mine' }] })],
    ['has a legacy password', () => putLegacy()],
    ['has only a failed install', status({ history: [{ version: 1, status: 'failed' }] })],
    ['has an unrecognised history', status({ history: {} })],
    ['has a revision but no history', status({ lastReleaseRevision: 1 })],
    ['is Ready without a history', condition('Ready', 'True')],
    ['is Released without a history', condition('Released', 'True')],
  ])('is not seeded if the deployed release %s', async (_, arrange) => {
    await installed(NOW)
    await arrange()
    expect(await warning('AccountSecretMissing')).toContain(`mintonce seed -n ${TENANT} --release ${RELEASE}`)
  })

  describe('of an old release', () => {
    const SEED = 'credentials.cozystack.io/seed'
    const annotate = (annotations: object) =>
      cluster.admin.change(RELEASE_PATH, ({ metadata }) => Object.assign(metadata, { annotations }))
    beforeEach(() => installed(LONG_AGO))

    test.each([SEED, `apps.cozystack.io-${SEED}`])(
      'is seeded by a full sync if the release has %s',
      async (key) => {
        await annotate({ [key]: 'true' })
        expect(await runSyncAll()).toEqual(reportOf({ releases: 1, synced: 1, created: 1 }))
      },
    )

    test.each(['false', 'True', ''])('is not seeded if the annotation is "%s"', async (value) => {
      await annotate({ [SEED]: value })
      expect(await warning('AccountSecretMissing')).toContain(`its HelmRelease with ${SEED}=true`)
    })

    test.each<Case>([
      ['an inline password', inline],
      ['an inline password that the schema requires', () => setSchema({ users: required }).then(inline)],
      ['unread values', () => setSpec({ valuesFrom: [{ kind: 'Secret', name: 'mine' }] })],
      ['a legacy password', () => putLegacy()],
    ])('is not seeded despite the annotation if the release has %s', async (_, arrange) => {
      await annotate({ [SEED]: 'true' })
      await arrange()
      expect(await warning('AccountSecretMissing')).toContain(`the annotation ${SEED} does not apply`)
    })

    test('is seeded with the annotation, but only admission can add it to valuesFrom', async () => {
      await annotate({ [SEED]: 'true' })
      await setRules({ valuesPath: '_accounts' })
      expect(await cluster.sync()).toEqual({ ...NOTHING, created: [WEB], warnings: 1 })
      expect(cluster.reasons()).toEqual(['ValuesNotWired'])
    })
  })

  test('is not seeded for a platform account, even if the cached definition is older', async () => {
    await cluster.services.definitions.load()
    await setRules({ accounts: [{ kind: 'Static', name: 'web', owner: 'platform' }] })
    expect(await cluster.sync()).toEqual(NOTHING)
  })

  test('is seeded with its own value for up to 256 accounts', async () => {
    await setRules({ format: { name: 'sha256' } })
    await setSpec({ values: manyUsers(257) })
    expect(await warning('AccountRefused')).toBe('spec.values: declares more than 256 accounts')
    await setSpec({ values: manyUsers(256) })
    await cluster.sync()
    expect(new Set((await cluster.secrets()).map(({ data }) => data.password)).size).toBe(256)
  })

  test('is seeded next to invalid users, even for a name that every object has', async () => {
    await putLegacy()
    await setSpec({ values: { users: { bad: [], ...users('__proto__', 'constructor').users } } })
    expect(await cluster.sync()).toEqual({ ...NOTHING, created: [`${RELEASE}.constructor`], warnings: 2 })
    expect(cluster.events[0]?.note).toMatch(/\["bad"\]: must be a map.*likewise: .*"__proto__" does not map/)
  })

  test('is never seeded with a value that Helm would misread', async () => {
    const format = { ...rules.format, canonical: /^a,b$/, derive: async () => 'a,b' }
    const value = (valuesPath?: string) => seedValue({ format, valuesPath }, 'web', cluster.services.deps)
    expect(await value()).toEqual(ok('a,b'))
    expect(await value('_accounts')).toMatchObject(
      fail({ reason: 'value_not_canonical', format: format.name }),
    )
  })
})

describe('an existing Secret', () => {
  test.each<[string, SecretChange]>([
    ['has no owner', { owner: null, more: { immutable: true }, finalizers: ['example.org/x'] }],
    ['has only an owner', { annotation: null }],
    ['is marked for a restore', RESTORED],
    ['still has the mark for a restore', { annotations: RESTORED.annotations }],
    ['is marked as undeclared', MARKED],
    ['does not say which rules declared it', { declaredBy: null }],
    ['was declared by other rules', { declaredBy: 'other' }],
    ['is the seed of a failed create', ABANDONED],
  ])('is adopted once, with its value and record, if it %s', async (_, change) => {
    await cluster.deployed()
    // A legacy password only stops the account from getting a new value.
    if (change !== ABANDONED) await putLegacy()
    const { metadata, ...content } = await cluster.put('web', { ...change, labels: { team: 'a' } })
    expect(await cluster.sync()).toEqual({ ...NOTHING, adopted: [WEB] })
    expect(await cluster.sync()).toEqual(NOTHING)
    const { uid } = (await cluster.admin.get(RELEASE_PATH)).metadata
    const { annotations, resourceVersion: _version, ...kept } = metadata
    const after = await cluster.secret('web')
    expect(after).toMatchObject({ ...content, metadata: { ...kept, ownerReferences: [{ uid }] } })
    expect(after.metadata.annotations).toEqual({
      ...annotations,
      ...marks({ 'release-uid': uid, adopt: undefined, 'undeclared-since': undefined }),
      [DECLARED_BY]: await declaredByNow(cluster.admin),
    })
  })

  test('is refilled in place if it is empty', async () => {
    await cluster.deployed()
    const { uid } = (await cluster.put('web', { value: '' })).metadata
    expect(await cluster.sync()).toEqual({ ...NOTHING, created: [WEB] })
    const annotations = marks({ origin: 'NotIssued', history: expect.stringMatching(/"Create".*"Mint"/) })
    expect((await cluster.secret('web')).metadata).toMatchObject({ uid, annotations })
    expect(await cluster.sync()).toEqual(NOTHING)
  })

  test.each<[string, SecretChange]>([
    ['has another format', { value: 'md5deadbeef' }],
    ['ends in a line break', { value: `${SOUND}\n` }],
    ['is a space', { value: ' ' }],
    ['is not UTF-8', { more: { data: { username: encode('web'), password: '/w==' } } }],
    ['is empty and immutable', { value: '', more: { immutable: true } }],
  ])('is reported but not refilled if its value %s', async (_, change) => {
    await cluster.put('web', change)
    expect(await warning('AccountSecretUnsound')).not.toMatch(/deadbeef|SCRAM/)
    await setSecretMeta('web', { ownerReferences: [] })
    expect(await cluster.sync()).toEqual({ ...NOTHING, adopted: [WEB], warnings: 1 })
  })

  test('is left alone while it is being deleted', async () => {
    await cluster.put('web', { owner: null, value: '' })
    await startDeleting(secretPath('web'))
    expect(await cluster.sync()).toEqual(NOTHING)
  })

  test('is found by name without its labels, and no legacy Secret is read', async () => {
    await cluster.put('web')
    await setSecretMeta('web', { labels: {} })
    expect(await cluster.sync()).toEqual(NOTHING)
    expect(reads().slice(2)).toEqual(['secrets', `${WEB}.account`])
  })
})

describe('a leftover', () => {
  test.each<[string, SecretChange]>([
    ['is owned by another release', { owner: 'gone' }],
    ['names no release', { annotation: null }],
    ['belongs to another user', { username: 'Web' }],
    ['belongs to another kind', { labels: { [KIND]: 'MariaDB' } }],
    ['was revoked', { origin: 'Revoked' }],
    ['was once minted', { annotations: history('Mint') }],
    ['has no history', { annotations: marks({ history: '[]' }) }],
    ['holds no verifier', { value: 'hunter2' }],
  ])('that %s is never reused, and is replaced only before the first install', async (_, change) => {
    const { uid } = (await cluster.put('web', { ...ABANDONED, ...change })).metadata
    await cluster.deployed()
    await warning('AccountSecretLeftover')
    await cluster.deployed({ history: [], conditions: [] })
    expect(await cluster.sync()).toEqual({ ...NOTHING, created: [WEB] })
    expect((await cluster.secret('web')).metadata.uid).not.toBe(uid)
  })

  describe.each([
    ['replaced', LEFTOVER],
    ['reused', ABANDONED],
  ])('is not %s', (_, leftover) => {
    test.each<Case>([
      ['while a legacy password works', () => putLegacy()],
      ['while it is being deleted', () => startDeleting(secretPath('web'))],
    ])('%s', async (_, arrange) => {
      await cluster.put('web', leftover)
      await arrange()
      expect(await warning('AccountSecretLeftover')).toContain(`${WEB}.account`)
    })
  })
})

describe('a Secret that is declared elsewhere', () => {
  const template = { apiVersion: 'cozystack.io/v1alpha1', kind: 'CredentialTemplate', name: WEB, uid: 't' }
  const unowned = { origin: 'NotIssued', owner: null, annotation: null }
  async function putTemplated(change: SecretChange) {
    const { ownerReferences = [] } = (await cluster.put('web', change)).metadata
    await setSecretMeta('web', { ownerReferences: [...ownerReferences, { ...template, controller: true }] })
  }

  test.each<Case>([
    ['a template created it', () => putTemplated(unowned)],
    ['a template took it over', () => putTemplated({})],
    [
      'it declares itself',
      () => cluster.put('web', { ...unowned, annotations: marks({ format: 'sha256' }) }),
    ],
  ])('is never written by a sync, a full sync or adopt if %s', async (_, arrange) => {
    await arrange()
    await warning('AccountSecretForeign')
    await land({ values: {} })
    cluster.pass(GRACE_MS)
    await runSyncAll()
    await adopt(cluster.services.kube, { namespace: undefined, release: undefined }, {})
    expect(cluster.writes()).toEqual([])
  })

  test.each([unowned, {}])(
    "rejects minting and revoking, and points to the platform's API (%#)",
    async (change) => {
      await putTemplated(change)
      const before = await cluster.secrets()
      for (const verb of ['mint', 'revoke']) {
        const { status, body } = await callOver(cluster, 'POST', `credentials/${WEB}/${verb}`)
        expect([status, body.message]).toEqual([409, expect.stringContaining("use the platform's own API")])
      }
      expect(await cluster.secrets()).toEqual(before)
    },
  )
})

test('there is one Event for each reason, which names the first few accounts', async () => {
  await setRules({ valuesPath: '_accounts' })
  await land({ values: manyUsers(9) })
  await cluster.sync()
  expect(cluster.reasons()).toEqual(['AccountSecretMissing', 'ValuesNotWired'])
  expect(cluster.events[0]?.note).toMatch(/^user u0 .*likewise: \S+u1\S+ \S+u2\S+ \S+u3\S+ and 5 more$/)
})

test('a failed source stops all writes and all other warnings', async () => {
  const accounts = ['users', 'more'].map((path) => ({ kind: 'ValuesMap', path }))
  await setRules({ valuesPath: '_accounts', accounts })
  await setSpec({ values: { ...users('web', 'new'), more: [] } })
  await cluster.put('web', { owner: null, value: '' })
  expect(await warning('AccountRefused')).toBe('spec.values.more: must be a map of users, and is a list')
})

test("a sync lists only its own application's Secrets", async () => {
  await cluster.put('web')
  await cluster.put('a', { labels: { [NAME]: 'ledger' } })
  await cluster.put('b', { labels: { [KIND]: 'Bucket' } })
  const list = vi.spyOn(cluster.services.kube, 'listSecrets')
  await cluster.sync()
  expect(await list.mock.results[0]?.value).toMatchObject(
    ok({ items: [{ metadata: { name: `${WEB}.account` } }] }),
  )
})

test.each([
  ['a/b', 'absent'],
  // It could mistake the Secrets of the release `postgres` for its own.
  ['postgres.orders', 'unserved'],
  ['x'.repeat(64), 'unserved'],
])('the release name %j causes no call', async (release, is) => {
  expect(await cluster.outcome(release)).toMatchObject({ is })
  expect(reads()).toEqual([])
})
