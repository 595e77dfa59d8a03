/** The job deletes no plaintext that a chart, or an account without a verifier of it, still needs. */
import { beforeEach, describe, expect, test } from 'vitest'
import { DEFINITION_ANNOTATION } from '../../../../src/definitions/block.ts'
import {
  Cluster,
  EVENTS,
  HISTORY,
  merged,
  NEIGHBOUR,
  ORDERS,
  SECRETS,
  SHOP,
  STARTED_AT,
  TENANT,
} from '../../../support/in-memory/conversion-cluster.ts'
import { nativeHash } from '../../../support/in-memory/fake-mariadb.ts'
import { wiringOf } from '../../../support/samples/wiring.ts'

let cluster: Cluster
beforeEach(() => {
  cluster = new Cluster()
})

const jobReport = async () => (await cluster.job()).releases[0]

describe('a release whose chart takes the verifiers as values', () => {
  const PASSWORDS = { etl: 'hunter2', web: 'hunter3', backup: 'backup-of-old' }
  const values = { users: { etl: { password: 'hunter2' }, web: {} } }
  async function wire(...usernames: string[]) {
    await cluster.patchRelease(EVENTS, { spec: { valuesFrom: wiringOf(EVENTS, usernames) } })
  }
  beforeEach(async () => {
    await cluster.install(EVENTS, PASSWORDS, { values })
    await cluster.hookAndSwitch()
  })

  test.each([
    [[], 'users "etl", "web"'],
    [['etl'], 'user "web"'],
  ])('keeps every password while `valuesFrom` names only %j', async (wired, named) => {
    await wire(...wired)
    const skips = [{ cause: 'NotWired', message: expect.stringContaining(`(${named})`) }]
    expect(await jobReport()).toMatchObject({ skips })
    expect((await cluster.job({ dryRun: true })).releases).toMatchObject([{ skips, keys: [] }])
    expect([await cluster.legacy(EVENTS), await cluster.values(EVENTS)]).toEqual([PASSWORDS, values])
  })

  test('is still skipped after another hook, and is finished once it is wired', async () => {
    await wire()
    await cluster.job()
    await cluster.hook()
    expect((await cluster.entry(EVENTS)).skipped).toMatchObject([{ cause: 'NotWired' }])
    await wire('etl', 'web')
    expect(await jobReport()).toMatchObject({ skips: [], keys: ['etl', 'web'], rotated: ['backup'] })
  })
})

