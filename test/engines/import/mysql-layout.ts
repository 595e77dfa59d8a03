/** Gives each test of `mysql.test.ts` its own databases and username on a shared server. */
import { onTestFinished } from 'vitest'
import type { AccountSpec } from '../../../src/k8s/crds/account-set.ts'
import { type Login, newPassword } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { deployment, toEnv } from '../../support/in-memory/import-world.ts'
import type { Kit } from '../account-sets/kit.ts'
import { HOST } from './kit.ts'
import { startContainer } from './kubelet.ts'
import { startMigration } from './migration.ts'

export type Layout = Awaited<ReturnType<typeof createLayout>>

export function createLayouts(kit: Kit): () => Promise<Layout> {
  let count = 0
  return () => createLayout(kit, String(++count).padStart(2, '0'))
}

interface WorkloadOptions {
  /** NAMESPACE/NAME. */
  readonly where?: string
  readonly podIP?: string
  readonly password?: string
  readonly database?: string
  /** The database of a second connection string. */
  readonly alsoUses?: string
  readonly command?: readonly string[]
}

/**
 * In SQL, `$U` stands for the old user, `$PASSWORD` for its password as a literal, `$DB` for the database with the
 * table `posts`, `$EXACT` for its name without wildcards, and `$OTHER` for a second one with the table `pages`.
 */
async function createLayout(kit: Kit, id: string) {
  const { endpoint } = kit.server()
  const isMysql = kit.engine === 'mysql'
  const [user, password, database, other] = [`app${id}`, newPassword(), `cms_db${id}`, `cms_db${id}x`]
  const values = {
    U: user,
    PASSWORD: `'${password}'`,
    DB: database,
    EXACT: `\`cms\\_db${id}\``,
    OTHER: other,
    SUFFIX: `db${id}`,
  }
  const fill = (text: string) =>
    text.replace(/\$(U|PASSWORD|DB|EXACT|OTHER|SUFFIX)/g, (_, name: keyof typeof values) => values[name])
  const sql = (text: string) => kit.asAdmin(fill(text))
  await sql(`CREATE DATABASE $DB; CREATE TABLE $DB.posts (id int); CREATE DATABASE $OTHER; CREATE TABLE $OTHER.pages (id int);
    GRANT ALL ON $EXACT.* TO ${endpoint.username} WITH GRANT OPTION`)
  onTestFinished(async () => void (await sql('DROP DATABASE $DB; DROP DATABASE $OTHER')))

  /** Returns once the server has closed the session, which `finish` would otherwise report. */
  async function runAs(login: Login, text: string, usesTls = false) {
    const options = { database, usesTls }
    const client = await kit.server().connect(login.username, login.password, options)
    try {
      return await client.query(fill(text))
    } finally {
      client.close()
      const sessions = `SELECT 1 FROM information_schema.PROCESSLIST WHERE USER = '${login.username}'`
      await eventually('the session is closed', async () => (await sql(sessions)).length === 0)
    }
  }

  async function migrate(
    objects: readonly object[],
    flags: readonly string[] = [],
    admin: Login = leastAdminOf(kit),
  ) {
    const migration = await startMigration({ kit, admin, database, objects, flags, passwords: [password] })
    return {
      ...migration,
      entries: async (): Promise<readonly AccountSpec[]> =>
        (await migration.read('accountset.yaml'))[0].spec.accounts,
      /** With the credentials that the workload's container would get now. */
      asApplication(text: string, { where = 'shop/deployment/web', usesTls = false } = {}) {
        const { DB_USER = '', DB_PASSWORD = '' } = startContainer(migration.cluster, where).variables
        return runAs({ username: DB_USER, password: DB_PASSWORD }, text, usesTls)
      },
    }
  }

  return {
    isMysql,
    user,
    database,
    other,
    sql,
    migrate,
    workload: (options: WorkloadOptions = {}) => toWorkload(user, { password, database, ...options }),
    connectAs: kit.connect,
    forThisTest: kit.forThisTest,
    asOldUser: (text: string) => runAs({ username: user, password }, text),
    setDefaultRole: (role: string) => `SET DEFAULT ROLE ${role} ${isMysql ? 'TO' : 'FOR'} $U`,
  }
}

function leastAdminOf(kit: Kit): Login {
  const { username, password = '' } = kit.server().endpoint
  return { username, password }
}

function toWorkload(user: string, options: WorkloadOptions) {
  const { where = 'shop/web', podIP, password = '', database = '', alsoUses, command } = options
  const variables = { DB_HOST: HOST, DB_USER: user, DB_PASSWORD: password, DB_NAME: database }
  const second = alsoUses && {
    REPORTS_URL: `mysql://${user}:${encodeURIComponent(password)}@${HOST}/${alsoUses}`,
  }
  return deployment(where, { env: toEnv({ ...variables, ...second }), command }, { podIP })
}
