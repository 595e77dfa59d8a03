/** The calls before a mint's statement, and what must happen first. */
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { Connection, MutexAnswer } from '../../../../../controllers/databases/connection.ts'
import type { DesiredPassword, DesiredUser } from '../../../../../controllers/databases/desired-user.ts'
import type { Endpoint } from '../../../../../controllers/databases/endpoint.ts'
import { Outage, Rejection } from '../../../../../controllers/databases/errors.ts'
import { openDatabase } from '../../../../../controllers/operator/connections/open-database.ts'
import { readyTeam } from '../reconcile/teams/place.ts'
import { type MemoryConnection, OWNER, poolOf, serverInMemory } from '../server.ts'

const verifier = `SCRAM-SHA-256$4096:${'A'.repeat(22)}==$${'A'.repeat(43)}=:${'A'.repeat(43)}=`
const MINTED = { is: 'live', id: 'p2', verifier } as const
const REVOKED = { is: 'revoked', id: 'r1' } as const
const ENDPOINT: Endpoint = {
  ...{ engine: 'postgresql', host: 'primary', port: 5432, username: 'mintonce' },
  ...{ tls: { mode: 'disable' }, replicas: [] },
}

const holding = (password: DesiredPassword) => async () => ({ password, secretVersion: '2' })
const never = () => new Promise<never>(() => undefined)

function user(username: string, password: DesiredPassword, more: Partial<DesiredUser> = {}): DesiredUser {
  return { username, password, secretVersion: '1', countsSessions: false, reread: holding(password), ...more }
}

/** Both users have an earlier password. `mint` runs a pass for a mint of jane. */
function open(overrides: Partial<Connection> = {}) {
  const server = Object.assign(serverInMemory(['jane', 'joe']), { overrides })
  const calls: string[] = []
  const record: ProxyHandler<MemoryConnection> = {
    get(connection, name: keyof Connection) {
      const value = connection[name]
      if (typeof value !== 'function') return value
      return (...args: unknown[]) => {
        calls.push(name)
        return Reflect.apply(value, undefined, args)
      }
    },
  }
  const { converge } = openDatabase(ENDPOINT, { pool: poolOf(() => new Proxy(server.connect(), record)) })
  const mint = (jane: Partial<DesiredUser> = {}, ...others: DesiredUser[]) =>
    converge(OWNER, [user('jane', MINTED, jane), ...others])
  return { server, calls, mint }
}

test('under the mutex, the user and the Secret are read again, and the write is checked afterwards', async () => {
  const { calls, mint } = open()
  const answer = Promise.withResolvers<void>()
  function reread() {
    calls.push('reread')
    return answer.promise.then(holding(MINTED))
  }
  const reconciling = mint({ reread })
  await expect.poll(() => calls.length).toBe(6)
  expect(calls.splice(0)).toEqual([
    ...['requireWritable', 'checkAdminUser', 'findUsers'],
    ...['tryMutex', 'reread', 'findUsers'],
  ])
  answer.resolve()
  expect(await reconciling).toMatchObject({ results: [{ state: 'Applied' }] })
  expect(calls).toEqual(['change', 'findUsers', 'releaseMutex', 'survey'])
})

describe('when the watch is stale', () => {
  test('writes the newer password and never the older one', async () => {
    const { server, mint } = open()
    const answer = await mint({ reread: holding({ ...MINTED, id: 'p3' }) })
    expect(answer).toMatchObject({ results: [{ state: 'Applied', secretVersion: '2' }] })
    expect([server.writes, server.users.get('jane')?.marker?.passwordId]).toEqual([
      ['setPassword jane'],
      'p3',
    ])
  })

  test.each<[string, DesiredPassword, string[]]>([
    ['a revocation', REVOKED, []],
    ['a revocation and a new password', { ...MINTED, id: 'p3', lastRevokeId: 'r1' }, ['setPassword jane']],
  ])('after %s, the user is locked first', async (_, password, last) => {
    const { server, mint } = open()
    await mint({ reread: holding(password) })
    expect(server.writes).toEqual(['lock jane', 'removePassword jane', 'writeMarker jane', ...last])
  })
})

