/**
 * The guarantee of `import`, on random layouts: an application keeps working with the same data and privileges, whether the
 * steps finish or stop. The test judges that by the application's own queries, and uses nothing from `cli/import` for it.
 */
import { describe, expect, onTestFinished, test } from 'vitest'
import { IS_USUAL_RUN } from '../../sizes.ts'
import { pick, type Random, seeded } from '../../support/fuzz/http.ts'
import { secret } from '../../support/in-memory/import-world.ts'
import { decode } from '../../support/kube.ts'
import { sized } from '../../support/soak.ts'
import { type Cluster, templateOf } from './cluster.ts'
import { startContainer } from './kubelet.ts'
import { type Migration, startMigration } from './migration.ts'
import { type Observations, observe } from './postgresql-application.ts'
import { hideVerifiersFromMaster, SERVERS_OF_RUN, type Setting, setUp } from './postgresql-setting.ts'
import {
  ADMIN_QUERIES,
  chance,
  drawDatabase,
  drawDrift,
  QUERIES,
  WAYS_TO_VAULT,
} from './property/database.ts'
import { PLACES, type Place } from './property/places.ts'
import { withoutInputs } from './property/pods.ts'
import { install, PASSWORD_VALUE, upgraderOf } from './property/release.ts'
import {
  drawApplication,
  drawBystanders,
  drawLatecomer,
  drawPassword,
  type Holder,
} from './property/workloads.ts'

const LAYOUTS = sized({ usual: IS_USUAL_RUN ? 8 : 25, soak: 200 })
const REPLAYED = process.env.MINTONCE_FUZZ_SEED

function drawLayout(random: Random, database: string, { state, isMaster }: Setting) {
  const username = chance(random, 0.3) ? database : `${database}_app`
  const user = { username, password: drawPassword(random), database }
  const neighbor = { ...user, username: 'neighbor', database: 'my_app' }
  const drawn = drawDatabase(random, state.admin.username, isMaster)
  return {
    ...drawn,
    user,
    application: drawApplication(random, user),
    bystanders: drawBystanders(random, user, neighbor),
    flags: chance(random, 0.2) ? [pick(random, ['--strategy=new', '--strategy=new', '--strategy=keep'])] : [],
    drift: chance(random, 0.2)
      ? { sql: drawDrift(random), user: pick(random, ['"web-a"', '"web-b"']) }
      : undefined,
    latecomer: chance(random, 0.08) ? drawLatecomer(random, user) : undefined,
    // Few admin users migrate, and the advice for their Helm values matters most.
    isRelease: chance(random, 0.5) || drawn.isAdminUser,
  }
}

type Layout = ReturnType<typeof drawLayout>

/** Nothing in such a layout justifies a stop. */
function mustMigrate({
  application: { holders },
  isAdminUser,
  ownership,
  quirks,
  flags,
  drift,
  latecomer,
  user,
}: Layout) {
  const places = holders.map(({ place }): Place => PLACES[place])
  if (flags.length > 0 || drift || latecomer || places.some(({ isManual }) => isManual)) return false
  const namesNoDatabase =
    user.username === user.database && holders.some(({ place }) => place.includes('no database'))
  const allowsNewUsers =
    quirks.length === 0 && !namesNoDatabase && !places.some(({ fixesUsername }) => fixesUsername)
  // A superuser could also use the tables of the other role.
  if (isAdminUser) return allowsNewUsers && !ownership.endsWith('superuser')
  // A kept user's password can go to only one namespace.
  return allowsNewUsers || holders.every(({ title }) => title.startsWith('shop/'))
}

const fillIn = ({ user, drift }: Layout, sql: string) =>
  sql
    .replaceAll(':app', user.username)
    .replaceAll(':db', user.database)
    .replaceAll(':new', drift?.user ?? '')

async function createDatabase({ kit, asSuperuser }: Setting, layout: Layout): Promise<void> {
  const { username, password, database } = layout.user
  await asSuperuser('postgres', 'SELECT')
  const [{ last } = {}] = await kit.asAdmin('SELECT max(oid) AS last FROM pg_roles')
  onTestFinished(async () => {
    await kit.asAdmin(`DROP DATABASE IF EXISTS ${database} WITH (FORCE)`)
    for (const { name } of await kit.asAdmin(
      `SELECT oid::regrole AS name FROM pg_roles WHERE oid > ${last} ORDER BY oid DESC`,
    ))
      await kit.asAdmin(`DROP ROLE ${name}`)
  })
  await kit.asAdmin(
    `CREATE USER ${username} PASSWORD '${password}'; CREATE USER neighbor PASSWORD '${password}'`,
  )
  await kit.asAdmin(`CREATE DATABASE ${database}`)
  await asSuperuser(database, fillIn(layout, layout.sql))
}

