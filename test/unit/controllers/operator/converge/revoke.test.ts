/** The order of a revoke, and what it waits for, with servers in memory and a clock that the test moves. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import type { Connection } from '../../../../../controllers/databases/connection.ts'
import type { DesiredPassword, DesiredUser } from '../../../../../controllers/databases/desired-user.ts'
import type { Endpoint, HostAndPort } from '../../../../../controllers/databases/endpoint.ts'
import { ConnectionLimit, Outage, Rejection } from '../../../../../controllers/databases/errors.ts'
import type { UserResult } from '../../../../../controllers/databases/results.ts'
import { openDatabase } from '../../../../../controllers/operator/connections/open-database.ts'
import { MAX_AGE_MS } from '../../../../../controllers/operator/connections/pool-member.ts'
import { REPLICA_WAIT_MS } from '../../../../../controllers/operator/connections/replicas.ts'
import { type MemoryConnection, OWNER, poolOf, serverInMemory } from '../server.ts'

const verifier = `SCRAM-SHA-256$4096:${'A'.repeat(22)}==$${'A'.repeat(43)}=:${'A'.repeat(43)}=`
const LIVE = { is: 'live', id: 'p1', verifier } as const
const MINTED = { ...LIVE, id: 'p2' } as const
const REVOKED = { is: 'revoked', id: 'r1' } as const
const never = () => new Promise<never>(() => undefined)

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }))
afterEach(() => void vi.useRealTimers())

function user(username: string, password: DesiredPassword, more: Partial<DesiredUser> = {}): DesiredUser {
  const secret = { password, secretVersion: '1' }
  return { username, ...secret, countsSessions: false, reread: async () => secret, ...more }
}

/** `hosts` says what each name or address leads to. `addresses` are those of the replicas' names. */
function open(
  hosts: Record<string, () => MemoryConnection | Promise<MemoryConnection>>,
  addresses: Record<string, string[]> = {},
  changes: Partial<Endpoint> = {},
) {
  const endpoint: Endpoint = {
    ...{ engine: 'postgresql', host: 'primary', port: 5432, username: 'mintonce', tls: { mode: 'disable' } },
    replicas: Object.keys(addresses).map((host) => ({ host, port: 5432 })),
    ...changes,
  }
  const connect = async (_: Endpoint, { host, address = host }: HostAndPort) => (hosts[address] ?? never)()
  const { converge } = openDatabase(endpoint, {
    pool: poolOf(connect),
    resolve: async (host) => addresses[host] ?? [],
  })

  /** Moves the clock until the pass has ended. */
  async function reconcile(...users: DesiredUser[]) {
    let answer: Awaited<ReturnType<typeof converge>> | undefined
    void converge(OWNER, users).then((ended) => (answer = ended))
    const start = performance.now()
    await vi.advanceTimersByTimeAsync(0)
    while (answer === undefined) await vi.advanceTimersByTimeAsync(50)
    const results: readonly UserResult[] = 'results' in answer ? answer.results : []
    return {
      results,
      replicas: 'results' in answer ? answer.replicas : undefined,
      problem: 'problem' in answer ? answer.problem : undefined,
      took: performance.now() - start,
    }
  }
  return { reconcile, start: (...users: DesiredUser[]) => void converge(OWNER, users) }
}

