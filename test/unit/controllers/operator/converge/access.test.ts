/** When the operator prepares a database, and what a user has meanwhile. test/engines/account-sets has the SQL. */
import { describe, expect, onTestFinished, test } from 'vitest'
import {
  type FoundAccess,
  Interrupted,
  type LevelReports,
  OWN_DATABASES,
} from '../../../../../controllers/databases/access.ts'
import type { ReconcileOptions } from '../../../../../controllers/databases/database.ts'
import type { DesiredUser } from '../../../../../controllers/databases/desired-user.ts'
import type { Endpoint } from '../../../../../controllers/databases/endpoint.ts'
import { Outage, Rejection, WrongPassword } from '../../../../../controllers/databases/errors.ts'
import type { FoundUser } from '../../../../../controllers/databases/found-user.ts'
import { roleNameOf } from '../../../../../controllers/databases/level-role-names.ts'
import { readMarker, writeDatabaseMarker } from '../../../../../controllers/databases/ownership-marker.ts'
import type { Converged } from '../../../../../controllers/databases/results.ts'
import { openDatabase } from '../../../../../controllers/operator/connections/open-database.ts'
import { RECHECK_INTERVAL_MS } from '../../../../../controllers/operator/converge/preparation.ts'
import { readText } from '../../../../support/pages/page.ts'
import { OWNER, poolOf, serverInMemory } from '../server.ts'

const NOT_READY = { isReady: false }
const READ = { isReady: true, privileges: { memberOf: ['shop_read'] } }
const STOP_WAITING = { stopWaiting: AbortSignal.abort() }
const REVOKED = { password: { is: 'revoked', id: 'r1' } } as const

/** The user jane has a session, and the role `old` from the operator. */
function createShop(changes: Partial<Endpoint> = {}, waitMs = 600_000) {
  const server = serverInMemory(['jane'])
  const privileges = [{ memberOf: 'old' }]
  server.users.set('jane', {
    isLocked: false,
    marker: { owner: OWNER, rights: privileges },
    actsAs: [],
    privileges,
  })
  const shop = {
    server,
    now: 0,
    levels: { read: NOT_READY, write: NOT_READY, owner: NOT_READY } as FoundAccess['levels'],
    calls: [] as string[],
    signals: [] as AbortSignal[],
    prepare: async (): Promise<LevelReports> => {
      shop.levels = { ...shop.levels, read: READ }
      return { read: { warnings: [] } }
    },
    hang() {
      shop.prepare = () => new Promise(() => undefined)
    },
    looks: () => shop.calls.filter((call) => call === 'prepare').length,
    privileges: () => server.users.get('jane')?.privileges,
    async reconcile(spec: Partial<DesiredUser>, options?: ReconcileOptions) {
      const user: DesiredUser = {
        ...{ username: 'jane', password: { is: 'notIssued' }, secretVersion: '1', countsSessions: false },
        reread: async () => user,
        ...spec,
      }
      return ((await database.converge(OWNER, [user], [], options)) as Converged).results[0]
    },
    close: () => database.close(),
  }

  const { change } = server.connect()
  server.overrides = {
    async findAccess() {
      shop.calls.push('findAccess')
      return { hasSeenDatabase: false, levels: shop.levels }
    },
    prepare(_, signal) {
      shop.calls.push('prepare')
      shop.signals.push(signal)
      return shop.prepare()
    },
    async change(username, step) {
      await change(username, step)
      const user = server.users.get(username)
      if (user && 'privileges' in step)
        server.users.set(username, { ...user, privileges: step.do === 'grant' ? step.privileges : [] })
    },
  }
  const endpoint: Endpoint = {
    ...{ engine: 'postgresql', host: 'db', port: 1, username: 'mintonce', database: 'shop' },
    ...{ replicas: [], tls: { mode: 'disable' }, ...changes },
  }
  const database = openDatabase(endpoint, {
    pool: poolOf(server.connect),
    timing: {
      now: () => shop.now,
      waitMs,
    },
  })
  onTestFinished(database.close)
  return shop
}

test('sends no access level queries for an AccountSet that does not use access levels', async () => {
  const shop = createShop()
  expect(await shop.reconcile({ memberOf: ['old'] })).toMatchObject({ state: 'Applied' })
  expect(shop.calls).toEqual([])
})

describe('the operator inspects the database', () => {
  test('when the AccountSet changes, and every ten minutes', async () => {
    const shop = createShop()
    shop.levels = { ...shop.levels, read: READ }
    const looksAfter = async (milliseconds: number, generation: number) => {
      shop.now += milliseconds
      await shop.reconcile({ access: 'read' }, { generation })
      return shop.looks()
    }
    expect(await looksAfter(0, 1)).toBe(1)
    expect(await looksAfter(RECHECK_INTERVAL_MS - 1, 1)).toBe(1)
    expect(await looksAfter(1, 1)).toBe(2)
    expect(await looksAfter(0, 2)).toBe(3)
  })

  test('in each reconciliation while something fails', async () => {
    const shop = createShop()
    shop.prepare = async () => ({ owner: { failure: 'Run this.', warnings: [] } })
    await shop.reconcile({ access: 'owner' })
    expect(await shop.reconcile({ access: 'owner' })).toMatchObject({ state: 'Failed', message: 'Run this.' })
    expect(shop.looks()).toBe(2)
  })
})

