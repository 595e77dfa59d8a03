import { beforeEach, describe, expect, test, vi } from 'vitest'
import type { Failure } from '../../../../../src/core/failure.ts'
import { fail } from '../../../../../src/core/result.ts'
import { mutate } from '../../../../../src/platform/sync/admission/mutate.ts'
import { validate } from '../../../../../src/platform/sync/admission/validate.ts'
import { syncAll } from '../../../../../src/platform/sync/sync-all.ts'
import { type Rule, statusBody } from '../../../../support/in-memory/faults.ts'
import { BY, GRACE_MS, TENANT } from '../../../../support/in-memory/sync-cluster.ts'
import {
  ABANDONED,
  addApplication,
  beforeNext,
  type Case,
  cluster,
  failCalls,
  KIND,
  LEFTOVER,
  land,
  MARKED,
  manyUsers,
  OLD,
  RELEASE_PATH,
  reads,
  resetCluster,
  runSyncAll,
  secretPath,
  setLabel,
  setSecretMeta,
  setSpec,
  WEB,
} from '../../../../support/in-memory/sync-fixture.ts'
import {
  aboutToDelete,
  encode,
  NOTHING,
  RELEASES,
  type SecretChange,
  UNDECLARED_SINCE,
  users,
} from '../../../../support/in-memory/sync-place.ts'
import { type Anything, decode } from '../../../../support/kube.ts'
import { updateOf } from '../../../../support/samples/admission.ts'

beforeEach(resetCluster)

const mint = (account: string) =>
  cluster.changeSecret(account, ({ data }) => Object.assign(data, { password: encode('minted') }))
const holds = (change: SecretChange) => () =>
  cluster.orders(users('web')).then(() => cluster.put('web', change))

describe('a Secret that is due for deletion', () => {
  beforeEach(() => aboutToDelete(cluster))
  const removeRelease = () => cluster.admin.remove(RELEASE_PATH)

  test.each<Case>([
    ['declares the account again', () => land({ values: users('web', 'old') })],
    ['stops being ready', () => cluster.deployed({ conditions: [] })],
    ['changes its kind', () => setLabel(KIND, 'constructor')],
    ['stops being an application', () => setLabel(KIND, '')],
    ['is deleted', removeRelease],
    ['is recreated', () => removeRelease().then(() => cluster.orders({}).then(() => cluster.deployed()))],
  ])('stays if, during the sync, the release %s', async (_, change) => {
    // Keep the garbage collector out of it.
    await setSecretMeta('old', { ownerReferences: [] })
    beforeNext('listSecrets', change)
    await cluster.outcome()
    expect(await cluster.secret('old')).toBeDefined()
  })

  test('stays if the release cannot be read again', async () => {
    beforeNext('listSecrets', () => failCalls(/helmreleases/))
    await expect(cluster.sync()).rejects.toThrow('kube_error')
    expect(cluster.writes()).toEqual([])
  })

  test.each<Case>([
    ['declared again and minted', () => setSpec({ values: users('web', 'old') }).then(() => mint('old'))],
    ['recreated', () => cluster.admin.remove(secretPath('old')).then(() => cluster.put('old'))],
  ])('stays if it is %s just before the delete', async (_, change) => {
    beforeNext('deleteSecret', change)
    expect((await cluster.sync()).deleted).toEqual([])
    expect(await cluster.secret('old')).toBeDefined()
  })

  describe.each(['secrets', 'helmreleases', 'applicationdefinitions'])('stays if reading %s', (resource) => {
    test.each<[string, Rule['fault']]>([
      ['fails', { answer: 500 }],
      ['is forbidden', { answer: 403, body: statusBody(403, 'Forbidden', 'no') }],
      ['finds no API group', { answer: 404, body: '404 page not found\n' }],
      ['finds no namespace', { answer: 404, body: statusBody(404, 'NotFound', 'namespaces "x" not found') }],
      ['returns an empty object', { answer: 200, body: {} }],
      ['returns another kind', { answer: 200, body: { kind: 'Status', status: 'Success' } }],
      ['loses the connection', { breaks: 'after' }],
    ])('%s', async (_, fault) => {
      await cluster.put('orphan', ABANDONED)
      cluster.pass(GRACE_MS)
      failCalls(new RegExp(`GET .*/${resource}`), fault)
      // A cluster may have no definitions at all.
      const isNormal = resource === 'applicationdefinitions' && 'answer' in fault && fault.answer === 404
      await expect(cluster.sync()).rejects.toThrow(isNormal ? 'unserved' : /^kube_/)
      expect((await runSyncAll()).ok).toBe(isNormal)
      expect([cluster.writes(), cluster.events]).toEqual([[], []])
    })
  })

  test('is deleted once by two concurrent syncs, which also adopt and mark once', async () => {
    await cluster.put('gone')
    await setSecretMeta('web', { ownerReferences: [] })
    await Promise.all([cluster.sync(), cluster.sync()])
    expect(cluster.logged.map(({ fields }) => fields.what).toSorted()).toEqual([
      'adopted',
      'deleted',
      'marked',
    ])
  })
})

test.each([
  ['without a mark', {}],
  ['with an old mark', MARKED],
])('a Secret seeded %s after the release was read survives, and ends unmarked', async (_, change) => {
  await holds({})()
  await cluster.deployed()
  let seeded: Anything
  beforeNext('listSecrets', async () => {
    seeded = await cluster.put('old', { owner: null, origin: 'NotIssued', ...change })
    await land({ values: users('web', 'old') })
  })
  expect((await cluster.sync()).deleted).toEqual([])
  await cluster.sync()
  const { data, metadata } = await cluster.secret('old')
  expect([metadata.uid, data]).toEqual([seeded.metadata.uid, seeded.data])
  expect(metadata.annotations).not.toHaveProperty([UNDECLARED_SINCE])
})