test.each<[string, Partial<Connection>, Partial<DesiredUser>]>([
  ['the server is read-only', { requireWritable: () => Promise.reject(new Outage('ReadOnly', '')) }, {}],
  ['the login could not revoke', { checkAdminUser: () => Promise.reject(new Outage('NotPrepared', '')) }, {}],
  ['another operator has the mutex', { tryMutex: async () => ({ is: 'held' }) }, {}],
  [
    'the user belongs to somebody else',
    { findUsers: async () => new Map([['jane', { isLocked: false, actsAs: [], privileges: [] }]]) },
    {},
  ],
  ['the Secret is gone', {}, { reread: async () => undefined }],
  ['Kubernetes does not answer', {}, { reread: never }],
])('nothing is written if %s', async (_, overrides, jane) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const { server, mint } = open(overrides)
  const reconciling = mint(jane)
  await vi.advanceTimersByTimeAsync(20_000)
  expect(await reconciling).not.toMatchObject({ results: [{ state: 'Applied' }] })
  expect(server.writes).toEqual([])
})

test('checks the admin user before terminating the session of a dead operator that holds the mutex', async () => {
  const answers: MutexAnswer[] = [{ is: 'held', by: { id: 7, silentSeconds: 60 } }]
  const { calls, mint } = open({ tryMutex: async () => answers.pop() ?? { is: 'taken' } })
  expect(await mint()).toMatchObject({ results: [{ state: 'Applied' }] })
  const relevant = calls.filter((call) => ['checkAdminUser', 'tryMutex', 'terminateSessions'].includes(call))
  expect(relevant).toEqual(['checkAdminUser', 'tryMutex', 'terminateSessions', 'tryMutex'])
})

test('where there is no mutex, the Secret is read again after the write', async () => {
  const { server, mint } = open({ tryMutex: async () => ({ is: 'unavailable' }) })
  await mint({ reread: () => holding(server.writes.length > 0 ? REVOKED : MINTED)() })
  expect(server.writes.slice(0, 2)).toEqual(['setPassword jane', 'lock jane'])
})

test('a revoked user that can log in again is locked first', async () => {
  const { server, mint } = open()
  await mint({}, user('joe', REVOKED))
  expect(server.writes).toEqual(['lock joe', 'setPassword jane', 'removePassword joe', 'writeMarker joe'])
})

test('a revocation followed by a new password locks the user even if the admin user lacks an unrelated privilege', async () => {
  const { server, mint } = open({ checkAdminUser: () => Promise.reject(new Outage('NotPrepared', '')) })
  const password = { ...MINTED, lastRevokeId: 'r1' }
  await mint({ password, reread: holding(password) })
  expect(server.writes).toEqual(['lock jane'])
})

test('applies privileges before the password', async () => {
  const { server, mint } = open()
  await mint({ memberOf: ['readers'] })
  expect(server.writes).toEqual(['writeMarker jane', 'grant jane', 'setPassword jane'])
})

test('reports a rejected statement as a failure of the user instead of the server', async () => {
  const { mint } = open({ change: () => Promise.reject(new Rejection('Failed', 'too weak')) })
  expect(await mint()).toMatchObject({ results: [{ state: 'Failed', message: 'too weak' }] })
})

test("a team adds no call before an account's statement", async () => {
  const world = await readyTeam()
  world.crowd(3)
  world.edit({ accounts: [{ name: 'jane' }] })
  await world.settle()
  world.mint('jane')
  // That mint has stored a value that the planner would refuse.
  const secret = world.secret('jane')
  world.store({ ...secret, data: { ...secret.data, password: btoa(verifier) } })
  world.db.calls.length = 0
  await world.reconcile()
  expect(world.db.calls.slice(0, 6)).toEqual([
    'requireWritable',
    'checkAdminUser',
    'findUsers',
    'tryMutex',
    'findUsers',
    'change',
  ])
})
