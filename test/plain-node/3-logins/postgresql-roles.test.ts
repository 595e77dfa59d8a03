/**
 * The roles and the leak procedures of docs/databases/using-cloudnativepg.md. The README's Login runs on a Cluster with a
 * standby, behind CloudNativePG's Pooler.
 */
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { apply, get, kubectl, patch, retry, retryAndReport } from '../../support/node/cluster.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { command } from '../../support/processes/command.ts'
import { sized } from '../../support/soak.ts'
import { hostOf, type Login, openPsql, openSession, query, uriOf } from '../session.ts'
import { openAfterReadme, standbyIsReady, withLogins, withMariadb, withReadmeCluster } from '../states.ts'

/** PgBouncer says "no such user" about a role that cannot log in. */
const REFUSED = /authentication failed|not permitted to log in|no such user/
const ENDED = /terminating connection|closed (the connection )?unexpectedly|connection to server was lost/
const ROTATIONS = sized({ usual: 2, soak: 5 })
const POOLER = '-n db pods -l cnpg.io/poolerName=orders-pool'
const RELEASED_OPTIONS = '?options=-c%20role%3Dapp'

const instance = (role: string, namespace = 'db') =>
  hostOf(`-n ${namespace} pods -l cnpg.io/cluster=orders,cnpg.io/instanceRole=${role}`)

const asAdmin = async (sql: string, namespace = 'db') =>
  (await kubectl(`-n ${namespace} exec svc/orders-rw -c postgres -- psql app -qAtc`, sql)).trim()

const ownerOf = (table: string, namespace?: string) =>
  asAdmin(`select tableowner from pg_tables where tablename = '${table}'`, namespace)

async function delivered(): Promise<Login> {
  const { data } = await get('-n shop secret orders-login')
  return { username: atob(data.username), password: atob(data.password) }
}

async function rotate(): Promise<Login> {
  await patch('-n shop login orders', { spec: { rotation: { request: randomUUID() } } })
  await kubectl('-n shop wait --for=condition=Ready --timeout=5m login/orders')
  return delivered()
}

const mint = async (credential: string, username: string): Promise<Login> => ({
  username,
  password: (await retry(() => kubectl(`mint ${credential} --wait -o password`))).trim(),
})

const connectTo = (service: string) =>
  patch('-n shop login orders', {
    spec: { secret: { data: { DATABASE_URL: `postgresql://{username}:{password}@${service}.db/app` } } },
  })

const poolerIsUp = () =>
  retry(async () => {
    const login = await delivered()
    expect(await query(uriOf(await hostOf(POOLER), login))).toBe(login.username)
  })

/** Logs in with each URI and runs the statements, again and again. Returns a function that stops it. */
function keepTrying(uris: readonly string[], statements: readonly string[]): () => Promise<void> {
  let isTrying = true
  const loops = uris.map(async (uri) => {
    while (isTrying) {
      await command('psql', [uri, '-X', ...statements.flatMap((sql) => ['-c', sql])])
      await sleep(100)
    }
  })
  const stop = async () => {
    isTrying = false
    await Promise.all(loops)
  }
  onTestFinished(stop)
  return stop
}

let roles: Followed
let leak: Followed
/** Replaces the first line of the recipe for a leak. */
let leaked: string | undefined

beforeAll(async () => {
  await withReadmeCluster()
  roles = await openAfterReadme('docs/databases/using-cloudnativepg.md')
  leak = await openAfterReadme('docs/databases/using-cloudnativepg.md', (block) =>
    block.replace(/^namespace=.*/, (line) => leaked ?? line),
  )
})
afterAll(() => Promise.all([roles?.remove(), leak?.remove()]))

