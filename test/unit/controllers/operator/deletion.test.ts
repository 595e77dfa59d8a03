/** When the operator locks the people of a deleted AccountSet. The servers are in memory, and the clock is not real. */
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { Outage, WrongPassword } from '../../../../controllers/databases/errors.ts'
import { CallError } from '../../../../controllers/k8s/call-error.ts'
import { openDatabase } from '../../../../controllers/operator/connections/open-database.ts'
import { startOperator } from '../../../../controllers/operator/operator.ts'
import { readLockedAt } from '../../../../src/credentials/secret/locked-at.ts'
import { RESYNC_MS, secretWith } from '../../../support/in-memory/operator-world.ts'
import { createTeamWorld } from '../../../support/in-memory/team-world.ts'
import type { Anything } from '../../../support/kube.ts'
import { poolOf, serverInMemory } from './server.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] }))
afterEach(() => void vi.useRealTimers())

const MINUTE_MS = 60_000
const wait = (milliseconds = 10) => vi.advanceTimersByTimeAsync(milliseconds)

/** An AccountSet with `size` members who can log in. Only the host other.example.org leads to another server. */
async function start(size = 1, namespaces: readonly string[] = []) {
  const db = Object.assign(serverInMemory(), { isDown: false, password: 'admin-password' })
  const other = serverInMemory()
  db.overrides.findRoles = async (names) => names.map((name) => ({ name, canLogIn: false }))
  db.overrides.requireWritable = async () => {
    if (db.isDown) throw new Outage('Unreachable', 'The server is down.')
  }
  const pool = poolOf(({ password }, { host }) => {
    if (password !== db.password) throw new WrongPassword('LoginRefused', 'The password is wrong.')
    return (host === 'other.example.org' ? other : db).connect()
  })
  const world = createTeamWorld({
    privileges: { memberOf: ['readers'] },
    openDatabase: (endpoint) => openDatabase(endpoint, { pool }),
  })
  await world.settle()
  const people = Array.from({ length: size }, (_, index) => world.member(`person-${index}@example.org`))
  for (const person of people) person.mint()
  await world.settle()

  /** `set` is the stored AccountSet, and `denial` the status with which reading it fails. */
  const api = {
    set: world.set() as Anything,
    denial: undefined as number | undefined,
    readNamespace: () => Response.json({ metadata: {} }),
  }
  let watch: ReadableStreamDefaultController | undefined
  async function fetch({ url }: Request): Promise<Response> {
    const isSecrets = url.includes('/secrets?')
    if (url.endsWith('/namespaces/db')) return api.readNamespace()
    if (api.denial) return Response.json({}, { status: api.denial })
    function open(stream: ReadableStreamDefaultController): void {
      if (!isSecrets) watch = stream
    }
    if (url.includes('watch=')) return new Response(new ReadableStream({ start: open }))
    return Response.json({
      metadata: {},
      items: isSecrets ? [...world.secrets.values()] : [api.set ?? []].flat(),
    })
  }
  const cluster = {
    ...world.services.cluster,
    getSet: async () => (api.denial ? Promise.reject(new CallError('denied', api.denial)) : api.set),
    setStatus: async (set: Anything, status: Anything) => Object.assign(api, { set: { ...set, status } }).set,
  }
  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  const operator = startOperator({ ...world.services, cluster, fetch, namespaces, signal: stop.signal })
  await wait()

  const send = (type: string, object: object) =>
    watch?.enqueue(Buffer.from(`${JSON.stringify({ type, object })}\n`))
  let uids = 0
  function succeed(server: object = {}): void {
    const { metadata, spec } = world.set()
    api.set = {
      metadata: { ...metadata, uid: `${++uids}` },
      spec: { ...spec, server: { ...spec.server, ...server } },
    }
  }
  return {
    ...{ world, db, api, operator, stop, succeed },
    relist: () => watch?.error(new Error('reset')),
    async remove() {
      send('DELETED', api.set)
      api.set = undefined
      await wait()
    },
    async create(server?: object) {
      succeed(server)
      send('ADDED', api.set)
      await wait()
    },
    countLocked: () => people.filter(({ username }) => db.users.get(username)?.isLocked).length,
    outcomes: () =>
      world.logged.flatMap(([, event, fields]: Anything) =>
        event === 'account_set_deleted' ? fields.outcome : [],
      ),
  }
}

test('waits one resync, locks every member, and keeps the Secrets', async () => {
  const { world, remove, countLocked, outcomes } = await start(45)
  const names = [...world.secrets.keys()]
  await remove()
  await wait(RESYNC_MS - 1000)
  expect(countLocked()).toBe(0)
  await wait(5000)
  expect([countLocked(), outcomes(), [...world.secrets.keys()]]).toEqual([45, ['Locked'], names])
})

test.each([
  ['terminates all sessions', true, 0, 1],
  ['may not terminate sessions', false, 0, 0],
  ['finds an unlisted standby', true, 1, 0],
])(
  'an operator that %s records the lock only if no session is left',
  async (_, canTerminateSessions, otherServers, recorded) => {
    const { world, db, remove, countLocked } = await start()
    db.overrides.checkAdminUser = async () => ({ canTerminateSessions })
    db.otherServers = otherServers
    await wait(2 * MINUTE_MS)
    await remove()
    await wait(2 * MINUTE_MS)
    expect([countLocked(), [...world.secrets.values()].filter(readLockedAt).length]).toEqual([1, recorded])
  },
)

