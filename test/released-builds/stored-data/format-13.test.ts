/**
 * An upgrade from format 13 and back, on a real API server, PostgreSQL and MariaDB: passwords that an end date, a block or a
 * deletion has ended, inherited TLS, accepted bypasses and restored Logins. The tests build on each other.
 */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import type { Login } from '../../support/databases/server.ts'
import { loaderOf } from '../../support/fixtures.ts'
import { decode } from '../../support/kube.ts'
import {
  accountIn,
  clusterId,
  dumpOf,
  ENDED,
  logins,
  nameOf,
  type StoredEndedAccess,
  statuses,
  storedEndedAccess,
  WORKING,
} from '../../support/samples/stored-ended-access.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { deliverOnce, issue } from '../calls.ts'
import { type RealCluster, startRealCluster } from '../control-plane.ts'
import { onDemand } from '../on-demand.ts'
import { createAdminSecret, credentialsIn, type Operator, startOperator } from '../operator.ts'
import { recordWrites, SOON } from '../stored-server.ts'
import {
  changeRotation,
  expectFieldsKept,
  expectQuietSideBySide,
  restoreSite,
  type StoredSite,
  urlOf,
} from '../stored-site.ts'

type Site = StoredSite & { readonly stored: StoredEndedAccess }

const LOGIN_SEEN = 'delivery.credentials.cozystack.io/login-seen'
const TLS_CA = 'credentials.cozystack.io/tls-ca'
const ALL_ENDED = Object.values(ENDED).flat()

const getCluster = onDemand(startRealCluster)
const servers = {
  // The dump records who granted each role, which PostgreSQL 15 cannot restore.
  postgresql: onDemand(() => startPostgresql('conda-forge')),
  mariadb: onDemand(startMariadb),
}

let cluster: RealCluster
let today: Operator
const sites: Site[] = []
const operators: Operator[] = []

const allSets = () => sites.flatMap(({ sets }) => sets)
const siteOn = (engine: string) => sites.find(({ stored }) => stored.engine === engine) as Site
const pathOf = ({ set }: Site, suffix = '') => urlOf(set) + suffix
const readStatus = async (site: Site, suffix?: string) =>
  (await cluster.admin.get(pathOf(site, suffix))).status
const loginOf = (name: string) => logins[name] ?? expect.unreachable(`the fixture has no Login ${name}`)

async function start(version: Version): Promise<Operator> {
  const operator = await startOperator(cluster, version, { sets: allSets() })
  operators.push(operator)
  return operator
}

const admits = ({ server }: Site, { username, password = '' }: Pick<Login, 'username'> & Partial<Login>) =>
  server.admits(username, password)

async function readDelivered(name: string): Promise<Login> {
  const { data } = await cluster.admin.get(urlOf(loginOf(name).loginSecret))
  return { username: decode(data.username), password: decode(data.password) }
}

/** Expects that exactly the stored passwords that worked still do. */
async function expectSameAccess(): Promise<void> {
  for (const site of sites) {
    const working: string[] = []
    for (const suffix of [...WORKING, ...ALL_ENDED])
      if (await admits(site, accountIn(site.stored, suffix))) working.push(suffix)
    expect(working, site.stored.engine).toEqual(WORKING)
    for (const name of site.loginNames) expect(await admits(site, await readDelivered(name)), name).toBe(true)
    expect(await admits(site, loginOf(nameOf(site.stored)).previous)).toBe(false)
  }
}

async function expectSameTls(): Promise<void> {
  for (const site of sites) {
    expect(await readStatus(site)).toMatchObject({ inheritedClientTLS: 'verify-full' })
    expect(await readStatus(site, '-plain')).toMatchObject({ needsClientTLS: true })
    const readTls = async (suffix: string) =>
      (await cluster.admin.get(`${credentialsIn('db')}/${nameOf(site.stored)}${suffix}`)).spec.tls?.mode
    expect([await readTls('.contractor'), await readTls('-plain.legacy')]).toEqual(['verify-full', undefined])
  }
  const { server, stored } = siteOn('mariadb')
  async function connectInPlaintext(suffix: string): Promise<void> {
    const { username, password = '' } = accountIn(stored, suffix)
    ;(await server.connect(username, password, { usesTls: false })).close()
  }
  await connectInPlaintext('-plain.legacy')
  await expect(connectInPlaintext('.contractor')).rejects.toThrow('Access denied')
}

beforeAll(async () => {
  cluster = await getCluster()
  const { admin, plane } = cluster
  await cluster.install('today')
  await admin.create('/api/v1/namespaces', { metadata: { name: 'shop' } })
  const { metadata } = await admin.get('/api/v1/namespaces/kube-system')
  const inThisCluster = (text: string) => text.replaceAll(clusterId, metadata.uid)

  for (const samples of storedEndedAccess) {
    const server = await servers[samples.engine]()
    const stored = JSON.parse(inThisCluster(JSON.stringify(samples)), (key, value) =>
      key === TLS_CA ? server.endpoint.tls.ca : value,
    )
    const dump = join(plane.folder, `${samples.engine}.sql`)
    await writeFile(dump, inThisCluster(await readFile(dumpOf(samples), 'utf8')))
    sites.push({
      ...(await restoreSite(admin, server, { stored, dump, logins: Object.values(logins) })),
      stored,
    })
  }
}, 900_000)