describe("the README's Login", () => {
  beforeAll(async () => {
    await withLogins()
    await patch('-n db cluster orders', { spec: { instances: 2 } })
    await apply([
      {
        apiVersion: 'postgresql.cnpg.io/v1',
        kind: 'Pooler',
        metadata: { name: 'orders-pool', namespace: 'db' },
        spec: { cluster: { name: 'orders' }, instances: 1, type: 'rw', pgbouncer: { poolMode: 'session' } },
      },
    ])
    await poolerIsUp()
    // PgBouncer can accept connections before the kubelet reports it as started, and its log is unreadable until then.
    await kubectl('-n db rollout status deployment/orders-pool --timeout=5m')
  })
  afterAll(async () => {
    // The files that follow need the Login, but not its pods, whose logins and probes keep the node busy.
    await kubectl('-n shop scale --replicas=0 deployment/orders')
    await connectTo('orders-rw')
    await patch('-n db cluster orders', { spec: { instances: 1 } })
    await kubectl('-n db delete --ignore-not-found pooler orders-pool')
  })

  test(`${ROTATIONS} rotations through PgBouncer cause no failed connections, and each account alters the other's table`, async () => {
    const pooler = await hostOf(POOLER)
    const refusals = async () => {
      const logs = await Promise.all([
        kubectl('-n db logs deployment/orders-pool -c pgbouncer'),
        kubectl('-n db logs orders-1 -c postgres'),
      ])
      return logs.map(
        (log) => log.match(/authentication failed|not permitted to log in|login failed/g)?.length ?? 0,
      )
    }
    const before = await refusals()
    await connectTo('orders-pool')
    const first = await delivered()
    expect(await query(uriOf(pooler, first), 'create table pooled_0 ()')).toBe('')

    let former = first
    for (let round = 1; round <= ROTATIONS; round += 1) {
      const login = await rotate()
      expect(login.username).not.toBe(former.username)
      const sql = `alter table pooled_${round - 1} add more int; create table pooled_${round} (); select user`
      expect(await query(uriOf(pooler, login), sql)).toBe('app')
      expect(await kubectl('-n shop logs deployment/orders')).toMatch(new RegExp(`^(${login.username}\n)+$`))
      former = login
    }
    expect(await kubectl('-n shop exec deployment/orders -- printenv DATABASE_URL')).toContain('@orders-pool')
    expect(await refusals()).toEqual(before)

    // PgBouncer's log does show a refusal.
    expect(await query(uriOf(pooler, first))).toMatch(REFUSED)
    await retry(async () => expect((await refusals())[0]).toBeGreaterThan(before[0] ?? 0))
  })

  test('an account can set the password of the owner, but cannot log in with it or allow a login', async () => {
    const primary = await instance('primary')
    const uri = uriOf(primary, await delivered())
    expect(await query(uri, "alter role app password 'chosen'")).toBe('')
    for (const role of ['app', 'none'])
      expect(await query(uri, `set role ${role}; alter role app login`)).toContain('permission denied')
    expect(await query(uriOf(primary, { username: 'app', password: 'chosen' }))).toMatch(REFUSED)
  })

  test("a released URI still sets the role, except through PgBouncer; the page's commands repair that", async () => {
    const login = await delivered()
    const [direct, pooled] = [uriOf(await instance('primary'), login), uriOf(await hostOf(POOLER), login)]
    expect(await query(`${direct}${RELEASED_OPTIONS}`, 'select user')).toBe('app')
    // PgBouncer's open connections keep the setting that they started with.
    const reconnect = `select pg_terminate_backend(pid, 5000) from pg_stat_activity where usename = '${login.username}'`
    await asAdmin(`alter role "web-a" reset role; alter role "web-b" reset role`)
    await asAdmin(reconnect)
    expect(await query(`${direct}${RELEASED_OPTIONS}`, 'select user')).toBe('app')
    await retry(async () =>
      expect(await query(`${pooled}${RELEASED_OPTIONS}`, 'create table astray ()')).toBe(''),
    )
    expect(await ownerOf('astray')).toBe(login.username)

    await roles.run('#roles-existing-database')
    await asAdmin(reconnect)
    expect(await ownerOf('astray')).toBe('app')
    await retry(async () => expect(await query(pooled, 'select user')).toBe('app'))
    expect(
      await asAdmin("select count(*) from pg_roles where rolconfig = '{role=app}' and rolname ~ '^web-'"),
    ).toBe('2')
  })

  test('the leak procedure locks out a persistent attacker, and the application reconnects', async () => {
    await standbyIsReady('orders')
    const [primary, standby] = [await instance('primary'), await instance('replica')]
    const stolen = await delivered()
    const { username } = stolen
    const logins = [stolen, { username, password: 'chosen' }, { username: 'app', password: 'chosen' }]
    const choose =
      "set role app; alter role app password 'chosen'; set role none; alter role session_user password 'chosen'"
    const open = (host: string) => openPsql(uriOf(host, stolen))
    const [quiet, blocking, reading, pooled] = await Promise.all([
      open(primary),
      open(primary),
      open(standby),
      open(await hostOf(POOLER)),
    ])
    // This session has logged in, but pg_stat_activity does not show it while it waits.
    const starting = query(`${uriOf(primary, stolen)}?options=-c%20post_auth_delay%3D120`)
    const unlisted =
      'select count(distinct pid) from pg_locks where classid > 0 and pid not in (select pid from pg_stat_activity)'
    await retry(async () => expect(await asAdmin(unlisted)).toBe('1'))
    expect(await quiet.run(choose)).toBe('')
    expect(await blocking.run(`begin; ${choose}`)).toBe('')

    // The open transaction blocks the operator, so a revoke alone changes nothing.
    await kubectl(`revoke -n db orders.${username} --wait=0`)
    const blocked =
      "select count(*) from pg_stat_activity where usename = 'postgres' and wait_event_type = 'Lock'"
    await retry(async () => expect(await asAdmin(blocked)).toBe('1'))
    const answers = await Promise.all(logins.map((login) => query(uriOf(primary, login))))
    expect(answers).toContain(username)

    // During the recipe, the holder keeps logging in, choosing passwords, and blocking the role again.
    const giveUp = keepTrying(
      logins.map((login) => uriOf(primary, login)),
      [choose, `begin; ${choose}; select pg_sleep(60)`],
    )
    leaked = `namespace=db cluster=orders account=${username} owner=app`
    await leak.run('#leak-end-postgresql-sessions')
    for (const session of [quiet, blocking, reading, pooled]) expect(await session.run(choose)).toMatch(ENDED)
    expect(await starting).toMatch(ENDED)

    await kubectl('-n db rollout status deployment/orders-pool --timeout=5m')
    await leak.run('#leak-login')
    expect(await kubectl('-n shop logs deployment/orders --tail=1')).toBe(`${(await delivered()).username}\n`)
    // The operator has unlocked the account by now, so that the next rotation can use it.
    await retry(async () =>
      expect(await asAdmin(`select rolcanlogin from pg_roles where rolname = '${username}'`)).toBe('t'),
    )
    for (const host of [primary, standby, await hostOf(POOLER)])
      for (const login of logins) expect(await query(uriOf(host, login))).toMatch(REFUSED)
    expect(
      await asAdmin(
        `select count(*) from pg_stat_activity where query ~ 'pg_sleep' and usename ~ '^(web|app)'`,
      ),
    ).toBe('0')
    await giveUp()
  })
})