const credentialsOf = ({ cluster }: Migration, { title, container, place }: Holder) =>
  PLACES[place].read(startContainer(cluster, title, container))

/** Runs the application's queries. Afterwards, `expectSame` runs them again with what each container would get then. */
async function recordBehavior({ state }: Setting, layout: Layout) {
  const [compared, ways] = [[...QUERIES, ...(layout.isAdminUser ? [] : ADMIN_QUERIES)], WAYS_TO_VAULT].map(
    (queries) => queries.map((query) => fillIn(layout, query)),
  ) as [string[], string[]]
  const run = (credentials: Parameters<typeof observe>[1]) =>
    observe(state.server, credentials, [...compared, ...ways])
  const reachesVault = (seen: Observations) => ways.some((query) => Array.isArray(seen[query]))
  const before = await run(layout.user)
  expect(before.login).toBeUndefined()

  return async function expectSame(
    migration: Migration,
    holders: readonly Holder[],
    when: string,
  ): Promise<void> {
    for (const same of Map.groupBy(holders, (each) =>
      JSON.stringify(credentialsOf(migration, each)),
    ).values()) {
      const holder = same[0] as Holder
      const now = await run(credentialsOf(migration, holder))
      const who = `${holder.title} ${holder.container}, ${when}`
      expect(now.login, who).toBeUndefined()
      for (const query of compared) expect(now[query], `${who}: ${query}`).toEqual(before[query])
      if (!reachesVault(before)) expect(reachesVault(now), `${who}: it can read the vault`).toBe(false)
    }
  }
}

/** No container may still have a password that no longer works, even in a place that the application does not read. */
function expectNoDeadPassword({ cluster }: Migration, holders: readonly Holder[], password: string): void {
  for (const { title, container } of holders) {
    const inputs = JSON.stringify(startContainer(cluster, title, container))
    for (const form of [password, encodeURIComponent(password)]) expect(inputs, title).not.toContain(form)
  }
}

/** The pod of each container, and the options of its URL. */
const readSurroundings = (cluster: Cluster, holders: readonly Holder[]) =>
  holders.map(({ title, container }) => {
    const [namespace = '', kind = '', name = ''] = title.split('/')
    const { DATABASE_URL = '' } = startContainer(cluster, title, container).variables
    return {
      pod: withoutInputs(templateOf(cluster.find(kind, namespace, name)).spec),
      options: URL.parse(DATABASE_URL)?.search,
    }
  })

/** A chart with a bundled database also writes the password to the Secret of its server. */
const SERVER_SECRET = 'store-postgresql'

/** Does what the commands have recommended for the time after `finish`. */
async function followClosingAdvice(
  { kit, state }: Setting,
  { user, isRelease, isAdminUser }: Layout,
  migration: Migration,
  upgradeRelease: ReturnType<typeof upgraderOf>,
): Promise<void> {
  const advice = migration.outputs.join(' ').replace(/\s+/g, ' ')
  const suggestsPlaceholder = advice.includes(PASSWORD_VALUE) && advice.includes('or set a placeholder')
  if (isRelease && !isAdminUser) expect(suggestsPlaceholder, 'the advice for the old value').toBe(true)
  if (suggestsPlaceholder) await upgradeRelease(migration, 'placeholder')
  if (isRelease && isAdminUser) {
    const password = decode(migration.cluster.find('Secret', 'shop', SERVER_SECRET).data.password)
    expect(await observe(state.server, { ...user, password }, []), "the server's Secret").toEqual({})
  }
  if (isAdminUser) await kit.asAdmin(`ALTER USER ${user.username} PASSWORD 'changed-after-the-import'`)
  // A GitOps tool applies the folder again, with any changes that `finish` has made.
  await migration.apply()
}

type Outcome = 'stopped' | 'kept its user' | 'got new users'