test.each([
  ['validating', validate, ['read', 'getHelmRelease', 'getSecret']],
  ['mutating', mutate, ['read', 'getSecret']],
] as const)(
  'the %s webhook makes the reads for an update in parallel, each once',
  async (_, admit, calls) => {
    await addApplication('ClickHouse', 'shop')
    const release = await cluster.admin.get(`${RELEASES}/clickhouse-shop`)
    await cluster.services.definitions.load()
    const before = reads().length
    // No read ends until all have started, so sequential reads would hang.
    const started: Promise<void>[] = calls.map((call) => {
      const { promise, resolve } = Promise.withResolvers<void>()
      const service: Anything = call === 'read' ? cluster.services.definitions : cluster.services.kube
      const original = service[call]
      vi.spyOn(service, call).mockImplementationOnce(async (...args: unknown[]) => {
        resolve()
        await Promise.all(started)
        return original(...args)
      })
      return promise
    })
    const review = updateOf(release, { values: { users: { web: { readonly: true } } } })
    expect(await admit(cluster.services, review, {})).toMatchObject({ is: 'allowed' })
    expect(reads().slice(before)).toHaveLength(calls.length)
  },
)

test.each([/u9.account$/, /-credentials$/])('nothing is seeded if %s cannot be read', async (path) => {
  await cluster.orders(manyUsers(20))
  failCalls(path)
  await expect(cluster.sync()).rejects.toThrow('kube_error')
  expect(cluster.writes()).toEqual([])
})

test.each([
  ['an adoption', { owner: null }],
  ['a refill', { value: '' }],
])('%s does not overwrite a concurrent mint', async (_, change) => {
  await holds(change)()
  beforeNext('updateSecret', () => mint('web'))
  await cluster.sync()
  expect(decode((await cluster.secret('web')).data.password)).toBe('minted')
})

test('a leftover is not replaced if a mint request replaces it first', async () => {
  await holds(LEFTOVER)()
  beforeNext('deleteSecret', () => cluster.admin.remove(secretPath('web')).then(() => cluster.put('web')))
  expect(await cluster.sync()).toEqual(NOTHING)
  expect(cluster.writes()).toEqual([`DELETE secrets/${WEB}.account`])
})

describe('the first of two writes', () => {
  beforeEach(() => cluster.orders(users('old', 'web')))
  const creates = () => vi.spyOn(cluster.services.kube, 'createSecret')

  test.each(['kube_conflict', 'kube_exists', 'kube_absent'] as const)(
    'is retried after %s',
    async (reason) => {
      creates().mockResolvedValueOnce(fail({ reason }))
      expect(await cluster.sync()).toEqual({ ...NOTHING, created: [WEB, OLD] })
    },
  )

  test('is abandoned after four attempts', async () => {
    const create = creates().mockResolvedValue(fail({ reason: 'kube_exists' }))
    await expect(cluster.sync()).rejects.toThrow('kube_conflict')
    expect(create).toHaveBeenCalledTimes(8)
  })

  test('is not retried if the second fails permanently', async () => {
    creates()
      .mockResolvedValueOnce(fail({ reason: 'kube_exists' }))
      .mockResolvedValueOnce(fail({ reason: 'kube_immutable' }))
    await expect(cluster.sync()).rejects.toThrow('kube_immutable')
  })

  test.each<[Failure, number]>([
    [{ reason: 'kube_quota_exceeded', quota: 'q' }, 1],
    [{ reason: 'kube_invalid', call: 'create' }, 1],
    [{ reason: 'kube_immutable' }, 1],
    [{ reason: 'kube_forbidden', call: 'create' }, 0],
    [{ reason: 'kube_namespace_terminating', namespace: TENANT }, 0],
    [{ reason: 'kube_overloaded', retryAfterSeconds: 1 }, 0],
    [{ reason: 'kube_timeout', call: 'create' }, 0],
  ])('fails the sync with %j, after %i more writes', async (failure, writes) => {
    creates().mockResolvedValueOnce(fail(failure))
    await expect(cluster.sync()).rejects.toThrow(failure.reason)
    expect(cluster.writes()).toHaveLength(writes)
  })

  test('is not sent once the caller has disconnected', async () => {
    const caller = new AbortController()
    beforeNext('createSecret', () => caller.abort())
    expect(await syncAll(cluster.services, { by: BY, signal: caller.signal })).toEqual(
      fail({ reason: 'caller_gone' }),
    )
    expect(await cluster.secrets()).toEqual([])
  })
})

test.each<[...Case, string[]]>([
  ['a seed', () => cluster.orders(users('web')), []],
  ['an adoption', holds({ owner: null }), []],
  ['a mark', () => holds({})().then(() => land({ values: {} })), []],
  ['a delete', () => aboutToDelete(cluster), []],
  ['the first half of a replacement', holds(LEFTOVER), [WEB]],
])('if the response to %s is lost, the next sync does only what is left', async (_, arrange, created) => {
  await arrange()
  failCalls(/^(POST|PUT|DELETE)/, { breaks: 'after' }, 1)
  await expect(cluster.sync()).rejects.toThrow('kube_unreachable')
  expect(await cluster.sync()).toEqual({ ...NOTHING, created })
})