describe('locking a revoked user first', () => {
  test('every revoked user is locked before any other write', async () => {
    const server = serverInMemory(['web', 'jane', 'joe'])
    await open({ primary: server.connect }).reconcile(
      user('web', MINTED),
      user('jane', REVOKED),
      user('joe', REVOKED),
    )
    expect(server.writes).toEqual([
      'lock jane',
      'lock joe',
      'setPassword web',
      'removePassword jane',
      'removePassword joe',
      'writeMarker jane',
      'writeMarker joe',
    ])
  })

  test('does not wait for the check of a database that another user is moving to', async () => {
    const server = serverInMemory(['jane'])
    const privileges = [{ privilege: 'SELECT', database: 'old' }]
    server.users.set('web', {
      isLocked: false,
      actsAs: [],
      privileges,
      marker: { owner: OWNER, rights: privileges },
    })
    server.overrides.hasDatabase = vi.fn(never)
    const { start } = open({ primary: server.connect }, {}, { engine: 'mysql', database: 'new' })
    start(user('web', LIVE, { privileges: ['SELECT'] }), user('jane', REVOKED))
    await vi.advanceTimersByTimeAsync(0)
    expect(server.overrides.hasDatabase).toHaveBeenCalledWith('new')
    expect(server.writes).toEqual(['lock jane'])
  })

  test.each<[string, Partial<Connection>]>([
    ['a silent replica', {}],
    ['another operator', { tryMutex: async () => ({ is: 'held' }) }],
    ['the search for stored code', { findStoredCode: never }],
  ])('it does not wait for %s', async (_, overrides) => {
    const server = Object.assign(serverInMemory(['jane', 'joe']), { overrides })
    open({ primary: server.connect }, { replica: ['silent'] }).start(
      user('jane', REVOKED),
      user('joe', REVOKED),
    )
    await vi.advanceTimersByTimeAsync(0)
    expect([server.writes.slice(0, 2), server.sessions]).toEqual([['lock jane', 'lock joe'], []])
  })

  test('it waits only a second for the Kubernetes API', async () => {
    const server = serverInMemory(['jane'])
    open({ primary: server.connect }).start(user('jane', REVOKED, { reread: never }))
    await vi.advanceTimersByTimeAsync(1000)
    expect(server.writes).toEqual(['lock jane'])
  })

  test('an admin user that lacks an unrelated privilege still locks the user, but does not set passwords', async () => {
    const server = serverInMemory(['web', 'jane'])
    server.overrides = { checkAdminUser: () => Promise.reject(new Outage('NotPrepared', 'grant it')) }
    const { problem } = await open({ primary: server.connect }).reconcile(
      user('web', MINTED),
      user('jane', REVOKED),
    )
    expect([problem?.reason, server.writes]).toEqual(['NotPrepared', ['lock jane']])
  })

  test.each<[string, Partial<Connection>, DesiredUser['reread']]>([
    ['the Secret says so', {}, async () => ({ password: LIVE, secretVersion: '2' })],
    ['the Secret cannot be read', {}, () => Promise.reject(new Error('down'))],
  ])('a stale watch does not lock a user that has been minted since: %s', async (_, overrides, reread) => {
    const server = Object.assign(serverInMemory(['jane']), { overrides })
    const marker = { owner: OWNER, passwordId: 'p1', revokeId: 'r1' }
    server.users.set('jane', { isLocked: false, marker, actsAs: [], privileges: [] })
    await open({ primary: server.connect }).reconcile(user('jane', REVOKED, { reread }))
    expect([server.writes, server.sessions.length]).toEqual([[], 1])
  })

  test('a session that cannot be terminated leaves the user locked, and the revocation unfinished', async () => {
    const server = serverInMemory(['jane'])
    server.overrides = { terminateSessions: () => Promise.reject(new Rejection('Failed', 'not yours')) }
    const { results } = await open({ primary: server.connect }).reconcile(user('jane', REVOKED))
    expect(results).toMatchObject([{ state: 'Failed', message: 'not yours' }])
    expect(server.users.get('jane')).toMatchObject({ isLocked: true, marker: { unfinishedRevokeId: 'r1' } })
  })
})