describe("the README's account for a person", () => {
  test('what the person creates belongs to the owner, and an account can arrange that for itself', async () => {
    onTestFinished(async () => void (await asAdmin('drop table if exists invoices', 'default')))
    expect(await roles.run('#roles-person-migrates')).toMatch(/invoices \| table \| app$/m)

    await asAdmin('alter role web reset role', 'default')
    await roles.run('#roles-set-for-yourself')
    expect(await asAdmin("select rolconfig from pg_roles where rolname = 'web'", 'default')).toBe(
      '{role=app}',
    )
    expect(roles.left('roles')).toEqual([])
  })

  test('if the owner can log in, an attacker keeps access after a revocation, but not after the leak procedure', async () => {
    const { roles: declared } = (await get('cluster orders')).spec.managed
    const declare = (list: readonly object[]) =>
      patch('cluster orders', { spec: { managed: { roles: list } } })
    await declare(declared.filter(({ name }: { name: string }) => name !== 'app'))
    onTestFinished(async () => void (await declare(declared)))
    const primary = await instance('primary', 'default')
    const stolen = await mint('orders.web', 'web')
    await asAdmin('alter role app login', 'default')
    const session = await openPsql(uriOf(primary, stolen))
    await retry(() => kubectl('revoke orders.web --wait'))

    const chosen = ['web', 'app'].map((username) => uriOf(primary, { username, password: 'chosen' }))
    const choose = "alter role app password 'chosen'; set role none; alter role web password 'chosen'"
    // The operator may still be busy with the revoke, and would then overwrite the first attempt.
    await retryAndReport(async () => {
      await session.run(`reset role; ${choose}`)
      expect(await Promise.all(chosen.map((uri) => query(uri)))).toEqual(['web', 'app'])
    })
    // This undoes each revoke and mint at once, and tries to come back when its session is ended.
    const again = "alter role session_user password 'chosen'; commit; perform pg_sleep(0.05)"
    keepTrying(chosen, ['set role none', `do $$ begin for i in 1..1200 loop ${again}; end loop; end $$`])
    const sleeping = "select count(*) from pg_stat_activity where wait_event = 'PgSleep'"
    await retry(async () => {
      await session.run(`reset role; ${choose}`)
      expect(await asAdmin(sleeping, 'default')).toBe('2')
    })
    const asOwner = await openPsql(chosen[1] ?? '')

    leaked = undefined
    await leak.run('#leak-end-postgresql-sessions')
    for (const each of [session, asOwner]) expect(await each.run(choose)).toMatch(ENDED)
    expect(await query(uriOf(primary, await mint('orders.web', 'web')))).toBe('web')
    for (const uri of [...chosen, uriOf(primary, stolen)]) expect(await query(uri)).toMatch(REFUSED)
  })
})

