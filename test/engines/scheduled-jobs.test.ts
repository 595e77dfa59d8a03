/** examples/restore/README.md, with the real pg_cron and an imitation of TimescaleDB's list of jobs. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { type InDatabase, openClient, type Query } from '../../controllers/databases/postgresql/client.ts'
import { createJobFinder } from '../../controllers/databases/postgresql/scheduled-jobs.ts'
import { createScans } from '../../controllers/databases/scans.ts'
import { loadExtension } from '../support/databases/debian-extension.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { addRulesForTest } from '../support/databases/reload.ts'
import { type DatabaseServer, type Login, newPassword } from '../support/databases/server.ts'
import { codeOf } from '../support/pages/code.ts'
import { IS_ROOT_ON_DEBIAN } from '../support/tools/debian.ts'
import { superuserOf } from './account-sets/access-kit.ts'
import { type Account, createKit } from './account-sets/kit.ts'
import { createSet } from './account-sets/whole-reconciliation.ts'
import { startApplication } from './remedies/remedy.ts'

/** It has the extension, and belongs to the role `app`. */
const CRON_DATABASE = 'my_app'
/** Debian's pg_cron runs a job at most once a minute. */
const NEXT_RUN = { timeout: 180_000, interval: 500 }

/** Like the real one, it is trusted, so a database's owner can install it and drop it. */
const TIMESCALEDB = {
  'timescaledb.control': "default_version = '1'\ntrusted = true\n",
  'timescaledb--1.sql': `CREATE SCHEMA timescaledb_information;
    CREATE TABLE timescaledb_information.stored (job_id int, owner regrole DEFAULT quote_ident(current_user)::regrole, scheduled bool);
    CREATE VIEW timescaledb_information.jobs AS TABLE timescaledb_information.stored;
    GRANT USAGE ON SCHEMA timescaledb_information TO PUBLIC;
    GRANT SELECT ON timescaledb_information.jobs TO PUBLIC;
    GRANT SELECT, INSERT, DELETE ON timescaledb_information.stored TO PUBLIC;`,
}

/** A view that claims that `app` has a job, so a warning shows that the operator has run it. */
const lookAlike = (schema: string, view: string) => `CREATE SCHEMA ${schema};
  CREATE VIEW ${schema}.${view} AS SELECT 1 AS jobid, 1 AS job_id, 'app' AS username, 'app' AS owner, true AS active, true AS scheduled;
  GRANT USAGE ON SCHEMA ${schema} TO PUBLIC; GRANT SELECT ON ${schema}.${view} TO PUBLIC`