describe('a new chart version', () => {
  /** Stores the deployed revision as Helm does. */
  async function deploy(name: string, revision: object | string, namespace = TENANT) {
    const [newest] = (await cluster.release(name)).status.history
    await cluster.patchStatus(name, { storageNamespace: namespace })
    await cluster.storeRevision({ metadata: { name, namespace } }, newest.version, revision)
  }
  const loseRevision = (name: string) => cluster.admin.remove(`${SECRETS}/sh.helm.release.v1.${name}.v2`)
  const NAMED = { namespace: TENANT, release: ORDERS }
  async function upgrade(name: string) {
    await cluster.install(name, { web: 'hunter2' })
    await cluster.hookAndSwitch()
  }
  const template = (text: string) => ({ chart: { templates: [{ data: btoa(text) }] } })
  const OLD = { manifest: 'stringData: {web: hunter2}', ...template('{{ .Values.users }}') }
  const NAMES_SECRET = `passwordSecret: {name: ${ORDERS}.web.account}`

  test.each([
    [ORDERS, TENANT],
    [ORDERS, NEIGHBOUR],
    [EVENTS, TENANT],
  ])('of %s is not a switch if the revision in %s uses no account Secret', async (name, namespace) => {
    await upgrade(name)
    await deploy(name, OLD, namespace)
    const message = expect.stringContaining('the chart uses no account Secret')
    expect(await jobReport()).toMatchObject({ skips: [{ cause: 'NotSwitched', message }] })
    expect(await cluster.legacy(name)).toEqual({ web: 'hunter2' })
    expect(JSON.stringify([cluster.logged, await cluster.record()])).not.toContain('hunter2')
  })

  test.each([
    ['a manifest names an account Secret', ORDERS, { manifest: NAMES_SECRET }],
    ["one of Helm's hooks names it", ORDERS, { ...OLD, hooks: [{ manifest: NAMES_SECRET }] }],
    ['a template reads `valuesPath`', EVENTS, template('{{ .Values._accounts }}')],
  ])('is a switch if %s', async (_, name, revision) => {
    await upgrade(name)
    await deploy(name, revision)
    expect(await jobReport()).toMatchObject({ skips: [], isSecretDeleted: true })
  })

  test.each([
    ['is missing', () => loseRevision(ORDERS)],
    ['is in an unknown format', () => deploy(ORDERS, btoa('not gzip'))],
  ])("keeps the passwords if Helm's record %s, until the release is named", async (_, spoil) => {
    await upgrade(ORDERS)
    await spoil()
    for (const options of [{}, { namespace: TENANT }, { dryRun: true }])
      expect(await cluster.jobSkips(options)).toEqual(['ChartUnchecked'])
    await cluster.hook()
    expect((await cluster.entry(ORDERS)).skipped).toMatchObject([{ cause: 'ChartUnchecked' }])
    expect(await cluster.legacy(ORDERS)).toEqual({ web: 'hunter2' })

    expect(await cluster.jobSkips(NAMED)).toEqual([])
    expect(await cluster.legacy(ORDERS)).toBeUndefined()
  })

  test('naming a release leaves the others alone, also one of that name in another namespace', async () => {
    await cluster.install(SHOP, { web: 'hunter2' })
    await cluster.install(ORDERS, { web: 'hunter2' }, { namespace: NEIGHBOUR })
    await upgrade(ORDERS)
    expect(await cluster.job(NAMED)).toMatchObject({ releases: [NAMED], elsewhere: 2 })
  })

  test('naming a release does not override a revision that uses no account Secret', async () => {
    await upgrade(ORDERS)
    await deploy(ORDERS, OLD)
    expect(await cluster.jobSkips(NAMED)).toEqual(['NotSwitched'])
  })

  test('a finished release need not be named again while a platform password awaits its rotation', async () => {
    await cluster.install(ORDERS, { web: 'hunter2', postgres: 'hunter3' }, { values: { users: { web: {} } } })
    await cluster.hookAndSwitch()
    await loseRevision(ORDERS)
    await cluster.job(NAMED)
    expect(await jobReport()).toMatchObject({ skips: [], notRotated: ['postgres'] })
  })

  test('is a switch if the definition declares that the chart finds its Secrets in its own way', async () => {
    cluster.define({ credentials: { chartNamesSecrets: true } })
    await upgrade(ORDERS)
    await deploy(ORDERS, OLD)
    expect(await jobReport()).toMatchObject({ skips: [], isSecretDeleted: true })
  })

  describe('of a kind whose accounts only a file declares', () => {
    const jobSkips = () => cluster.jobSkips({ files: cluster.files, ...NAMED })
    beforeEach(async () => {
      await upgrade(ORDERS)
      await cluster.patchDefinition('postgres', { credentials: null })
    })

    test("keeps the passwords without Helm's record, until the cluster declares the accounts", async () => {
      await loseRevision(ORDERS)
      expect(await jobSkips()).toEqual(['NotWired'])
      expect(await cluster.legacy(ORDERS)).toEqual({ web: 'hunter2' })
      await cluster.switchCharts()
      expect(await jobSkips()).toEqual([])
    })

    test('is a switch if a manifest names an account Secret', async () => {
      await deploy(ORDERS, { manifest: NAMES_SECRET })
      expect(await jobSkips()).toEqual([])
      expect(await cluster.secret(`${ORDERS}-credentials`)).toBeUndefined()
    })
  })

  test("proves nothing while Helm's record cannot be read", async () => {
    await upgrade(ORDERS)
    await deploy(ORDERS, OLD)
    cluster.refuse(/sh\.helm\.release/, 403)
    expect(await cluster.jobSkips()).toEqual(['ReadFailed'])
    expect(await cluster.legacy(ORDERS)).toEqual({ web: 'hunter2' })
  })
})