describe('confirmation over a new connection', () => {
  function blueAndGreen() {
    const [blue, green] = [serverInMemory(['jane']), serverInMemory(['jane'])]
    const hosts = { primary: blue.connect }
    return { blue, green, hosts, ...open(hosts) }
  }

  test.each([
    ['a revocation', REVOKED],
    ['a revocation followed by a new password', { ...MINTED, lastRevokeId: 'r1' }],
  ])('covers %s, on the server that the hostname now resolves to', async (_, password) => {
    const { blue, green, hosts, reconcile } = blueAndGreen()
    await reconcile(user('jane', LIVE))
    hosts.primary = green.connect
    expect((await reconcile(user('jane', password))).results).toMatchObject([{ state: 'Applied' }])
    expect([blue.sessions, green.sessions, green.writes[0]]).toEqual([[], [], 'lock jane'])

    await reconcile(user('jane', password))
    await reconcile(user('jane', { ...LIVE, id: 'p3', lastRevokeId: 'r1' }))
    expect(green.connections, 'once for each revoke').toEqual({ opened: 1, closed: 0 })
  })

  test('covers a revocation that another operator has applied to the old server', async () => {
    const { blue, green, hosts, reconcile } = blueAndGreen()
    await reconcile(user('jane', LIVE))
    await open({ primary: blue.connect }).reconcile(user('jane', REVOKED))
    hosts.primary = green.connect
    await reconcile(user('jane', REVOKED))
    expect(green.users.get('jane')?.isLocked).toBe(true)
  })

  test('is required to report a revocation as applied, but not to lock the user', async () => {
    const server = serverInMemory(['jane', 'joe'])
    const hosts = { primary: (): MemoryConnection | Promise<MemoryConnection> => server.connect() }
    const { reconcile } = open(hosts)
    await reconcile()
    hosts.primary = () => Promise.reject(new Outage('Unreachable', 'too many clients'))
    for (const name of ['jane', 'joe']) {
      expect((await reconcile(user(name, REVOKED))).problem?.message).toContain('too many clients')
      expect(server.users.get(name)?.isLocked).toBe(true)
    }
  })

  test('closes the old connection first if the admin user is limited to one', async () => {
    const server = serverInMemory(['jane'])
    const isFull = () => server.connections.opened > server.connections.closed
    const { reconcile } = open({
      primary: () => (isFull() ? Promise.reject(new ConnectionLimit('LoginRefused', '')) : server.connect()),
    })
    await reconcile()
    expect((await reconcile(user('jane', REVOKED))).results).toMatchObject([{ state: 'Applied' }])
  })

  test('is not needed for a new password to reach the new server, because connections are recycled', async () => {
    const { blue, green, hosts, reconcile } = blueAndGreen()
    await reconcile(user('jane', LIVE))
    hosts.primary = green.connect
    await vi.advanceTimersByTimeAsync(MAX_AGE_MS + 1)
    await reconcile(user('jane', MINTED))
    expect([green.writes, blue.connections.closed]).toEqual([['setPassword jane'], 1])
  })

  /** The first connection has become too old, and `next` takes the place of any later one. */
  async function withOldConnection(
    next: (server: ReturnType<typeof serverInMemory>) => Promise<MemoryConnection>,
  ) {
    const server = serverInMemory(['jane'])
    const requireWritable = vi.fn(async () => undefined)
    server.overrides = { requireWritable }
    const hosts = { primary: async () => server.connect() }
    const opened = open(hosts)
    await opened.reconcile(user('jane', LIVE))
    await vi.advanceTimersByTimeAsync(MAX_AGE_MS + 1)
    hosts.primary = () => next(server)
    return { server, sweeps: requireWritable.mockClear(), ...opened }
  }

  test('is not needed for a routine check, which runs only once, on the new connection', async () => {
    const { server, sweeps, reconcile } = await withOldConnection(async ({ connect }) => connect())
    await reconcile(user('jane', LIVE))
    expect([sweeps.mock.calls.length, server.connections]).toEqual([1, { opened: 2, closed: 1 }])
  })

  test('is not needed to repair drift, although the failure to connect is reported', async () => {
    const refuse = () => Promise.reject(new Outage('Unreachable', 'too many clients'))
    const { server, reconcile } = await withOldConnection(refuse)
    server.users.delete('jane')
    const { problem } = await reconcile(user('jane', LIVE))
    expect([problem?.message, server.users.get('jane')?.isLocked]).toEqual(['too many clients', false])
  })

  test('does not delay the lock when the old connection is due to be replaced', async () => {
    const { server, start } = await withOldConnection(never)
    start(user('jane', REVOKED))
    await vi.advanceTimersByTimeAsync(0)
    expect(server.users.get('jane')?.isLocked).toBe(true)
  })
})