async function play(setting: Setting, layout: Layout, log: string[]): Promise<Outcome> {
  const { kit, state, asSuperuser, handOver } = setting
  const { user, application, bystanders, drift, latecomer } = layout
  await createDatabase(setting, layout)
  let expectSame = await recordBehavior(setting, layout)
  const chart = [...application.objects, secret('shop', SERVER_SECRET, { password: user.password })]
  const upgradeRelease = upgraderOf(chart, user.password)
  const migration = await startMigration({
    ...{ kit, admin: state.admin, database: user.database, flags: layout.flags, upgradeRelease },
    objects: [...(layout.isRelease ? install(chart, user.password) : application.objects), ...bystanders],
    passwords: [user.password],
    runScript: (imported) => handOver(imported, { PGPASSWORD: user.password }),
  })
  const { cluster } = migration
  const surroundings = readSurroundings(cluster, application.holders)
  log.push(migration.stdout, migration.stderr)

  let stop = await migration.follow(migration.stepsBeforeVerify)
  const hasNewUsers = (await kit.asAdmin("SELECT FROM pg_roles WHERE rolname = 'web-b'")).length > 0
  if (drift && hasNewUsers) {
    await expectSame(migration, application.holders, 'before the drift')
    await asSuperuser(user.database, fillIn(layout, drift.sql))
    expectSame = await recordBehavior(setting, layout)
  }
  for (const object of latecomer?.objects ?? []) cluster.put(object)
  stop ??= await migration.follow(migration.stepsFromVerify)
  log.push(stop ? `It stopped at: ${stop.step}\n${stop.output}` : 'Every step succeeded.')

  const holders = [...application.holders, ...(latecomer?.holders ?? [])]
  await expectSame(migration, holders, 'after the steps')
  expect(readSurroundings(cluster, application.holders)).toEqual(surroundings)
  for (const { kind, metadata, spec, data } of bystanders) {
    const now = cluster.find(kind, metadata.namespace, metadata.name)
    expect({ spec: now.spec, data: now.data }, `the bystander ${metadata.name}`).toEqual({ spec, data })
  }
  expect(await observe(state.server, { ...user, username: 'neighbor', database: 'my_app' }, [])).toEqual({})
  const moved = holders.filter((each) => credentialsOf(migration, each).password !== user.password)
  if (stop || moved.length === 0) return 'stopped'

  // An admin user's password is never revoked.
  if (!layout.isAdminUser) {
    expect(await observe(state.server, user, []), 'the old password').toEqual({ login: 'error 28P01' })
    expectNoDeadPassword(migration, holders, user.password)
  }
  await followClosingAdvice(setting, layout, migration, upgradeRelease)
  await expectSame(migration, holders, 'after the closing advice')
  const replaced = moved.map((each) => credentialsOf(migration, each).password)
  await migration.rotateAll()
  await expectSame(migration, holders, 'after a rotation')
  for (const password of replaced) expectNoDeadPassword(migration, holders, password)
  return migration.strategies.includes('keep') ? 'kept its user' : 'got new users'
}

function describeLayout({
  user,
  ownership,
  quirks,
  application,
  bystanders,
  flags,
  drift,
  latecomer,
}: Layout): string {
  const holders = [...application.holders, ...(latecomer?.holders ?? [])]
  return [
    `${user.username} with the password ${user.password}: ${ownership}`,
    ...quirks,
    ...holders.map(({ title, container, place }) => `${title} ${container}: ${place}`),
    ...bystanders
      .filter(({ kind }) => kind === 'Deployment')
      .map(({ metadata }) => `bystander: ${metadata.name}`),
    ...flags,
    ...(drift ? [`drift for ${drift.user}: ${drift.sql}`] : []),
  ].join('\n')
}

describe.each(SERVERS_OF_RUN)('$name', (server) => {
  const setting = setUp(server)
  hideVerifiersFromMaster(setting)
  // Each server gets its own layouts.
  const first = server.isMaster ? 1001 : 1
  const seeds = REPLAYED
    ? REPLAYED.split(',').map(Number)
    : Array.from({ length: LAYOUTS }, (_, index) => first + index)
  const outcomes: Outcome[] = []

  test.each(seeds)('the application is unharmed in layout %i', async (seed) => {
    const layout = drawLayout(seeded(seed), `shop${seed}`, setting)
    const log = [describeLayout(layout)]
    try {
      const outcome = await play(setting, layout, log)
      outcomes.push(outcome)
      if (mustMigrate(layout)) expect(outcome, 'nothing justifies a stop').not.toBe('stopped')
    } catch (cause) {
      const replay = `Replay it: MINTONCE_FUZZ_SEED=${seed} npm run test:engines -- import/property -t '${server.name.slice(0, 13)}'`
      throw new Error([cause instanceof Error ? cause.message : cause, replay, ...log].join('\n'), { cause })
    }
  })

  test.skipIf(REPLAYED)('at least 40% of the layouts migrate, and both strategies occur', () => {
    const count = (outcome: Outcome) => outcomes.filter((each) => each === outcome).length
    expect(count('got new users') + count('kept its user')).toBeGreaterThanOrEqual(0.4 * seeds.length)
    expect(count('got new users')).toBeGreaterThanOrEqual(seeds.length / 8)
    expect(count('kept its user')).toBeGreaterThan(0)
  })
})
