/** One application with its own database and user, for the tests that follow an import step by step. */
import { expect } from 'vitest'
import { type Login, newPassword } from '../../support/databases/server.ts'
import { startContainer } from './kubelet.ts'
import { startMigration } from './migration.ts'
import { observe, parseUrl } from './postgresql-application.ts'
import { type Setting, web } from './postgresql-setting.ts'

export interface Scenario {
  /** Also the name of the Deployment, and so of the new users. */
  readonly database: string
  /** The default is DATABASE_app. */
  readonly username?: string
  /** A superuser runs it in the database, which the user owns. `:app` and `:db` stand for their names. */
  readonly sql: string
  /** The default is a Deployment with DATABASE_URL. */
  readonly workloads?: (user: Login) => readonly object[]
  readonly flags?: readonly string[]
}

/** A table that the application's user owns. */
export const ORDERS = `SET ROLE :app; CREATE TABLE orders (id serial, tenant text, placed timestamptz DEFAULT '2020-01-01Z');
  INSERT INTO orders (tenant) VALUES (':app'), ('other'); SET ROLE NONE`

export const USE_ORDERS = [
  'SELECT tenant, placed::text FROM orders',
  "INSERT INTO orders (tenant) VALUES ('new')",
]

export async function createScenario(setting: Setting, scenario: Scenario) {
  const { kit, state, asSuperuser, handOver } = setting
  const { database, username = `${database}_app`, workloads = (user) => web(user, database) } = scenario
  const user = { username, password: newPassword() }
  const fill = (text: string) => text.replace(/(?<!:):app/g, username).replaceAll(':db', database)
  const run = (sql: string, where = database) => asSuperuser(where, fill(sql))

  await kit.asAdmin(`CREATE USER ${username} PASSWORD '${user.password}'`)
  await kit.asAdmin(`CREATE DATABASE ${database} OWNER ${username}`)
  await run(scenario.sql)

  async function start(flags = scenario.flags ?? []) {
    const migration = await startMigration({
      ...{ kit, database, flags },
      admin: state.admin,
      objects: workloads(user),
      passwords: [user.password],
      runScript: (imported) => handOver(imported, { PGPASSWORD: user.password }),
    })
    /** What the Deployment's container would get if it started now. */
    const credentials = (name = database) =>
      parseUrl(startContainer(migration.cluster, `shop/deployment/${name}`).variables.DATABASE_URL)
    const runQueries = (queries: readonly string[]) => observe(state.server, credentials(), queries.map(fill))

    /** Follows every step. The queries must succeed, with the same results afterwards and after a rotation. */
    async function expectUnharmed(queries: readonly string[]): Promise<void> {
      const before = await runQueries(queries)
      expect(Object.entries(before).filter(([, result]) => typeof result === 'string')).toEqual([])
      expect(await migration.follow()).toBeUndefined()
      expect(credentials().password).not.toBe(user.password)
      expect(await runQueries(queries)).toEqual(before)
      await migration.rotateAll()
      expect(await runQueries(queries)).toEqual(before)
    }

    /** Creates the new users, and leaves the application untouched. */
    async function createUsers(): Promise<void> {
      expect(migration.stderr).toBe('')
      expect(await migration.follow(migration.stepsBeforeVerify)).toBeUndefined()
    }

    /** `verify` must exit 1 with this finding, and 0 once all of its findings are accepted. */
    async function expectFinding(topic: string, difference: string): Promise<void> {
      const { code, text } = await migration.command('verify')
      const findings = [...text.matchAll(/FAILED (.*?) \[(\S+)\]/g)]
      const messages = Object.fromEntries(findings.map(([, message, id]) => [id, message]))
      expect({ code, messages }).toMatchObject({
        code: 1,
        messages: { [`${topic}:shop/${database}-login`]: expect.stringContaining(fill(difference)) },
      })
      const accepted = await migration.command(
        'verify',
        ...Object.keys(messages).map((id) => `--accept=${id}`),
      )
      expect(accepted.code).toBe(0)
    }
    return { ...migration, credentials, runQueries, expectUnharmed, createUsers, expectFinding }
  }

  const acceptsOldPassword = async () =>
    !('login' in (await observe(state.server, { ...user, database }, [])))
  return { user, fill, run, start, acceptsOldPassword }
}