describe('replicas', () => {
  function cluster(addresses: Record<string, string[]>) {
    const [primary, one, two] = [serverInMemory(['jane']), serverInMemory(['jane']), serverInMemory(['jane'])]
    primary.otherServers = 2
    for (const replica of [one, two]) replica.overrides = { findUsers: async () => primary.users }
    const hosts = {
      primary: primary.connect,
      '10.0.0.1': one.connect,
      '10.0.0.2': two.connect,
      '10.0.0.9': primary.connect,
    }
    return { primary, one, two, ...open(hosts, addresses) }
  }

  test('uses every address of a hostname, and counts each server once', async () => {
    const { one, two, reconcile } = cluster({
      headless: ['10.0.0.1', '10.0.0.2', '10.0.0.9'],
      again: ['10.0.0.1'],
    })
    const { results } = await reconcile(user('jane', LIVE, { countsSessions: true }))
    expect([results[0]?.sessions?.count, results[0]?.warnings]).toEqual([3, undefined])
    await reconcile(user('jane', REVOKED))
    expect([one.sessions, two.sessions]).toEqual([[], []])
  })

  test('warns if a hostname resolves to fewer servers than the primary reports', async () => {
    const { results, replicas } = await cluster({ balanced: ['10.0.0.1'] }).reconcile(user('jane', LIVE))
    expect(replicas).toEqual({ unlisted: 1 })
    expect(results[0]?.warnings).toEqual([expect.stringMatching(/knows of 2 .* leads to 1/)])
  })

  test('an empty list silences the warning about unlisted replicas, and an absent one does not', async () => {
    const primary = Object.assign(serverInMemory(['jane']), { otherServers: 1 })
    const reconcile = (changes: Partial<Endpoint>) =>
      open({ primary: primary.connect }, {}, changes).reconcile(user('jane', LIVE))
    const warning = expect.stringContaining('Revoking a password does not terminate sessions on the others.')
    expect(await reconcile({})).toMatchObject({
      replicas: { unlisted: 1 },
      results: [{ warnings: [warning] }],
    })
    const { replicas, results } = await reconcile({ hasOnlyIdleReplicas: true })
    expect([replicas, results[0]?.warnings]).toEqual([undefined, undefined])
  })

  test('reports that the user stays locked while a replica that may be writable is unreachable', async () => {
    const primary = serverInMemory(['jane'])
    const { reconcile } = open({ primary: primary.connect }, { standby: ['10.0.0.1'] }, { engine: 'mariadb' })
    expect(await reconcile(user('jane', REVOKED))).toMatchObject({
      replicas: { unreachable: expect.stringContaining('standby') },
      results: [
        { state: 'Pending', staysLocked: true, message: expect.stringContaining('The user stays locked') },
      ],
    })
  })

  test('closes the connection to an address that the hostname no longer resolves to', async () => {
    const addresses = { headless: ['10.0.0.1', '10.0.0.2'] }
    const { two, reconcile } = cluster(addresses)
    await reconcile()
    addresses.headless.pop()
    await reconcile()
    expect(two.connections).toEqual({ opened: 1, closed: 1 })
  })

  test('an unresponsive replica delays no new password, blocks one reconciliation, and delays later ones only briefly', async () => {
    const { primary, reconcile, start } = cluster({ headless: ['10.0.0.1', 'silent'] })
    start(user('jane', MINTED))
    await vi.advanceTimersByTimeAsync(0)
    expect(primary.writes).toEqual(['setPassword jane'])
    await vi.advanceTimersByTimeAsync(REPLICA_WAIT_MS.usual)

    const { results, took } = await reconcile(user('jane', REVOKED))
    expect(results).toMatchObject([
      { state: 'Pending', message: expect.stringContaining('headless:5432 (silent)') },
    ])
    expect(took).toBeLessThan(1000)
  })
})

describe('the mutex', () => {
  test.each([
    [14, 'Pending'],
    [15, 'Applied'],
  ])('is taken over only from a stale connection (idle for %i seconds)', async (silentSeconds, state) => {
    const server = serverInMemory(['jane', 'mintonce'])
    const holder = () => server.sessions.find(({ username }) => username === 'mintonce')
    server.overrides = {
      tryMutex: async () => (holder() ? { is: 'held', by: { id: 1, silentSeconds } } : { is: 'taken' }),
    }
    expect((await open({ primary: server.connect }).reconcile(user('jane', MINTED))).results).toMatchObject([
      { state },
    ])
  })

  test('where there is none, the Secret is read again after the write', async () => {
    const server = serverInMemory(['jane'])
    server.overrides = { tryMutex: async () => ({ is: 'unavailable' }) }
    const reread = async () => ({ password: server.writes.length > 0 ? REVOKED : MINTED, secretVersion: '2' })
    await open({ primary: server.connect }).reconcile(user('jane', MINTED, { reread }))
    expect(server.writes.slice(0, 2)).toEqual(['setPassword jane', 'lock jane'])
  })
})
