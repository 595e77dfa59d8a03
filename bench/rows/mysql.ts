/**
 * The CPU time of a MySQL and a MariaDB server for a routine check of one AccountSet, by this build and by the last
 * release. It calls the operator's database code directly, because Kubernetes does not affect that time. Needs Linux.
 */
import { randomBytes } from 'node:crypto'
import { cp, mkdtempDisposable, readFile, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Database } from '../../controllers/databases/database.ts'
import type { DesiredPassword, DesiredUser } from '../../controllers/databases/desired-user.ts'
import type { Endpoint } from '../../controllers/databases/endpoint.ts'
import { SERVERS } from '../../controllers/databases/index.ts'
import { openDatabase } from '../../controllers/operator/connections/open-database.ts'
import { createPool } from '../../controllers/operator/connections/pool.ts'
import { valueId } from '../../src/credentials/secret/value-location.ts'
import { formats } from '../../src/formats/index.ts'
import { startMariadb, startMysql } from '../../test/support/databases/mysql.ts'
import { type DatabaseServer, newPassword } from '../../test/support/databases/server.ts'
import { ROOT } from '../../test/support/root.ts'
import { buildRelease, LAST_RELEASE } from '../../test/support/tools/releases.ts'
import { readProcess } from '../cluster/processes.ts'
import type { Figure } from '../figures.ts'
import { type Bench, inPairs, numbered, type Row } from '../measure.ts'

export const ENGINES = [
  { name: 'MySQL', accounts: 'mysql.user', start: () => startMysql({ version: '8.4.2' }) },
  { name: 'MariaDB', accounts: 'mysql.global_priv', start: () => startMariadb() },
] as const

/** Checking all of them would take too long. */
const CHECKED_SETS = 20
const EXEMPLAR = 'set0'
const TEAM = { name: 'analysts', privileges: ['SELECT'] }

const TODAY = { openDatabase, createPool }
type Build = typeof TODAY

export const mysql: Row = async (bench) => {
  const released = await importRelease(bench)
  const figures: Figure[] = []
  for (const engine of ENGINES) figures.push(await measure(bench, engine, released))
  return figures
}

/** The folder of a release has no packages, so a copy of its sources uses this build's drivers. */
async function importRelease({ atEnd }: Bench): Promise<Build> {
  const release = await buildRelease(LAST_RELEASE)
  const { path, remove } = await mkdtempDisposable(join(tmpdir(), 'mintonce-bench.'))
  atEnd(remove)
  for (const name of ['src', 'package.json'])
    await cp(join(release, name), join(path, name), { recursive: true })
  await symlink(join(ROOT, 'node_modules'), join(path, 'node_modules'))
  const load = (file: string) => import(join(path, 'src/controllers/operator/connections', file))
  return { ...(await load('open-database.ts')), ...(await load('pool.ts')) }
}

async function measure(bench: Bench, engine: (typeof ENGINES)[number], released: Build): Promise<Figure> {
  bench.doing(`seeding ${engine.name}`)
  const server = await engine.start()
  bench.atEnd(server.stop)
  const sets = numbered('set', bench.isQuick ? 3 : 100)
  const password = await mintPassword(server.endpoint)
  const exemplar = released.openDatabase(server.endpoint)
  await check(exemplar, EXEMPLAR, password).finally(exemplar.close)
  await copyExemplar(server, engine.accounts, sets.slice(1))

  const [{ file } = {}] = await server.asAdmin('SELECT @@pid_file AS file')
  const pid = Number(await readFile(String(file), 'utf8'))
  const readCpuMs = () => Number(readProcess(pid)?.cpuMs)

  function startSide(build: Build) {
    const pool = build.createPool()
    const checked = sets
      .slice(0, CHECKED_SETS)
      .map((set) => ({ set, database: build.openDatabase(server.endpoint, { pool }) }))
    for (const { database } of checked) bench.atEnd(database.close)
    return async () => {
      const before = readCpuMs()
      for (const { set, database } of checked) await check(database, set, password)
      return (readCpuMs() - before) / checked.length
    }
  }

  const sides = { ours: startSide(TODAY), baseline: startSide(released) }
  const users = sets.length * listUsers(EXEMPLAR, password).length
  return {
    what: `CPU time of ${engine.name} for one check of an AccountSet, among ${users} users`,
    against: `release ${LAST_RELEASE}`,
    goal: 1.1,
    ...(await inPairs(bench, { rounds: 9 }, sides)),
  }
}

