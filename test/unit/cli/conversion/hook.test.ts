import { beforeEach, describe, expect, test, vi } from 'vitest'
import {
  Cluster,
  EVENTS,
  HISTORY,
  merged,
  NEIGHBOUR,
  ORDERS,
  PLATFORM,
  RELEASES,
  SECRETS,
  SHOP,
  STARTED_AT,
  TENANT,
  TENANT_READABLE,
} from '../../../support/in-memory/conversion-cluster.ts'

let cluster: Cluster
beforeEach(() => {
  cluster = new Cluster()
})

const ETL = `${EVENTS}.etl`
/** `echo -n hunter2 | sha256sum`. */
const HUNTER2 = 'f52fbd32b2b3b86ff88ef6c490628285f482af15ddcb29541f94bcf526a3f6c7'

describe('one release', () => {
  let uid: string
  beforeEach(async () => {
    uid = (await cluster.install(EVENTS, { etl: 'hunter2' })).metadata.uid
  })
  const UNCHANGED = { accounts: [{ result: 'unchanged' }], skips: [] }

  test('gets an account Secret for its password, and its chart version is recorded', async () => {
    const chart = { kind: 'ClickHouse', chartVersion: '1.0.0' }
    const accounts = [{ username: 'etl', secret: `${ETL}.account`, result: 'converted' }]
    const report = { namespace: TENANT, release: EVENTS, isDone: false, accounts, skips: [], notes: [] }
    expect(await cluster.hookReport()).toEqual({ ...report, ...chart })
    const by = `system:serviceaccount:${PLATFORM}:mintonce-convert-hook`
    expect(await cluster.secret(`${ETL}.account`)).toMatchObject({
      type: 'kubernetes.io/basic-auth',
      data: { username: btoa('etl'), password: btoa(HUNTER2) },
      metadata: {
        labels: { 'reconcile.fluxcd.io/watch': 'Enabled' },
        ownerReferences: [{ kind: 'HelmRelease', uid }],
        annotations: {
          'credentials.cozystack.io/origin': 'Migrated',
          'credentials.cozystack.io/release-uid': uid,
          [HISTORY]: JSON.stringify([{ operation: 'Migrate', at: STARTED_AT, by }]),
        },
      },
    })
    expect(await cluster.entry(EVENTS)).toEqual({ uid, ...chart, at: STARTED_AT })
  })

  test.each([
    [{ history: [{ chartVersion: '3' }, { chartVersion: '2' }] }, '3'],
    [{ history: [], lastAttemptedRevision: '4' }, '4'],
    [{ history: 'x', lastAttemptedRevision: 5 }, ''],
  ])('with the status %j is recorded with version %j', async (status, chartVersion) => {
    await cluster.patchStatus(EVENTS, status)
    await cluster.hook()
    expect(await cluster.entry(EVENTS)).toMatchObject({ chartVersion })
  })

  test('keeps its recorded version after the switch, until it is recreated', async () => {
    await cluster.hookAndSwitch()
    expect(await cluster.hookReport()).toMatchObject({ chartVersion: '2.0.0' })
    expect(await cluster.entry(EVENTS)).toMatchObject({ chartVersion: '1.0.0' })
    const { metadata } = await cluster.recreate(EVENTS)
    await cluster.hook()
    expect(await cluster.entry(EVENTS)).toMatchObject({ uid: metadata.uid, chartVersion: '2.0.0' })
  })

  test('is ignored while it is being deleted', async () => {
    await cluster.patchRelease(EVENTS, { metadata: { finalizers: ['finalizers.fluxcd.io'] } })
    await cluster.admin.remove(`${RELEASES}/${EVENTS}`)
    expect(await cluster.hook()).toMatchObject({ is: 'finished', releases: [] })
  })

  test('is left alone once the job has finished it', async () => {
    await cluster.hook()
    await cluster.patchEntry(EVENTS, { done: STARTED_AT })
    await cluster.admin.remove(`${SECRETS}/${ETL}.account`)
    const before = await cluster.snapshot()
    expect(await cluster.hookReport()).toMatchObject({ isDone: true, accounts: [], skips: [] })
    expect(await cluster.snapshot()).toEqual(before)
  })

  test('loses a recorded skip once the cause is fixed, and keeps those of the job', async () => {
    await cluster.setPassword(EVENTS, 'etl', '')
    await cluster.hook()
    expect(await cluster.jobSkips()).toEqual(['DefinitionMissing', 'PasswordMissing'])
    await cluster.setPassword(EVENTS, 'etl', 'hunter2')
    await cluster.hook()
    expect(await cluster.entry(EVENTS)).toMatchObject({ skipped: [{ cause: 'DefinitionMissing' }] })
  })

  test('has its seed replaced by the working password', async () => {
    await cluster.seed(EVENTS, 'etl')
    expect(await cluster.hookReport()).toMatchObject({ accounts: [{ result: 'replaced' }], skips: [] })
    expect(await cluster.stored(ETL)).toBe(HUNTER2)
    const { annotations } = (await cluster.secret(`${ETL}.account`)).metadata
    expect(annotations['credentials.cozystack.io/origin']).toBe('Migrated')
    expect(JSON.parse(annotations[HISTORY])).toMatchObject([
      { operation: 'Migrate' },
      { operation: 'Create' },
    ])
  })

  test.each(['Minted', 'Revoked', 'Migrated', 'NotIssued'])('keeps an issued Secret: %s', async (origin) => {
    const operation = origin === 'NotIssued' ? 'Mint' : 'Create'
    const annotations = { [HISTORY]: JSON.stringify([{ operation, at: STARTED_AT, by: 'jane' }]) }
    const secret = await cluster.seed(EVENTS, 'etl', origin, { metadata: { annotations } })
    expect(await cluster.hookReport()).toMatchObject(UNCHANGED)
    expect(await cluster.secret(`${ETL}.account`)).toEqual(secret)
  })

  test('keeps a password that is minted between the read and the write', async () => {
    cluster.before(/^POST \S+secrets/, () => cluster.seed(EVENTS, 'etl', 'Minted'))
    expect(await cluster.hookReport()).toMatchObject(UNCHANGED)
    expect(await cluster.stored(ETL)).toBe('unknown')
  })
})