test('on MariaDB, a session survives a revocation and sets a password, but the leak procedure terminates it', async () => {
  await withMariadb()
  // A failed test must not leave the account locked.
  onTestFinished(async () => void (await leak.run('#leak-unlock-mariadb')))
  const client = (password: string) => `exec -i shop-0 -c mariadb -- mariadb -h shop -u web -p${password} -N`
  const logIn = (password: string) => kubectl(client(password), '-e', 'select current_user').catch(String)
  const answers = (password: string, expected: RegExp) =>
    retry(async () => expect(await logIn(password)).toMatch(expected))
  const newPassword = async () => (await kubectl('mint shop.web -o password')).trim()

  const stolen = await newPassword()
  await answers(stolen, /^web@%/)
  const args = `${client(stolen)} --unbuffered --skip-reconnect`.split(' ')
  const session = await openSession('kubectl', args, "select 'hello';")
  await kubectl('revoke shop.web')
  await answers(stolen, /Access denied/)
  const choose = "set password = password('chosen')"
  // The operator overwrites it every 30 seconds.
  await retry(async () => {
    await session.run(choose)
    expect(await logIn('chosen')).toMatch(/^web@%/)
  })

  await leak.run('#leak-end-mariadb-sessions')
  expect(await session.run(choose)).toMatch(/Lost connection|gone away|Connection was killed|unexpected eof/)
  // This message needs the right password, so the operator has applied the mint and kept the lock.
  await answers(await newPassword(), /account is locked/)
  expect(await logIn('chosen')).toContain('Access denied for user')

  await leak.run('#leak-unlock-mariadb')
  for (const password of ['chosen', stolen]) expect(await logIn(password)).toContain('Access denied')
  await answers(await newPassword(), /^web@%/)
})
