/**
 * An upgrade from format 11, on a real API server, PostgreSQL and MariaDB: slots that are in use, free and revoked, and
 * rotations that wait for a session. The tests build on each other.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Client, Login } from '../../support/databases/server.ts'
import { decode } from '../../support/kube.ts'
import { startProgram } from '../../support/processes/program.ts'
import {
  dumpOf,
  findMember,
  type LoginName,
  logins,
  type MemberState,
  madeAt,
  PEOPLE,
  type Person,
  type StoredSlots,
  storedSlots,
} from '../../support/samples/stored-slots.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { issue } from '../calls.ts'
import type { RealCluster } from '../control-plane.ts'
import type { OnDemand } from '../on-demand.ts'
import { credentialsIn, type Operator, startOperator } from '../operator.ts'
import { isAlive, type Servers, SOON } from '../stored-server.ts'
import {
  changeRotation,
  expectFieldsKept,
  expectQuietSideBySide,
  expectReason,
  findSiteOf,
  restoreSite,
  type StoredSite,
  urlOf,
} from '../stored-site.ts'

type Site = StoredSite & { readonly stored: StoredSlots }

/** At a later time, the operator would delete the revoked slots, and the waits for sessions would have timed out. */
const CLOCK = Date.parse(madeAt)
const SESSION_WAIT = 'delivery.credentials.cozystack.io/session-wait'
const WAITING = ['harbor', 'market'] as const

let cluster: RealCluster
let today: Operator
const sites: Site[] = []
const sessions = new Map<Login, Client>()
const started: { readonly stop: () => unknown }[] = []

async function start(version: Version): Promise<Operator> {
  const operator = await startOperator(cluster, version, { sets: sites.map(({ set }) => set), time: CLOCK })
  started.push(operator)
  return operator
}

async function openSession({ server }: StoredSite, login: Login): Promise<void> {
  const session = await server.connect(login.username, login.password)
  sessions.set(login, session)
  started.push({ stop: session.close })
}

/** Waits until the password and its session both work, or both do not. */
async function expectAccess({ server }: StoredSite, login: Login, hasAccess: boolean): Promise<void> {
  const read = async () => [
    await server.admits(login.username, login.password),
    await isAlive(sessions.get(login)),
  ]
  await expect.poll(read, { ...SOON, message: login.username }).toEqual([hasAccess, hasAccess])
}

async function forEachPerson(check: (site: Site, person: Person) => Promise<void>): Promise<void> {
  for (const site of sites) for (const person of PEOPLE) await check(site, person)
}

const expectMemberAccess = (state: MemberState, hasAccess: boolean) =>
  forEachPerson((site, person) => expectAccess(site, findMember(site.stored, person, state), hasAccess))

function checkSlots(): void {
  test("today's operator applies the pending revocations, and keeps the other passwords and sessions", async () => {
    await forEachPerson(async (site, person) => {
      for (const state of ['ordinary', 'inUse', 'revoked'] as const)
        await openSession(site, findMember(site.stored, person, state))
    })
    today = await start('today')
    await expectMemberAccess('revoked', false)
    await today.passes()
    await expectMemberAccess('ordinary', true)
    await expectMemberAccess('inUse', true)
  })

  test('the operator of the last release runs alongside it, and neither operator writes to a server or a Secret', () =>
    expectQuietSideBySide(sites, today, () => start(LAST_RELEASE)))

  test('the next two jobs get the users of the free and the revoked slot, with new passwords', () =>
    forEachPerson(async ({ stored, server }, person) => {
      const released = [findMember(stored, person, 'free'), findMember(stored, person, 'revoked')]
      const path = `${credentialsIn('db')}/${stored.teams[0].credential}/mint`
      const create = ['create', '--raw', path, '-f', '-', `--as=${person}`, '--as-group=system:masters']
      const usernames: string[] = []
      for (const _ of released) {
        const { code, stdout, stderr } = await cluster.plane.kubectl(create, '{"spec": {"parallel": true}}')
        expect(code, stderr).toBe(0)
        const { username, password } = JSON.parse(stdout).status
        await expect.poll(() => server.admits(username, password), SOON).toBe(true)
        usernames.push(username)
      }
      expect(usernames.sort()).toEqual(released.map(({ username }) => username).sort())
      for (const { username, password } of released)
        expect(await server.admits(username, password)).toBe(false)
    }))

  test("a job revokes its slot by the stored id, and the person's ordinary password keeps working", async () => {
    await forEachPerson(async ({ stored }, person) => {
      const slot = findMember(stored, person, 'inUse')
      await issue(cluster, 'revoke', slot, { preconditions: { id: slot.id } })
    })
    await expectMemberAccess('inUse', false)
    await expectMemberAccess('ordinary', true)
  })
}