afterAll(() => Promise.all(operators.map((operator) => operator.stop())))

test("today's CRDs keep every field of the stored AccountSets and Logins", async () => {
  const { admin } = cluster
  await expectFieldsKept(admin, [...allSets(), ...Object.values(logins).map(({ login }) => login)])
  for (const stored of Object.values(statuses)) {
    const object = { ...stored, metadata: { ...stored.metadata, namespace: 'default' } }
    await loaderOf(admin)(object)
    await expectFieldsKept(admin, [object])
    await admin.remove(urlOf(object))
  }
})

describe("today's operator", () => {
  test('changes no user, and revives no password', async () => {
    const writes = await recordWrites(sites, async () => {
      today = await start('today')
      await today.passes()
    })
    expect(writes).toEqual([])
    await expectSameAccess()
  })

  test('keeps the notes of the Logins', async () => {
    for (const { object } of sites.flatMap(({ stored }) => stored.accounts)) {
      const { metadata } = await cluster.admin.get(urlOf(object))
      expect(metadata.annotations[LOGIN_SEEN], metadata.name).toBe(object.metadata.annotations[LOGIN_SEEN])
    }
  })

  test('reports only the bypass that was not accepted', async () => {
    const site = siteOn('postgresql')
    const [analysts] = (await readStatus(site)).teams
    expect(analysts.bypasses).toEqual(['View'])
    expect(analysts.warnings.join()).toContain('open_notes')
    expect(analysts.warnings.join()).not.toContain('accepted_')
    expect((await readStatus(site, '-plain')).users[0].bypasses ?? []).not.toContain('Partition')
  })

  test('runs alongside that of the last release, and neither writes to a server or a Secret', () =>
    expectQuietSideBySide(sites, today, () => start(LAST_RELEASE)))

  test('finds the TLS of the clients and the causes of ended passwords again if the statuses are lost', async () => {
    await expectSameTls()
    expect(await today.stop('SIGTERM')).toBe(0)
    for (const set of allSets())
      await cluster.admin.change(`${urlOf(set)}/status`, (each) => Object.assign(each, { status: {} }))
    today = await start('today')
    await today.passes()
    await expectSameTls()
    await expectSameAccess()
    for (const site of sites)
      expect(await readStatus(site, '-returned')).toMatchObject({
        users: [{ state: 'Applied', isEndedByDeletion: true }],
        teams: [{ endedByDeletionVersions: expect.any(String) }],
      })
  })

  test('revives no password when the end dates are removed and the deleted AccountSet returns', async () => {
    const { admin, plane } = cluster
    for (const site of sites) {
      await admin.change(pathOf(site), ({ spec }) => {
        for (const entry of [...spec.accounts, ...spec.teams]) entry.notAfter = undefined
      })
      const { status: _status, ...deleted } = site.stored.deletedSet
      await createAdminSecret(admin, deleted, site.server)
      await loaderOf(admin)(deleted)
    }
    const wait = ['wait', '--for=condition=Ready', '--timeout=2m', '-n', 'db', 'accountsets', '--all']
    expect(await plane.kubectl(wait)).toMatchObject({ code: 0 })
    await today.passes()
    await expectSameAccess()
  })

  test('applies new passwords for those accounts', async () => {
    for (const site of sites)
      for (const suffix of [...ENDED.byDate, ...ENDED.byDeletion])
        expect(await admits(site, await issue(cluster, 'mint', accountIn(site.stored, suffix)))).toBe(true)
  })
})

test("today's Login controller replaces a restored password once its Login is no longer suspended", async () => {
  const readAll = () => Promise.all(Object.keys(logins).map(readDelivered))
  const deliver = () => deliverOnce(cluster, [{ namespace: 'shop' }], Date.now())
  const before = await readAll()
  await deliver()
  expect(await readAll()).toEqual(before)

  for (const site of sites) {
    const name = `${nameOf(site.stored)}-restored`
    const restored = await readDelivered(name)
    // No workload reads the Secret here, which would block the rotation.
    await changeRotation(cluster.admin, loginOf(name).login, { suspend: false, skipChecks: true })
    await deliver()
    await expect.poll(() => admits(site, restored), SOON).toBe(false)
  }
  await expectSameAccess()
})

test("the rollback to the last release's manifests, mint service and operator keeps the passwords and TLS", async () => {
  expect(await today.stop('SIGTERM')).toBe(0)
  await cluster.install(LAST_RELEASE)
  await (await start(LAST_RELEASE)).passes()
  await expectSameAccess()
  await expectSameTls()
})