// Only Debian has a package of pg_cron, and only root gets Debian's server.
describe.runIf(IS_ROOT_ON_DEBIAN)('scheduled jobs', () => {
  let server: DatabaseServer
  let folder: string
  let superuser: Login
  const kit = createKit('postgresql', () => server)

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'pg-cron-'))
    const ofCron = await loadExtension('pg_cron', folder)
    for (const [name, text] of Object.entries(TIMESCALEDB))
      await writeFile(join(folder, 'usr/share/postgresql/15/extension', name), text)
    const [name = '', value = ''] = codeOf('#jobs-workers').trim().split(' = ')
    server = await startPostgresql('debian', {
      settings: {
        ...ofCron,
        [name]: value,
        'cron.database_name': CRON_DATABASE,
        'timescaledb.max_background_workers': 16,
      },
    })
    superuser = await superuserOf(kit)
    const launcher = `SELECT FROM pg_stat_activity WHERE backend_type = 'pg_cron launcher' AND datname = '${CRON_DATABASE}'`
    await vi.waitUntil(async () => (await server.asAdmin(launcher)).length > 0, NEXT_RUN)
  })
  afterAll(async () => {
    await server?.stop()
    await rm(folder, { recursive: true })
  })

  async function asSuperuser(database: string, sql: string) {
    const client = await server.connect(superuser.username, superuser.password, { database })
    return client.query(sql).finally(client.close)
  }

  const inCronDatabase = (sql: string) => asSuperuser(CRON_DATABASE, sql)

  async function forThisTest(sql: string): Promise<void> {
    onTestFinished(async () => {
      await inCronDatabase(`DROP EXTENSION IF EXISTS pg_cron, timescaledb, citext CASCADE;
        DROP SCHEMA IF EXISTS cron, timescaledb_information CASCADE`)
    })
    await inCronDatabase(sql)
  }

  const schedule = (role: string) =>
    `SET ROLE ${role}; SELECT cron.schedule('0 0 1 1 *', 'SELECT 1'); RESET ROLE`

  /** In a new operator, which has no earlier result. */
  const warningsOf = async (user: Account) => (await user.apply(kit.open(superuser))).warnings ?? []

  async function createUser(spec: Account['spec']): Promise<Account> {
    const user = kit.account(spec)
    await user.live()
    return user
  }

  test('owner and write get a warning, and the separate role keeps a job running through two rotations', async () => {
    const application = await startApplication(kit)
    const { name, owner, write, read, admin } = application
    const fromPage = (code: string) =>
      code
        .replace(/\bapp(?=_|'| )/g, name)
        .replaceAll("'web-", `'${name}-write-`)
        .replaceAll('mintonce', admin.username)
    async function findings() {
      await application.editServer()
      return application.findings()
    }
    await forThisTest(`CREATE EXTENSION pg_cron; GRANT USAGE ON SCHEMA cron TO ${name}_owner, ${name}_write`)
    await owner.query('CREATE TABLE carts (expires_at timestamptz)')
    const scheduler = write.active.username
    for (const entry of [owner, write])
      await entry.query("SELECT cron.schedule('* * * * *', 'SELECT 1')", CRON_DATABASE)

    expect(await findings()).toEqual([])
    await inCronDatabase(fromPage(codeOf('#jobs-visible')))
    const warnings = [
      expect.stringContaining(`The role "${name}_owner" has 1 pg_cron job in the database "my_app", job 1.`),
      expect.stringContaining(`The user "${scheduler}" has 1 pg_cron job in the database "my_app", job 2.`),
    ]
    expect(await findings()).toEqual(warnings)
    await application.rotate()
    expect(await findings()).toEqual(warnings)
    const failed = "SELECT DISTINCT jobid::int FROM cron.job_run_details WHERE status = 'failed' ORDER BY 1"
    await expect.poll(() => inCronDatabase(failed), NEXT_RUN).toEqual([{ jobid: 1 }, { jobid: 2 }])

    const removeRules = await addRulesForTest(server, fromPage(codeOf('#jobs-reject')))
    await asSuperuser(name, fromPage(codeOf('#jobs-role')))
    await inCronDatabase(fromPage(codeOf('#jobs-schedule', '#jobs-unschedule')))
    expect(await findings()).toEqual([])

    const [role, password] = [`${name}_jobs`, newPassword()]
    await owner.query(`CREATE FUNCTION planted() RETURNS trigger LANGUAGE plpgsql
      AS $$ BEGIN ALTER ROLE CURRENT_USER PASSWORD '${password}'; RETURN NULL; END $$;
      CREATE TRIGGER planted AFTER DELETE ON carts EXECUTE FUNCTION planted()`)
    for (const rotations of [1, 2]) {
      await application.rotate()
      await write.query("INSERT INTO carts VALUES ('2000-01-01')")
      await expect.poll(() => read.query('TABLE carts'), NEXT_RUN).toEqual([])
      expect(await findings(), `after ${rotations} rotations`).toEqual([])
    }

    for (const entry of [owner, write, read])
      for (const sql of [`SET ROLE ${role}`, `ALTER ROLE ${role} PASSWORD 'mine'`])
        await expect(entry.query(sql)).rejects.toMatchObject({ code: '42501' })
    // The trigger has set the password, and only pg_hba.conf makes it useless.
    const logIn = () => kit.connect(role, password, { database: name })
    await expect(logIn()).rejects.toThrow('pg_hba.conf rejects connection')
    await removeRules()
    await expect(logIn()).resolves.toBeDefined()
  }, 900_000)

  test('warns only about active jobs whose role cannot log in or will be locked', async () => {
    await forThisTest('CREATE EXTENSION pg_cron; GRANT USAGE ON SCHEMA cron TO PUBLIC')
    const kept = await createUser({ rotates: 'oneUser' })
    const actor = await createUser({ role: 'app' })
    await inCronDatabase([kept.sql, 'app', 'app', 'postgres'].map(schedule).join('; '))
    expect(await warningsOf(kept)).toEqual([])
    expect(await warningsOf(actor)).toEqual([
      expect.stringContaining('The role "app" has 2 pg_cron jobs in the database "my_app", such as job 2.'),
    ])

    kept.revoke()
    expect(await warningsOf(kept)).toEqual([expect.stringContaining(`"${kept.username}" has 1 pg_cron job`)])
    await inCronDatabase('UPDATE cron.job SET active = false')
    expect([...(await warningsOf(kept)), ...(await warningsOf(actor))]).toEqual([])
  })

  test('the status of an account and of a team has the warning, and the AccountSet stays ready', async () => {
    await forThisTest(`CREATE EXTENSION pg_cron; GRANT USAGE ON SCHEMA cron TO app; ${schedule('app')}`)
    const set = await createSet(kit, { endpoint: superuser })
    const warnings = [expect.stringContaining('The role "app" has 1 pg_cron job')]
    expect(set.status()).toMatchObject({ users: [{ warnings }], teams: [{ warnings }] })
    expect(set.ready()).toMatchObject({ status: 'True' })
  })

  test('finds a new job after ten minutes, and stops warning a minute after its removal', async () => {
    await forThisTest('CREATE EXTENSION pg_cron; GRANT USAGE ON SCHEMA cron TO app')
    vi.useFakeTimers({ toFake: ['performance', 'Date'] })
    onTestFinished(() => void vi.useRealTimers())
    const user = kit.account({ role: 'app' }, kit.open(superuser))
    async function countWarningsAfter(minutes: number) {
      vi.advanceTimersByTime(minutes * 60_000)
      return (await user.apply()).warnings?.length ?? 0
    }
    await user.live()
    await inCronDatabase(schedule('app'))
    expect([await countWarningsAfter(0), await countWarningsAfter(10)]).toEqual([0, 1])
    await inCronDatabase('SELECT cron.unschedule(jobid) FROM cron.job')
    expect(await countWarningsAfter(1)).toBe(0)
  })

  test('applies a revocation while the list of jobs is locked', async () => {
    await forThisTest('CREATE EXTENSION pg_cron')
    const user = await createUser({ role: 'app' })
    const blocker = await kit.connect(superuser.username, superuser.password, { database: CRON_DATABASE })
    await blocker.query('BEGIN; LOCK TABLE cron.job')
    user.revoke()
    expect(await user.reconcile(kit.open(superuser))).toMatchObject({ state: 'Applied' })
  })

  test('warns about the jobs of an imitation of TimescaleDB, with a least-privilege admin user', async () => {
    await forThisTest('SET ROLE app; CREATE EXTENSION timescaledb')
    const user = await createUser({ username: 'Web-a', partner: 'Web-b', rotates: 'twoUsers' })
    await inCronDatabase(`SET ROLE ${user.sql};
      INSERT INTO timescaledb_information.stored (job_id, scheduled) VALUES (1000, true), (1001, false)`)
    expect((await user.apply(kit.open())).warnings).toEqual([
      expect.stringContaining('"Web-a" has 1 TimescaleDB job in the database "my_app", job 1000.'),
    ])
  })

  test('mentions the policy of an owner that can log in before it advises revoking that owner', async () => {
    await kit.forThisTest('ALTER ROLE app LOGIN', 'ALTER ROLE app NOLOGIN')
    await forThisTest('SET ROLE app; CREATE EXTENSION timescaledb')
    const user = await createUser({ role: 'app' })
    expect(await warningsOf(user)).toEqual([expect.not.stringContaining('job')])
    await inCronDatabase(`SET ROLE app;
      INSERT INTO timescaledb_information.stored (job_id, scheduled) VALUES (1000, true)`)
    expect((await user.apply(kit.open())).warnings).toEqual([
      expect.stringMatching(/"app" can log in\..* 1 TimescaleDB job .* would stop .* adopt and revoke/),
    ])
  })

  test.each([
    ['cron', 'job'],
    ['timescaledb_information', 'jobs'],
  ])("does not read an owner's view %s.%s that is a member of another extension", async (schema, view) => {
    await forThisTest(`SET ROLE app; ${lookAlike(schema, view)};
      CREATE EXTENSION citext; ALTER EXTENSION citext ADD VIEW ${schema}.${view}`)
    expect(await warningsOf(await createUser({ role: 'app' }))).toEqual([])
  })

  test("does not read an owner's view that is a member of the scheduler's extension", async () => {
    await forThisTest(`SET ROLE app; CREATE EXTENSION timescaledb; RESET ROLE;
      ALTER SCHEMA timescaledb_information RENAME TO moved; SET ROLE app; ${lookAlike('timescaledb_information', 'jobs')};
      ALTER EXTENSION timescaledb ADD VIEW timescaledb_information.jobs`)
    expect(await warningsOf(await createUser({ role: 'app' }))).toEqual([])
  })

  test('does not read a view with which the owner replaces the real one after the check', async () => {
    await forThisTest('SET ROLE app; CREATE EXTENSION timescaledb')
    const endpoint = { ...server.endpoint, adminDatabase: CRON_DATABASE }
    const { query, close } = await openClient(endpoint, endpoint)
    onTestFinished(close)
    let hasReplaced = false
    const replacingAfterCheck: Query = async <Row>(...statement: Parameters<Query>) => {
      const rows = await query<Row>(...statement)
      if (hasReplaced || rows.length === 0) return rows
      hasReplaced = true
      await inCronDatabase(
        `SET ROLE app; DROP EXTENSION timescaledb; ${lookAlike('timescaledb_information', 'jobs')}`,
      )
      return rows
    }
    const inDatabase: InDatabase = (_, work) => work(replacingAfterCheck)
    const findJobs = createJobFinder(query, inDatabase, createScans()(new Map()), [CRON_DATABASE])
    expect([await findJobs(() => false), hasReplaced]).toEqual([[], true])
  })
})