test('an operator that is shutting down does not wait', async () => {
  const { remove, stop, operator, countLocked } = await start()
  await remove()
  stop.abort()
  const finished = operator.finish().then(countLocked)
  await wait(1000)
  expect(await finished).toBe(1)
})

test.each([
  [9, 1, 'Locked'],
  [11, 0, 'Unfinished'],
])('a server that is down for %i minutes leaves %i locked', async (minutes, locked, outcome) => {
  const { db, remove, countLocked, outcomes } = await start()
  db.isDown = true
  await remove()
  await wait(minutes * MINUTE_MS)
  db.isDown = false
  await wait(MINUTE_MS)
  expect([countLocked(), outcomes()]).toEqual([locked, [outcome]])
})

test.each([
  [9, 1],
  [11, 0],
])('%i minutes after the admin Secret has gone, a deletion locks %i members', async (minutes, locked) => {
  const { world, remove, countLocked } = await start()
  world.remove(world.secrets.get('admin'))
  await wait(minutes * MINUTE_MS)
  await remove()
  await wait(MINUTE_MS)
  expect(countLocked()).toBe(locked)
})

test('follows an admin password that is rotated after the deletion', async () => {
  const { world, db, remove, countLocked } = await start()
  await remove()
  db.password = 'rotated'
  world.store(secretWith('admin', { username: 'admin', password: db.password }))
  await wait(MINUTE_MS)
  expect(countLocked()).toBe(1)
})

test.each([
  ['unchanged', {}, 0],
  ['with another name for its server', { host: 'pg.db.svc.cluster.local' }, 0],
  ['on another server', { host: 'other.example.org' }, 1],
  ['with another owner name', { clusterName: 'green' }, 1],
])('an AccountSet that returns %s', async (_, server, locked) => {
  const { remove, create, countLocked } = await start()
  await remove()
  await create(server)
  await wait(MINUTE_MS)
  expect(countLocked()).toBe(locked)
})

test('an AccountSet that is deleted twice has a whole resync to return each time', async () => {
  const { remove, create, countLocked, outcomes } = await start()
  await remove()
  await create()
  await wait(RESYNC_MS - 5000)
  await remove()
  await wait(RESYNC_MS - 5000)
  await create()
  await wait(MINUTE_MS)
  expect([countLocked(), outcomes()]).toEqual([0, ['Returned', 'Returned']])
})

test('locks no further batch when the AccountSet returns, even before the watch shows it', async () => {
  const { db, remove, succeed, countLocked, outcomes } = await start(23)
  await remove()
  const push = db.writes.push.bind(db.writes)
  db.writes.push = (write) => {
    if (write.startsWith('lock')) succeed()
    return push(write)
  }
  await wait(RESYNC_MS + 1000)
  expect([countLocked(), outcomes()]).toEqual([20, ['Returned']])
})

test.each([403, 404, 500])('a list that fails with %i is not a deletion', async (status) => {
  const { api, relist, countLocked, outcomes } = await start()
  api.denial = status
  relist()
  await wait(15 * MINUTE_MS)
  expect([countLocked(), outcomes()]).toEqual([0, []])
})

test.each([
  ['is terminating', 200, { metadata: { deletionTimestamp: '2030-01-01T00:00:00Z' } }, 1],
  ['is missing', 404, { details: { name: 'db' } }, 1],
  ['exists', 200, { metadata: {} }, 0],
  ['gets a 404 from a proxy', 404, {}, 0],
  ['may not be read', 403, {}, 0],
  ['cannot be read', 500, {}, 0],
])('a denied list in a namespace that %s', async (_, status, body, locked) => {
  const { api, relist, countLocked } = await start(1, ['db'])
  Object.assign(api, { denial: 403, readNamespace: () => Response.json(body, { status }) })
  relist()
  await wait(MINUTE_MS)
  expect(countLocked()).toBe(locked)
})

test.each([
  ['lacks the AccountSet', undefined],
  ['has one with another UID and server', { host: 'other.example.org' }],
])('a list that %s is a deletion', async (_, server) => {
  const { api, succeed, relist, countLocked } = await start()
  if (server) succeed(server)
  else api.set = undefined
  relist()
  await wait(MINUTE_MS)
  expect(countLocked()).toBe(1)
})

test.each([
  [401, 1],
  [403, 1],
  [500, 0],
])('if the confirming read fails with %i, %i members are locked', async (status, locked) => {
  const { api, remove, countLocked } = await start()
  await remove()
  api.denial = status
  await wait(MINUTE_MS)
  expect(countLocked()).toBe(locked)
})

test.each([
  ['has taken the users over', ['green', 'blue']],
  ['is the only one in a restored database', ['green']],
])('changes nothing if another cluster %s', async (_, clusters) => {
  const { db, remove, outcomes } = await start()
  await remove()
  for (const [name, user] of db.users)
    db.users.set(name, { ...user, marker: { owner: '', ...user.marker, clusters } })
  db.writes.length = 0
  await wait(MINUTE_MS)
  expect([db.writes, outcomes()]).toEqual([[], ['OtherCluster']])
})
