/** What an administrator does directly on the server. Every name here is one of the test's own. */
import type { Access } from '../../../../src/k8s/crds/account-set.ts'
import { type Login, type Replica, runOnce } from '../../../support/databases/server.ts'
import { eventually } from '../../../support/eventually.ts'
import { codeOf } from '../../../support/pages/code.ts'
import type { Kit } from '../kit.ts'
import { DATABASE } from './cluster.ts'

export interface ServerUser {
  readonly isLocked: boolean
  /** MariaDB: its host is not '%'. */
  readonly isAtOtherHost: boolean
}

export interface Administrator {
  /** Lets the least-privilege admin user create the database. */
  readonly prepare: () => Promise<unknown>
  /** Gives the database its one table. */
  readonly createTable: (superuser: Login) => Promise<unknown>
  /** Removes all that a history has made, and the superuser that it has used. */
  readonly empty: () => Promise<unknown>
  /** Follows the manual's steps for a change from a superuser to the least-privilege admin user. */
  readonly handOver: () => Promise<unknown>
  readonly findUser: (username: string) => Promise<ServerUser | undefined>
  readonly unlock: (username: string, password: string) => Promise<unknown>
  /** Returns the name with which the user logs in afterwards. */
  readonly rename: (username: string) => Promise<string>
  /** Returns whether the user has gained a privilege that it did not have from any grantor. */
  readonly grantWrite: (username: string, isByOther: boolean) => Promise<boolean>
  /** Runs `work` as if the server's clock were ahead. Absent if the server does not enforce expiry times. */
  readonly withClockAhead?: <T>(milliseconds: number, work: () => Promise<T>) => Promise<T>
  /** Resolves when the replica has everything that the primary has written. */
  readonly awaitReplica: (replica: Replica) => Promise<unknown>
  /** Returns the present name of a session's user, in the column `name`. */
  readonly selectSessionUser: string
  /** The statement with which any user sets its own password. */
  readonly setOwnPassword: (password: string) => string
  /** For each level, a statement that needs it. */
  readonly needs: Readonly<Record<Access, string>>
}

const READ_AND_WRITE = { read: 'SELECT * FROM orders', write: 'DELETE FROM orders' }