async function mintPassword({ engine }: Endpoint): Promise<DesiredPassword> {
  const format = formats.get(SERVERS[engine].format)
  const verifier = String(await format?.derive({ username: '', password: newPassword() }, { randomBytes }))
  return { is: 'live', id: valueId(verifier), verifier }
}

/** As in the `cluster` row: ten Logins with an active and an idle user each, and twenty team members. */
function listUsers(set: string, live: DesiredPassword): readonly DesiredUser[] {
  function toUser(username: string, password: DesiredPassword, more: Partial<DesiredUser>): DesiredUser {
    const secret = { password, secretVersion: '1' }
    return { username, ...secret, reread: async () => secret, countsSessions: false, ...more }
  }
  const entry = { rotates: 'twoUsers', privileges: ['SELECT', 'INSERT', 'UPDATE', 'DELETE'] } as const
  return [
    ...numbered(`${set}app`, 10).flatMap((login) => [
      toUser(`${login}-a`, live, { ...entry, partner: `${login}-b` }),
      toUser(`${login}-b`, { is: 'revoked', id: 'retired' }, { ...entry, partner: `${login}-a` }),
    ]),
    ...numbered('person', 20).map((person) =>
      toUser(`${set}${person}`, live, { privileges: TEAM.privileges, identity: { team: TEAM.name, person } }),
    ),
  ]
}

/** Makes the calls of one resync. */
async function check(database: Database, set: string, password: DesiredPassword): Promise<void> {
  const owner = `db/${set}`
  const users = listUsers(set, password)
  const isListed = (name: string) => users.some(({ username }) => username === name)
  const people = await database.findOpenPeople(owner)
  const answer = await database.converge(owner, users, [TEAM], {
    searchScope: 'accounts',
    countsOtherUsers: true,
    directory: { removed: [], isListed, managesServer: () => true },
  })
  if ('problem' in answer) throw new Error(answer.problem.message)
  // The other users are root and the admin user.
  const isComplete =
    people && answer.otherUsers?.count === 2 && answer.results.every(({ state }) => state === 'Applied')
  if (!isComplete) throw new Error(`unexpected result for ${set}: ${JSON.stringify(answer)}`)
}

/** Copies the rows of the system tables, because thousands of CREATE USER and GRANT statements would take minutes. */
async function copyExemplar({ asAdmin }: DatabaseServer, accounts: string, sets: readonly string[]) {
  const columnsWithName = {
    [accounts]: ['User'],
    'mysql.db': ['User'],
    'mintonce.users': ['username', 'note'],
  }
  for (const [table, columns] of Object.entries(columnsWithName)) {
    await asAdmin(
      `CREATE TEMPORARY TABLE my_app.copy AS SELECT * FROM ${table} WHERE ${columns[0]} LIKE '${EXEMPLAR}%'`,
    )
    for (const [index, set] of sets.entries()) {
      const previous = sets[index - 1] ?? EXEMPLAR
      const changes = columns.map((column) => `${column} = REPLACE(${column}, '${previous}', '${set}')`)
      await asAdmin(
        `UPDATE my_app.copy SET ${changes.join()}; INSERT INTO ${table} SELECT * FROM my_app.copy`,
      )
    }
    await asAdmin('DROP TEMPORARY TABLE my_app.copy')
  }
  await asAdmin('FLUSH PRIVILEGES')
}