test.each<[string, boolean, () => unknown]>([
  ['has only account Secrets', false, () => {}],
  ['has a plaintext password', true, () => cluster.setPassword(SHOP, 'app', 'hunter2')],
  ['has one in its values', true, () => patchUsers({ app: { password: 'hunter2' } })],
  ['shows the legacy Secret to tenants', true, () => cluster.patchLegacy(SHOP, TENANT_READABLE)],
  ['lacks an account Secret', true, () => patchUsers({ web: {} })],
  ['has no accounts', true, () => patchUsers({ app: null })],
  ['has no chart version', true, () => cluster.patchStatus(SHOP, { history: null })],
  ['cannot be read', true, () => cluster.refuse(/-credentials/, 500, 1)],
])('a release that %s may be on the old chart, and is recorded: %s', async (_, isRecorded, arrange) => {
  await cluster.install(SHOP, { root: 'from-the-chart' }, { values: { users: { app: {} } } })
  await cluster.seed(SHOP, 'app')
  await arrange()
  expect(await cluster.hook()).toMatchObject({ is: 'finished', total: 1 })
  expect((await cluster.entry(SHOP)) !== undefined).toBe(isRecorded)
})

const patchUsers = (users: object) => cluster.patchRelease(SHOP, { spec: { values: { users } } })

