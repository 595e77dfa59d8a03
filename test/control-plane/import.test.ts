/**
 * docs/databases/importing-an-existing-database.md for each layout of a database: `mintonce import` and its printed steps, a rotation, and a
 * team. The cluster is that of import-shop.ts.
 */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { IS_USUAL_RUN } from '../sizes.ts'
import { type Client, type Login, runOnce } from '../support/databases/server.ts'
import type { Anything } from '../support/kube.ts'
import { stepsIn } from '../support/pages/import-steps.ts'
import { IS_SOAK, timeFor } from '../support/soak.ts'
import { type Application, deploy, keepWorking } from './import-application.ts'
import { enter, type Family, type Host, type Layout, type Workload } from './import-layout.ts'
import { MYSQL, startMysqlHost } from './import-mysql.ts'
import { POSTGRESQL, startPostgresqlHost } from './import-postgresql.ts'
import {
  asAdministrator,
  type Cluster,
  createNamespace,
  editFile,
  follow,
  importLineOf,
  NO_LOGIN,
  readSet,
  run,
  type Shop,
  SOON,
  startCluster,
} from './import-shop.ts'

interface Server {
  readonly name: string
  readonly family: Family
  readonly start: () => Promise<Host>
  /** Without `SOAK=1`, it takes only these layouts. The default is all of them. */
  readonly layouts?: readonly string[]
  /** The one layout that the usual run of CI takes. */
  readonly usual?: string
}

const OWNER = 'one role that owns the database'
/** This layout runs `handover.sql`, which depends on the version and on the kind of admin user. */
const ADMINISTRATOR = 'an administrator as whom the application logs in'

/** There is no master on 14, because only a superuser can close the schema `public` there. */
const SERVERS: readonly Server[] = [
  {
    name: 'postgresql-15',
    family: POSTGRESQL,
    start: () => startPostgresqlHost('debian'),
    layouts: [OWNER, 'several roles', ADMINISTRATOR],
    usual: OWNER,
  },
  {
    name: 'master-15',
    family: POSTGRESQL,
    start: () => startPostgresqlHost('debian', true),
    layouts: [ADMINISTRATOR],
  },
  {
    name: 'postgresql-18',
    family: POSTGRESQL,
    start: () => startPostgresqlHost('conda-forge'),
    layouts: [ADMINISTRATOR],
  },
  {
    name: 'master-18',
    family: POSTGRESQL,
    start: () => startPostgresqlHost('conda-forge', true),
    usual: ADMINISTRATOR,
  },
  {
    name: 'postgresql-14',
    family: POSTGRESQL,
    start: () => startPostgresqlHost('conda-forge-14'),
    layouts: [OWNER, ADMINISTRATOR],
  },
  {
    name: 'mariadb',
    family: MYSQL,
    start: () => startMysqlHost('mariadb'),
    usual: 'GRANT ALL on a wildcard',
  },
  { name: 'mysql', family: MYSQL, start: () => startMysqlHost('mysql') },
]

const DENIED = /permission denied|must be owner|must be member|command denied|Access denied/

let cluster: Cluster
beforeAll(async () => {
  cluster = await startCluster()
})
afterAll(() => cluster?.stop())

function runImport(shop: Shop, { isOnlyForReaders }: Layout): Promise<string> {
  const owners = isOnlyForReaders ? `--owners ${shop.host.admin.username}` : ''
  return run(shop, `mintonce ${importLineOf(shop)} ${owners}`)
}

/** Applies a change of the folder's AccountSet, and returns the teams' warnings. */
async function editSet(shop: Shop, edit: (text: string) => string): Promise<readonly string[]> {
  await cluster.place.plane.apply(await editFile(shop, 'accountset.yaml', edit))
  await vi.waitFor(async () => {
    const { metadata, status } = await readSet(shop)
    const ready = { type: 'Ready', status: 'True', observedGeneration: metadata.generation }
    expect(status.conditions[0], JSON.stringify(status)).toMatchObject(ready)
  }, SOON)
  return readWarnings(shop)
}