const readSecret = (name: LoginName) => cluster.admin.get(urlOf(logins[name].loginSecret))
const readWait = async (name: LoginName) => (await readSecret(name)).metadata.annotations[SESSION_WAIT]
const storedWaitOf = (name: LoginName) => logins[name].loginSecret.metadata.annotations[SESSION_WAIT]

/** Shortens the timeout, and expects that the rotation then finishes although the old password has a session. */
async function expectTimeoutEndsWait(name: LoginName, old: Login): Promise<void> {
  const [{ login }, site] = [logins[name], findSiteOf(sites, name)]
  await changeRotation(cluster.admin, login, { sessionTimeoutSeconds: 1 })
  await expectReason(cluster.admin, login, 'Ready', 'Delivered')
  await expectAccess(site, old, false)
  const { data } = await readSecret(name)
  expect(await site.server.admits(decode(data.username), decode(data.password))).toBe(true)
  expect(await readWait(name)).toBeUndefined()
}

function checkLogins(): void {
  beforeAll(async () => {
    const options = { env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1' }, ready: /"event":"started"/ }
    started.push(await startProgram(cluster.helperAt('today', CLOCK, ['--port=0']), options))
  })

  test.each(WAITING)('%s continues its wait from the stored start, until the timeout', async (name) => {
    const { login, previous } = logins[name]
    await changeRotation(cluster.admin, login, { sessionTimeoutSeconds: 7200 })
    await expectReason(cluster.admin, login, 'Ready', 'WaitingForSessions')
    expect(await readWait(name)).toBe(storedWaitOf(name))
    await expectAccess(findSiteOf(sites, name), previous, true)
    await expectTimeoutEndsWait(name, previous)
  })

  test('a leftover start does not count for the next rotation', async () => {
    const { login, loginSecret } = logins.leftover
    const site = findSiteOf(sites, 'leftover')
    const current = {
      username: decode(loginSecret.data.username),
      password: decode(loginSecret.data.password),
    }
    await openSession(site, current)
    await changeRotation(cluster.admin, login, { request: 'after-the-upgrade' })
    await expectReason(cluster.admin, login, 'Ready', 'WaitingForSessions')
    expect([undefined, storedWaitOf('leftover')]).not.toContain(await readWait('leftover'))
    await expectTimeoutEndsWait('leftover', current)
  })
}

/** Call it once in a test file. Its controllers serve every namespace. */
export function checkFormat11(
  getCluster: OnDemand<RealCluster>,
  servers: Pick<Servers, StoredSlots['engine']>,
): void {
  beforeAll(async () => {
    cluster = await getCluster()
    await cluster.install('today')
    await cluster.admin.create('/api/v1/namespaces', { metadata: { name: 'shop' } })
    for (const stored of storedSlots) {
      const samples = { stored, dump: dumpOf(stored), logins: Object.values(logins) }
      sites.push({ ...(await restoreSite(cluster.admin, await servers[stored.engine](), samples)), stored })
    }
    for (const name of WAITING) await openSession(findSiteOf(sites, name), logins[name].previous)
  }, 900_000)
  afterAll(() => Promise.all(started.map((running) => running.stop())))

  test("today's CRDs keep every field of the stored AccountSets and Logins", () =>
    expectFieldsKept(cluster.admin, [
      ...sites.map(({ set }) => set),
      ...Object.values(logins).map(({ login }) => login),
    ]))
  describe('slots', checkSlots)
  describe('Logins', checkLogins)
}