describe('a fleet', () => {
  beforeEach(() => cluster.installFleet())

  test('gets only the record and account Secrets for tenants, and a second run changes nothing', async () => {
    const before = await cluster.snapshot()
    await cluster.hook()
    const after = await cluster.snapshot()
    expect(after).toMatchObject(before)
    const added = Object.keys(after).filter((name) => !(name in before))
    const accounts = [ETL, `${SHOP}.app`, `${ORDERS}.report`, `${ORDERS}.web`].map(
      (name) => `${name}.account`,
    )
    expect(new Set(added)).toEqual(new Set([...accounts, 'credential-conversion']))
    cluster.now += 86_400_000
    await cluster.hook()
    expect(await cluster.snapshot()).toEqual(after)
  })

  test('gets the same report from a dry run, which writes nothing', async () => {
    await cluster.setPassword(ORDERS, 'web', '')
    const before = await cluster.snapshot()
    const dry = await cluster.hook({ dryRun: true })
    expect(await cluster.snapshot()).toEqual(before)
    expect(dry).toEqual(await cluster.hook())
  })

  test('can be converted one namespace at a time', async () => {
    await cluster.install('mariadb-other', { till: 'hunter2' }, { namespace: NEIGHBOUR })
    expect(await cluster.hook({ namespace: NEIGHBOUR })).toMatchObject({ total: 1 })
    expect(Object.keys(await cluster.record())).toEqual([`${NEIGHBOUR}.mariadb-other`])
  })

  test('is retried with growing delays, or after the delay that the server asks for', async () => {
    cluster.refuse(/^POST \S+secrets/, 500, 2)
    cluster.before(/^POST \S+secrets/, () =>
      Response.json({}, { status: 429, headers: { 'retry-after': '7' } }),
    )
    expect((await cluster.hook({ concurrency: 1 })).releases).toMatchObject(Array(3).fill({ skips: [] }))
    expect(cluster.calls.filter((call) => /^wait/.test(call))).toEqual(['wait 500', 'wait 1000', 'wait 7000'])
  })

  test.each([
    ['ask who we are', /selfsubjectreviews/, 500],
    ['list HelmReleases', /helmreleases/, 500],
    ['read the record', /configmaps/, 500],
    ['write the record', /^POST \S+configmaps/, 403],
    ['write the record', /secrets/, 401],
  ])('is untouched if the hook cannot %s (%s)', async (what, call, code) => {
    const before = await cluster.snapshot()
    cluster.refuse(call, code)
    expect(await cluster.hook({ concurrency: 1 })).toMatchObject({ is: 'failed', what })
    expect(cluster.calls.filter((each) => call.test(each))).toHaveLength(1)
    expect(await cluster.snapshot()).toEqual(before)
  })

  test.each([/^GET \S+secrets/, /^POST \S+secrets/])('fails if every %s is forbidden', async (call) => {
    cluster.refuse(call, 403)
    const failure = { reason: 'kube_forbidden' }
    expect(await cluster.hook()).toMatchObject({ what: 'read and write account Secrets', failure })
    expect(await cluster.entry(SHOP)).toMatchObject({ skipped: [{}] })
  })

  test('fails if one POST of a Secret gets a 401', async () => {
    cluster.refuse(/^POST \S+secrets/, 401, 1)
    expect(await cluster.hook()).toMatchObject({ is: 'failed', failure: { reason: 'kube_unauthenticated' } })
  })

  test.each([true, false])('stops at the first value that is altered (dry run: %s)', async (dryRun) => {
    const { kube } = cluster.services('hook')
    const createSecret = vi.fn<typeof kube.createSecret>((secret, options) =>
      kube.createSecret(merged(secret, { data: { password: btoa('vault:x') } }), options),
    )
    const result = await cluster.hook({ kube: { ...kube, createSecret }, dryRun, concurrency: 1 })
    expect(result).toMatchObject({ is: 'failed', failure: { reason: 'value_altered', dryRun } })
    expect(createSecret).toHaveBeenCalledOnce()
    const secret = createSecret.mock.calls[0]?.[0].metadata.name
    expect(cluster.logged).toMatchObject([{ event: 'conversion_failed', release: ORDERS, secret }])
  })

  test('keeps the results of an interrupted run', async () => {
    await cluster.setPassword(ORDERS, 'web', '')
    const stop = new AbortController()
    const result = await cluster.hook({ concurrency: 1, signal: stop.signal, onProgress: () => stop.abort() })
    expect(result).toMatchObject({ is: 'interrupted', total: 3, releases: [{ release: ORDERS }] })
    expect(await cluster.entry(ORDERS)).toMatchObject({ skipped: [{ cause: 'PasswordMissing' }] })
    expect(await cluster.hook({ signal: stop.signal })).toEqual({ is: 'interrupted', releases: [], total: 0 })
  })
})

test('no password appears in a log, result, record, Event or request', async () => {
  const passwords = {
    fine: 'Pl41nt3xt-of-fine',
    spaced: '  Pl41nt3xt-of-spaced  ',
    line: 'Pl41nt3xt-of-line\n',
    nul: 'Pl41nt3xt-of\0nul',
    stored: `md5${'f00dface'.repeat(4)}`,
    long: `Pl41nt3xt-of-long${'x'.repeat(1100)}`,
    foreign: 'Pl41nt3xt-of-foreign',
    refused: 'hunter2',
    'a.b': 'Pl41nt3xt-of-a-dot-b',
    'a-b': 'Pl41nt3xt-of-a-b',
  }
  for (const name of [ORDERS, SHOP, EVENTS]) {
    await cluster.install(name, passwords)
    await cluster.createSecret({ metadata: { name: `${name}.foreign.account` } })
  }
  const results = []
  for (const dryRun of [true, false]) {
    cluster.refuse(/^POST \S+secrets .*refused\.account/, 422)
    results.push(await cluster.hook({ dryRun }))
  }
  // The requests include the record and the Events.
  const seen = [JSON.stringify([results, cluster.logged]), ...cluster.calls].join('\n')
  for (const cause of ['PasswordUnconvertible', 'PasswordLooksStored', 'WriteRefused', 'NamesCollide']) {
    expect(seen).toContain(`"note":"${cause}`)
  }
  for (const password of Object.values(passwords)) {
    const encoded = [btoa(password).slice(0, -4), Buffer.from(password).toString('hex')]
    for (const each of [password.trim(), JSON.stringify(password).slice(1, -1), ...encoded]) {
      expect(seen).not.toContain(each)
    }
  }
})
