/** What can go wrong for one user while its password is revoked together with those of others. */
import { onTestFinished } from 'vitest'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import type { UserResult } from '../../../controllers/databases/results.ts'
import { fingerprint } from '../../../src/core/text.ts'
import type { Client } from '../../support/databases/server.ts'
import type { ProxyHooks } from '../../support/databases/statement-proxy.ts'
import { superuserOf } from '../account-sets/access-kit.ts'
import type { Account, Kit } from '../account-sets/kit.ts'

interface Scene {
  readonly kit: Kit
  readonly user: Account
  /** Opens a session of the user, which the revocation must terminate in the end. */
  readonly connect: () => Promise<Client>
  readonly hooks: ProxyHooks
}

export interface Fault {
  readonly name: string
  /** Defaults to all. */
  readonly engines?: readonly Endpoint['engine'][]
  /** Resolves to a function that removes the fault. */
  readonly create: (scene: Scene) => Promise<() => unknown>
  /** The user's result while the fault exists. Absent if the operator may get past it. */
  readonly result?: { readonly state: UserResult['state']; readonly message: RegExp }
}

const LOCKS_USER = /ALTER (ROLE|USER) (\S+, )*\S+ (NOLOGIN|ACCOUNT LOCK)/

/** Runs SQL when the operator has read the users, and is about to lock the first one. */
function beforeFirstLock({ kit, hooks }: Scene, sql: string): void {
  hooks.beforeStatement = async (statement) => {
    if (!LOCKS_USER.test(statement)) return
    hooks.beforeStatement = undefined
    await kit.asAdmin(sql)
  }
}

export const FAULTS: readonly Fault[] = [
  {
    name: 'whose row another transaction has locked',
    async create({ kit, user, connect }) {
      await connect()
      const { username, password } = await superuserOf(kit)
      const other = await kit.connect(username, password)
      await other.query(
        kit.isPostgresql
          ? `BEGIN; ALTER ROLE ${user.sql} CONNECTION LIMIT 5`
          : `BEGIN; SELECT 1 FROM mintonce.users WHERE username = '${user.username}' FOR UPDATE`,
      )
      return () => other.query('ROLLBACK')
    },
    result: { state: 'Pending', message: /lock/i },
  },
  {
    name: 'whose mutex another operator holds',
    async create({ kit, user, connect }) {
      await connect()
      const { username, password = '' } = kit.server().endpoint
      const other = await kit.connect(username, password, {
        database: kit.isPostgresql ? 'postgres' : 'mintonce',
      })
      const key = fingerprint(user.username)
      await other.query(
        kit.isPostgresql
          ? `SELECT pg_advisory_lock(${0x6d696e74}, ${Number.parseInt(key.slice(-7), 16)})`
          : `SELECT GET_LOCK('mintonce.${key}', 0)`,
      )
      // The operator would terminate a holder that seems to have vanished.
      const activity = setInterval(() => other.query('SELECT 1').catch(() => undefined), 1000)
      onTestFinished(() => clearInterval(activity))
      return other.close
    },
    result: { state: 'Pending', message: /Another operator/ },
  },
  {
    name: 'who is dropped just before the lock',
    async create(scene) {
      beforeFirstLock(scene, `DROP USER ${scene.user.sql}`)
      return () => undefined
    },
  },
  {
    name: 'who is renamed just before the lock',
    async create(scene) {
      const { kit, user } = scene
      const rename = kit.isPostgresql ? `ALTER ROLE ${user.sql} RENAME TO` : `RENAME USER ${user.sql} TO`
      beforeFirstLock(scene, `${rename} ${user.sql.replace('user', 'renamed')}`)
      return () => undefined
    },
  },
  {
    name: 'whose session does not exit',
    engines: ['postgresql'],
    async create({ connect }) {
      const [{ pid } = {}] = await (await connect()).query('SELECT pg_backend_pid() AS pid')
      process.kill(Number(pid), 'SIGSTOP')
      let isStopped = true
      function resume(): void {
        if (isStopped) process.kill(Number(pid), 'SIGCONT')
        isStopped = false
      }
      onTestFinished(resume)
      return resume
    },
    result: { state: 'Pending', message: /has not ended yet/ },
  },
  {
    name: 'whom the admin user may neither lock nor disconnect',
    engines: ['postgresql', 'mysql'],
    async create({ kit: { asAdmin, isPostgresql }, user, connect }) {
      await asAdmin(
        isPostgresql ? `ALTER ROLE ${user.sql} SUPERUSER` : `GRANT SYSTEM_USER ON *.* TO ${user.sql}`,
      )
      const session = await connect()
      return async () => {
        // MySQL keeps protecting a session that has logged in with the privilege.
        if (!isPostgresql) session.close()
        await asAdmin(
          isPostgresql ? `ALTER ROLE ${user.sql} NOSUPERUSER` : `REVOKE SYSTEM_USER ON *.* FROM ${user.sql}`,
        )
      }
    },
    result: { state: 'Failed', message: /its password still works/ },
  },
  {
    name: 'whose ownership marker the server rejects',
    engines: ['mariadb', 'mysql'],
    async create({ kit, user, connect }) {
      await connect()
      const drop = 'DROP TRIGGER IF EXISTS mintonce.veto'
      await kit.forThisTest(
        `CREATE TRIGGER mintonce.veto BEFORE INSERT ON mintonce.users FOR EACH ROW
          IF NEW.username = '${user.username}' THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'vetoed'; END IF`,
        drop,
      )
      return () => kit.asAdmin(drop)
    },
    result: { state: 'Failed', message: /vetoed/ },
  },
  {
    name: 'whose Secret cannot be read in time',
    async create({ user, connect }) {
      await connect()
      user.spec = { reread: () => new Promise(() => undefined) }
      return () => {
        user.spec = {}
      }
    },
    result: { state: 'Pending', message: /Secret/ },
  },
]