describe('an account Secret that has lost the converted password', () => {
  const ACCOUNT = `${SECRETS}/${SHOP}.app.account`
  const refill = (earlier: string) => {
    const history = ['Create', earlier].map((operation) => ({ operation, at: STARTED_AT, by: 'somebody' }))
    const annotations = { 'credentials.cozystack.io/origin': 'NotIssued', [HISTORY]: JSON.stringify(history) }
    return cluster.patch(ACCOUNT, { metadata: { annotations }, data: { password: btoa(nativeHash('seed')) } })
  }

  test.each([
    ['was deleted', () => cluster.admin.remove(ACCOUNT), 'hunter2'],
    ['was emptied, and refilled by a sync', () => refill('Migrate'), 'hunter2'],
    ['was revoked before that', () => refill('Revoke'), 'seed'],
  ])('and %s ends up with the correct password', async (_, spoil, password) => {
    await cluster.install(SHOP, { app: 'hunter2' })
    await cluster.hookAndSwitch()
    await spoil()
    expect(await jobReport()).toMatchObject({ skips: [], isSecretDeleted: true })
    expect(await cluster.stored(`${SHOP}.app`)).toBe(nativeHash(password))
  })
})

test('`root` is rotated only after the key `users.root` is removed, or the chart would restore its password', async () => {
  const values = { users: { app: {}, root: { password: 'root-of-old' } } }
  await cluster.install(SHOP, { app: 'hunter2', root: 'root-of-old' }, { values })
  await cluster.hookAndSwitch()
  expect(await jobReport()).toMatchObject({ skips: [{ cause: 'NameReserved' }], rotated: [] })
  expect(await cluster.legacy(SHOP)).toEqual({ root: 'root-of-old' })
  expect((await cluster.events()).at(-1).note).toContain("remove the key from the application's values")

  await cluster.patchRelease(SHOP, { spec: { values: { users: { root: null } } } })
  expect(await cluster.jobSkips()).toEqual([])
  await cluster.expectRotatedOnce(SHOP)
})

test("Redis's `<release>-auth` is converted and deleted", async () => {
  const legacy = { metadata: { name: 'redis-cache-auth' } }
  await cluster.install('redis-cache', { password: 'hunter2' }, { values: {}, legacy })
  await cluster.hookAndSwitch()
  expect(await jobReport()).toMatchObject({ skips: [], keys: ['password'], isSecretDeleted: true })
  expect(await cluster.stored('redis-cache.default')).toBe('hunter2')
  expect(await cluster.secret('redis-cache-auth')).toBeUndefined()
})

test('the hook and the job read a block from the annotation', async () => {
  await cluster.install(ORDERS, { web: 'hunter2' })
  cluster.files = cluster.files.slice(0, 1).map((file) => {
    const annotations = { [DEFINITION_ANNOTATION]: JSON.stringify(file.definition.spec.credentials) }
    return merged(file, { definition: { metadata: { annotations }, spec: { credentials: null } } })
  })
  await cluster.hookAndSwitch()
  expect(await cluster.jobSkips()).toEqual(['DefinitionMissing'])
  const { annotations } = cluster.files[0]?.definition.metadata ?? {}
  await cluster.patch('/apis/cozystack.io/v1alpha1/applicationdefinitions/postgres', {
    metadata: { annotations },
  })
  expect(await jobReport()).toMatchObject({ skips: [], isSecretDeleted: true })
})