describe('a preparation that keeps losing its connection', () => {
  const MINUTE_MS = 60_000

  function createFailingShop(error: Error = new Interrupted('creating the roles', undefined)) {
    const shop = createShop()
    const { prepare } = shop
    shop.prepare = () => Promise.reject(error)
    /** Reconciles every second, and returns the seconds at which a preparation started. */
    async function listAttempts(durationMs: number): Promise<readonly number[]> {
      const attempts: number[] = []
      for (const end = shop.now + durationMs; shop.now < end; shop.now += 1000) {
        const before = shop.looks()
        await shop.reconcile({ access: 'read' })
        if (shop.looks() > before) attempts.push(shop.now / 1000)
      }
      return attempts
    }
    return { shop, listAttempts, recover: () => Object.assign(shop, { prepare }) }
  }

  test('is retried once at once, and then after pauses that grow to ten minutes', async () => {
    const { listAttempts } = createFailingShop()
    expect(await listAttempts(36 * MINUTE_MS)).toEqual([0, 1, 31, 91, 211, 451, 931, 1531, 2131])
  })

  test('names the step during the pause, and does not delay a revocation', async () => {
    const { shop, listAttempts } = createFailingShop()
    await listAttempts(5000)
    expect(await shop.reconcile({ access: 'read' })).toMatchObject({
      state: 'Pending',
      message: expect.stringContaining('was lost while the operator was creating the roles'),
    })
    expect(await shop.reconcile({ access: 'read', ...REVOKED })).toMatchObject({ state: 'Applied' })
    expect([shop.server.users.get('jane')?.isLocked, shop.server.sessions]).toEqual([true, []])
  })

  test('is retried as soon as the AccountSet changes', async () => {
    const { shop, listAttempts, recover } = createFailingShop()
    await listAttempts(5 * MINUTE_MS)
    recover()
    expect(await shop.reconcile({ access: 'read' }, { generation: 2 })).toMatchObject({ state: 'Applied' })
  })

  test.each([
    ['a wrong admin password', new WrongPassword('LoginRefused', 'Wrong.'), [0, 15]],
    ['a server that refuses connections', new Outage('Unreachable', 'Down.'), [...Array(20).keys()]],
  ])('differs from one that fails to log in because of %s', async (_, error, attempts) => {
    expect(await createFailingShop(error).listAttempts(20_000)).toEqual(attempts)
  })
})

describe('while a preparation hangs', () => {
  test('a revocation is applied, no second preparation starts, and close cancels it', async () => {
    const shop = createShop({ createDatabase: true })
    shop.hang()
    expect(await shop.reconcile({ access: 'read' }, STOP_WAITING)).toMatchObject({ state: 'Pending' })
    expect(await shop.reconcile({ access: 'read', ...REVOKED }, STOP_WAITING)).toMatchObject({
      state: 'Applied',
    })
    expect([shop.server.users.get('jane')?.isLocked, shop.server.sessions]).toEqual([true, []])
    await shop.close()
    expect(shop.signals.map((signal) => signal.aborted)).toEqual([true])
  })

  test('a reconciliation stops waiting as soon as another one is due', async () => {
    const shop = createShop()
    const outdated = new AbortController()
    shop.prepare = () => new Promise(() => setTimeout(() => outdated.abort()))
    expect(await shop.reconcile({ access: 'read' }, { stopWaiting: outdated.signal })).toMatchObject({
      state: 'Pending',
    })
  })

  test('a reconciliation waits for a limited time, and the user keeps its privileges', async () => {
    const shop = createShop({}, 1)
    shop.hang()
    expect(await shop.reconcile({ access: 'read' })).toMatchObject({ state: 'Pending' })
    expect(shop.privileges()).toEqual([{ memberOf: 'old' }])
  })

  test('an access level that is ready is applied together with the roles in memberOf', async () => {
    const shop = createShop()
    shop.hang()
    shop.levels = { ...shop.levels, read: READ }
    expect(await shop.reconcile({ access: 'read', memberOf: ['more'] }, STOP_WAITING)).toMatchObject({
      state: 'Applied',
    })
    expect(shop.privileges()).toEqual([{ memberOf: 'shop_read' }, { memberOf: 'more' }])
  })
})

test('a preparation starts only after the revocations in the same reconciliation', async () => {
  const shop = createShop()
  let sessions: unknown
  shop.prepare = async () => {
    sessions = [...shop.server.sessions]
    return {}
  }
  await shop.reconcile({ access: 'read', ...REVOKED })
  expect(sessions).toEqual([])
})