function onPostgresql({ asAdmin, server }: Kit): Administrator {
  let renames = 0
  const exists = async (role: string) =>
    (await asAdmin(`SELECT FROM pg_roles WHERE rolname = '${role}'`)).length > 0
  return {
    prepare: () => asAdmin(codeOf('#login-postgresql-createdb')),
    async createTable({ username, password }) {
      const client = await server().connect(username, password, { database: DATABASE })
      await runOnce(client, `SET ROLE ${DATABASE}_owner; CREATE TABLE orders (id int)`)
    },
    async empty() {
      await asAdmin(`DROP DATABASE IF EXISTS ${DATABASE} (FORCE)`)
      await asAdmin(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity
        WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()`)
      const [{ roles } = {}] = await asAdmin(`SELECT string_agg(quote_ident(rolname), ', ') AS roles
        FROM pg_roles WHERE rolname !~ '^pg_' AND rolname NOT IN ('postgres', 'mintonce', 'app')`)
      if (roles) await asAdmin(`DROP ROLE ${roles}`)
    },
    async handOver() {
      await asAdmin(codeOf('#login-postgresql-upgrade'))
      // The status asks for this.
      await asAdmin(`GRANT ${DATABASE}_owner TO mintonce WITH ADMIN TRUE, INHERIT FALSE, SET TRUE`)
    },
    async findUser(username) {
      const [user] = await asAdmin(`SELECT rolcanlogin FROM pg_roles WHERE rolname = '${username}'`)
      return user && { isLocked: !user.rolcanlogin, isAtOtherHost: false }
    },
    unlock: (username, password) => asAdmin(`ALTER ROLE ${username} LOGIN PASSWORD '${password}'`),
    async rename(username) {
      const name = `renamed${++renames}`
      await asAdmin(`ALTER ROLE ${username} RENAME TO ${name}`)
      return name
    },
    async grantWrite(username, isByOther) {
      const role = `${DATABASE}_write`
      if (!(await exists(role))) return false
      const earlier = await asAdmin(`SELECT FROM pg_auth_members
        WHERE roleid = '${role}'::regrole AND member = '${username}'::regrole`)
      if (!(await exists('dba'))) await asAdmin('CREATE ROLE dba')
      await asAdmin(`GRANT ${role} TO dba WITH ADMIN TRUE`)
      await asAdmin(`GRANT ${role} TO ${username} GRANTED BY ${isByOther ? 'dba' : 'postgres'}`)
      return earlier.length === 0
    },
    // A test cannot set the server's clock, but moving every VALID UNTIL back has the same effect on a login.
    async withClockAhead(milliseconds, work) {
      const move = (by: number) =>
        asAdmin(`UPDATE pg_authid SET rolvaliduntil = rolvaliduntil + interval '${by} milliseconds'
          WHERE rolvaliduntil IS NOT NULL`)
      await move(-milliseconds)
      return work().finally(() => move(milliseconds))
    },
    async awaitReplica(replica) {
      const [{ position } = {}] = await asAdmin('SELECT pg_current_wal_flush_lsn() AS position')
      const sql = `SELECT WHERE pg_last_wal_replay_lsn() >= '${position}'`
      await eventually('the replica has caught up', async () => (await replica.asAdmin(sql)).length > 0)
    },
    selectSessionUser: 'SELECT session_user AS name',
    setOwnPassword: (password) => `SET ROLE NONE; ALTER ROLE SESSION_USER PASSWORD '${password}'`,
    needs: { ...READ_AND_WRITE, owner: 'COMMENT ON TABLE orders IS NULL' },
  }
}

function onMariadb({ asAdmin }: Kit): Administrator {
  const ACCOUNTS = `SELECT CONCAT(QUOTE(User), '@', QUOTE(Host)) AS account, Host <> '%' AS isAtOtherHost,
    JSON_CONTAINS(Priv, 'true', '$.account_locked') AS isLocked FROM mysql.global_priv`
  const find = async (username: string) =>
    (await asAdmin(`${ACCOUNTS} WHERE User = '${username}' ORDER BY Host`))[0]
  const accountOf = async (username: string) => (await find(username))?.account
  return {
    prepare: () => asAdmin(`GRANT ALL ON ${DATABASE}.* TO mintonce WITH GRANT OPTION`),
    createTable: () => asAdmin(`CREATE TABLE ${DATABASE}.orders (id int)`),
    async empty() {
      await asAdmin(`DROP DATABASE IF EXISTS ${DATABASE}; DELETE FROM mintonce.users`)
      const ofHistory = `${ACCOUNTS} WHERE Host <> 'localhost' AND User NOT IN ('mintonce', 'replica')`
      for (const { account } of await asAdmin(ofHistory)) await asAdmin(`DROP USER ${account}`)
    },
    handOver: async () => undefined,
    async findUser(username) {
      const user = await find(username)
      return user && { isLocked: Boolean(user.isLocked), isAtOtherHost: Boolean(user.isAtOtherHost) }
    },
    unlock: async (username, password) =>
      asAdmin(`ALTER USER ${await accountOf(username)} IDENTIFIED BY '${password}' ACCOUNT UNLOCK`),
    // Only the host changes. The ownership marker belongs to the name, so the operator would lose track of another name.
    async rename(username) {
      await asAdmin(`RENAME USER ${username}@'%' TO ${username}@'127.%'`)
      return username
    },
    async grantWrite(username) {
      const earlier = await asAdmin(`SELECT 1 FROM mysql.db WHERE User = '${username}' AND Delete_priv = 'Y'`)
      await asAdmin(`GRANT DELETE ON ${DATABASE}.* TO ${await accountOf(username)}`)
      return earlier.length === 0
    },
    async awaitReplica(replica) {
      const [{ position } = {}] = await asAdmin('SELECT @@gtid_binlog_pos AS position')
      await replica.asAdmin(`SELECT MASTER_GTID_WAIT('${position}')`)
    },
    selectSessionUser: "SELECT SUBSTRING_INDEX(USER(), '@', 1) AS name",
    setOwnPassword: (password) => `SET PASSWORD = PASSWORD('${password}')`,
    needs: { ...READ_AND_WRITE, owner: "ALTER TABLE orders COMMENT ''" },
  }
}

export const administratorOf = (kit: Kit): Administrator => (kit.isPostgresql ? onPostgresql : onMariadb)(kit)