async function readWarnings(shop: Shop): Promise<readonly string[]> {
  const { teams } = (await readSet(shop)).status
  return teams.flatMap(({ warnings = [] }: Anything) => warnings)
}

/** The operator leaves this routine open if another user of the server might call it. */
const isAboutDefiner = (warning: string) =>
  /can call SECURITY DEFINER .* namely public\.peek\(\)\./.test(warning)

/** Removes the `#` before the team, adds one that writes, and runs the SQL that the status then prints. */
async function addTeams(shop: Shop, printed: string): Promise<void> {
  const writers = '    - { name: editors, access: write, maxTTL: 8h }\n'
  const warnings = await editSet(shop, (text) => text.replace(/# (teams:\n +)# /, '$1') + writers)
  const ofGrants = warnings.filter((warning) => !isAboutDefiner(warning))
  const scripts = new Set(ofGrants.flatMap((warning) => /DO \$.*/.exec(warning) ?? []))
  expect(/the status then prints SQL/.test(printed.replace(/\s+/g, ' ')), printed).toBe(scripts.size > 0)
  // The status cannot know which schemas an admin's trigger needs, so this advice has no SQL.
  const triggers = warnings.flatMap(
    (warning) => /give the functions? (.+?) a search_path/.exec(warning)?.[1]?.split(', ') ?? [],
  )
  const pins = triggers.map((name) => `ALTER FUNCTION ${name} SET search_path = pg_catalog, pg_temp`)
  await asAdministrator(shop, [...scripts, ...pins])
}

/** A change of the AccountSet makes the operator look again. Only the administrator's views of the catalog are left out. */
async function expectNothingMissing(shop: Shop): Promise<void> {
  await editSet(shop, (text) => text.replaceAll('8h', '7h'))
  const isAboutCatalog = (warning: string) =>
    /(cannot read|cannot write|lacks privileges on) \d objects of \S+, such as public.early_verifiers/.test(
      warning,
    )
  // This warning stays for as long as `write` can modify an admin's tables, unless it has a remedy at its end.
  const isAboutAdminTables = (warning: string) =>
    /can modify .* handover\.sql that it writes\.$/.test(warning)
  await vi.waitFor(async () => {
    const warnings = (await readWarnings(shop)).filter(
      (warning) => !isAboutAdminTables(warning) && !isAboutDefiner(warning),
    )
    expect(warnings.filter((warning) => !isAboutCatalog(warning))).toEqual([])
    expect(warnings).toHaveLength(shop.family === POSTGRESQL ? 2 : 0)
  }, SOON)
}

async function mint(shop: Shop, team: string): Promise<Login> {
  const member = `--as jane@example.org --as-group system:masters ${cluster.flags}`
  const printed = await run(shop, `kubectl mint -n ${shop.name} ${shop.name}.${team} --wait=120s ${member}`)
  const [, username = '', password = ''] = /username: (.*)\npassword: (.*)/.exec(printed) ?? []
  return { username, password }
}

async function expectRefused(member: Client, statements: readonly string[]): Promise<void> {
  for (const sql of statements) {
    const outcome = await member.query(sql).then(() => 'it has worked', String)
    expect(outcome, sql).toMatch(DENIED)
  }
}

async function expectLevels(shop: Shop): Promise<void> {
  const { host, family, database } = shop
  const logins = { read: await mint(shop, 'analysts'), write: await mint(shop, 'editors') }
  const tables = ['customers', 'after_move', 'after_rotation']
  const changes = tables.flatMap((table) => [
    `INSERT INTO ${table} (name) VALUES ('written to ${table}')`,
    `UPDATE ${table} SET name = name`,
    `DELETE FROM ${table} WHERE name = 'nobody'`,
  ])
  for (const level of ['read', 'write'] as const) {
    const member = await enter(host, database, logins[level])
    for (const relation of [...family.oldRelations, ...tables])
      await member.query(`SELECT * FROM ${relation}`)
    await expectRefused(member, family.beyond(level, await family.listOtherRoles(member)))
    if (level === 'read') await expectRefused(member, changes)
    await runOnce(member, ...(level === 'write' ? changes : []))
  }
  const dump = await family.dump(host, database, logins.read)
  for (const row of [
    'row of after_move',
    'row of after_rotation',
    ...tables.map((table) => `written to ${table}`),
  ])
    expect(dump).toContain(row)
}

/** Tries each password that was made by hand on this server. */
async function findLeftOver({ host, database }: Shop): Promise<readonly string[]> {
  const accounts: string[] = []
  for (const { account, username, password, usesSocket } of host.handMade) {
    try {
      await runOnce(
        await host.server.connect(username, password, { database, ...(usesSocket && { usesSocket }) }),
      )
      accounts.push(account)
    } catch (error) {
      expect(String(error)).toMatch(NO_LOGIN)
    }
  }
  return accounts.toSorted()
}

async function expectOtherUsers(shop: Shop): Promise<void> {
  const names = await findLeftOver(shop)
  expect((await readSet(shop)).status.otherUsers).toEqual({ count: names.length, names })
}

/** No step revokes an administrator's password. */
async function expectRevoked({ host, database }: Shop, workloads: readonly Workload[]): Promise<void> {
  for (const { login } of workloads.filter(({ login }) => login !== host.admin))
    await expect(enter(host, database, login), login.username).rejects.toThrow(NO_LOGIN)
}

async function rotate(shop: Shop, application: Application, printed: string): Promise<void> {
  // Its name has a number if another layout's users have taken `web`.
  const [, login] = /login\/(web\S*)/.exec(printed) ?? []
  const before = application.newestPod()
  await run(shop, `mintonce rotate ${login} -n ${shop.name} --wait ${cluster.flags}`)
  expect(application.newestPod().variables).not.toEqual(before.variables)
  await expect(before.connect()).rejects.toThrow(NO_LOGIN)
}

async function takeOver(shop: Shop, layout: Layout): Promise<void> {
  const { host, family, name: namespace, database } = shop
  const workloads = await layout.build(host, database)
  await createNamespace(shop)
  const failures: string[] = []
  const applications: Application[] = []
  const where = { admin: cluster.place.admin, server: host.server, namespace, database }
  for (const workload of workloads) applications.push(await deploy(where, workload, failures))
  const web = applications[0] as Application
  const migrate = async (table: string) =>
    runOnce(await web.newestPod().connect(), ...family.migration(table))
  // The old pods are gone after their rollout. These go on with the old passwords until the last step.
  const stopOld = workloads.map(({ login, statements }) =>
    keepWorking(() => enter(host, database, login), statements, failures),
  )

  try {
    const printed = await runImport(shop, layout)
    const steps = stepsIn(printed)
    await follow(shop, steps.slice(0, -1))
    await Promise.all(stopOld.map((stop) => stop()))
    await follow(shop, steps.slice(-1))
    await expectRevoked(shop, workloads)
    await migrate('after_move')

    await addTeams(shop, printed)
    await asAdministrator(shop, family.laterByAdministrator)
    if (!layout.isOnlyForReaders) await rotate(shop, web, printed)
    await migrate('after_rotation')
    await expectNothingMissing(shop)
  } finally {
    await Promise.all([...stopOld.map((stop) => stop()), ...applications.map(({ stop }) => stop())])
  }
  expect(failures).toEqual([])
  await expectLevels(shop)
  await expectOtherUsers(shop)
}

// One layout at a time: its applications keep a core busy, and its users are the next layout's other users.
describe.each(SERVERS.filter(({ usual }) => usual || !IS_USUAL_RUN))('$name', (server) => {
  const { family, layouts, usual } = server
  let host: Host
  beforeAll(async () => {
    host = await server.start()
  })
  afterAll(() => host?.server.stop())

  for (const [index, layout] of family.layouts.entries()) {
    if (IS_USUAL_RUN && layout.name !== usual) continue
    if (!IS_SOAK && layouts?.includes(layout.name) === false) continue
    const name = `${server.name}-${index}`
    test(layout.name, { timeout: timeFor(600_000) }, () =>
      takeOver({ cluster, host, family, name, database: name.replaceAll('-', '_') }, layout),
    )
  }
})