test.each([
  ['read', []],
  ['owner', [{ memberOf: 'old' }]],
] as const)('after a preparation for %s has failed, the user has %j', async (access, privileges) => {
  const shop = createShop()
  shop.prepare = () => Promise.reject(new Outage('LoginRefused', 'Shut out.'))
  expect(await shop.reconcile({ access })).toMatchObject({
    state: 'Pending',
    message: expect.stringContaining('Shut out.'),
  })
  expect(shop.privileges()).toEqual(privileges)
})

describe("a Login's user", () => {
  const SPEC = { access: 'read', rotates: 'twoUsers' } as const

  test.each([
    ['cannot connect', () => Promise.reject(new Outage('LoginRefused', 'Fix this.'))],
    ['lacks a privilege', async () => ({ read: { failure: 'Fix this.', warnings: [] } })],
  ])('keeps its privileges while the preparation %s', async (_, failing) => {
    const shop = createShop()
    const { prepare } = shop
    shop.prepare = failing
    expect((await shop.reconcile(SPEC))?.message).toMatch(/^Until access: read is ready, .* Fix this\.$/)
    expect(shop.privileges()).toEqual([{ memberOf: 'old' }])

    shop.prepare = prepare
    expect(await shop.reconcile(SPEC)).toMatchObject({ state: 'Applied' })
    expect(shop.privileges()).toEqual([{ memberOf: 'shop_read' }])
  })

  test('is not applied with its old privileges if the access level has nothing to get', async () => {
    const shop = createShop()
    shop.levels = { ...shop.levels, read: { ...READ, isReady: false } }
    shop.prepare = async () => ({ read: { warnings: [] } })
    expect(await shop.reconcile(SPEC)).toMatchObject({ state: 'Applied' })
    expect(shop.privileges()).toEqual([{ memberOf: 'shop_read' }])
  })
})

test.each([
  ['loses the role that they act as', 'old', []],
  ['keeps a mere membership', undefined, [{ memberOf: 'old' }]],
])('while the preparation of read hangs, a team member %s', async (_, role, privileges) => {
  const shop = createShop()
  const identity = { team: 'analysts', person: 'jane' }
  const jane = shop.server.users.get('jane') as FoundUser
  shop.server.users.set('jane', { ...jane, marker: { owner: OWNER, ...jane.marker, identity, role } })
  shop.hang()
  const options = { ...STOP_WAITING, entries: [{ access: 'read' }] } as const
  expect(await shop.reconcile({ access: 'read', identity }, options)).toMatchObject({ state: 'Pending' })
  expect(shop.privileges()).toEqual(privileges)
})

test('the message of an unexpected error is not shown', async () => {
  const shop = createShop()
  shop.prepare = () => Promise.reject(new TypeError('hunter2'))
  const { message } = (await shop.reconcile({ access: 'read' })) ?? {}
  expect(message).toContain('TypeError')
  expect(message).not.toContain('hunter2')
})

test('a revocation proceeds if the server denies the query for access levels', async () => {
  const shop = createShop()
  const findAccess = () => Promise.reject(new Rejection('Failed', 'Not for you.'))
  shop.server.overrides = { ...shop.server.overrides, findAccess }
  expect(await shop.reconcile({ access: 'read', ...REVOKED })).toMatchObject({
    state: 'Applied',
    warnings: ['Not for you.'],
  })
})

describe('system databases', () => {
  const NAMES = [
    'mysql',
    'mintonce',
    'sys',
    'information_schema',
    'performance_schema',
    'template0',
    'template1',
  ]

  test.each([...NAMES, 'MySQL', 'mysql ', 'mİntonce', 'mysql\0', undefined])(
    '%j is rejected',
    async (database) => {
      for (const [changes, spec] of [
        [{ createDatabase: true }, { memberOf: ['old'] }],
        [{}, { access: 'owner' }],
      ] as const) {
        const shop = createShop({ database, ...changes })
        expect(await shop.reconcile(spec)).toMatchObject({
          state: 'Failed',
          message: expect.stringContaining('server.database'),
        })
        expect([shop.calls, shop.server.writes]).toEqual([[], []])
      }
    },
  )

  test.each(['postgres', 'templates', 'my_schema', 'system'])('%s is not one of them', async (database) => {
    expect(await createShop({ database }).reconcile({ access: 'read' })).toMatchObject({ state: 'Applied' })
  })

  test('the CRD rejects the same names', async () => {
    expect(await readText('deploy/operator/crd.yaml')).toContain(`'(?i)${OWN_DATABASES.source}'`)
  })
})

test('role names are stable, because databases store them', () => {
  expect(roleNameOf('shop', 'read')).toBe('shop_read')
  expect(roleNameOf('x'.repeat(58), 'read')).toBe(`${'x'.repeat(58)}_read`)
  expect(roleNameOf('x'.repeat(58), 'write')).toBe(`${'x'.repeat(40)}_dc8d1af4bb84edde_write`)
})

test('the ownership marker of a database is not read as that of a user', () => {
  expect(readMarker(writeDatabaseMarker({ database: 'shop', is: 'notes', ownerRole: 'app' }))).toBeUndefined()
})
