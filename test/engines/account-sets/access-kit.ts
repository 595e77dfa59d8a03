/** An AccountSet with `access` or `createDatabase`, for a database that no other test uses. */
import { expect } from 'vitest'
import type { Database, ReconcileOptions } from '../../../controllers/databases/database.ts'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import type { Converged } from '../../../controllers/databases/results.ts'
import type { Pool } from '../../../controllers/operator/connections/pool.ts'
import { type Client, type Login, newPassword } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { codeOf } from '../../support/pages/code.ts'
import { type Account, type Kit, OWNER } from './kit.ts'
import { startProxy } from './proxy.ts'

let databases = 0

/** Whether the server runs the statement, or refuses it for lack of a right. */
export async function may(client: Client, sql: string): Promise<boolean> {
  try {
    await client.query(sql)
    return true
  } catch (error) {
    if (/denied|must be owner|must have CREATEROLE/.test(String(error))) return false
    throw error
  }
}

/** Those of the statements that the server runs. */
export async function allowedOf(client: Client, statements: readonly string[]): Promise<readonly string[]> {
  const allowed: string[] = []
  for (const sql of statements) if (await may(client, sql)) allowed.push(sql)
  return allowed
}

/** As the official images create it. */
export async function superuserOf({ asAdmin, isPostgresql }: Kit): Promise<Login> {
  const adminUser = { username: `superuser${++databases}`, password: newPassword() }
  await asAdmin(
    isPostgresql
      ? `CREATE USER ${adminUser.username} SUPERUSER PASSWORD '${adminUser.password}'`
      : `CREATE USER ${adminUser.username} IDENTIFIED BY '${adminUser.password}'; GRANT ALL ON *.* TO ${adminUser.username} WITH GRANT OPTION`,
  )
  return adminUser
}

/** A statement that changes something, in a message of either protocol. A SELECT may have such words in its texts. */
/** On MySQL, two bytes for the query's attributes can precede the statement. */
const WRITE =
  /^\W{0,2}(?:SET LOCAL lock_timeout = \d+; )?((?:CREATE|ALTER|GRANT|REVOKE|COMMENT|INSERT|SET LOCAL|DROP) .*)/s

/** A proxy that sees the operator's statements. */
export async function startListener(kit: Kit) {
  const proxy = await startProxy(kit.server().endpoint.port)
  const listener = {
    proxy,
    endpoint: { port: proxy.port, tls: { mode: 'disable' } } as const,
    writes: [] as string[],
    onWrite: (_sql: string): void => undefined,
  }
  proxy.edit = (data) => {
    // The header has five bytes. A batch has several statements, which PostgreSQL's protocol ends with a null byte.
    const statements = data.toString('latin1', 5).split(kit.isPostgresql ? '\0' : ';\n')
    for (const sql of statements.flatMap((text) => WRITE.exec(text)?.[1] ?? [])) {
      listener.onWrite(sql)
      listener.writes.push(sql)
    }
    return data
  }
  return listener
}

/** The least-privilege admin user may create the database, unless `changes` has another login. */
export async function createShop(kit: Kit, changes: Partial<Endpoint> = {}, owner = OWNER) {
  const { isPostgresql } = kit
  const name = changes.database ?? `shop${++databases}`
  const quote = (text: string) =>
    isPostgresql ? `"${text.replaceAll('"', '""')}"` : `\`${text.replaceAll('`', '``')}\``
  if (changes.username === undefined && !isPostgresql)
    await kit.asAdmin(
      `GRANT ALL ON ${quote(name.replace(/[\\_%]/g, '\\$&'))}.* TO mintonce WITH GRANT OPTION`,
    )
  else if (changes.username === undefined && changes.createDatabase)
    await kit.forThisTest(codeOf('#login-postgresql-createdb'), 'ALTER ROLE mintonce NOCREATEDB')

  const clock = { now: 0 }
  // Each pass waits for its preparation, however slow the machine is.
  const timing = { now: () => clock.now, waitMs: 300_000 }
  const open = (more: Partial<Endpoint> = {}, pool?: Pool) =>
    kit.open({ ...changes, database: name, ...more }, { timing, ...(pool && { pool }) })
  const passwords = new Map<Account, string>()
  const operator = open()
  const accounts: Account[] = []
  let superuser: Login | undefined

  const shop = {
    name,
    sql: quote(name),
    clock,
    open,
    operator,
    accounts,
    generation: 1,
    /** Adds an account with a minted password. */
    async add(spec: Account['spec']): Promise<Account> {
      const account = kit.account(spec, operator)
      passwords.set(account, await account.mint())
      accounts.push(account)
      shop.generation++
      return account
    },
    ask: (other = operator, options: ReconcileOptions = {}): ReturnType<Database['converge']> =>
      other.converge(
        owner,
        accounts.map((account) => account.desired()),
        [],
        { generation: shop.generation, ...options },
      ),
    async reconcile(other = operator, options: ReconcileOptions = {}): Promise<Converged> {
      const answer = await shop.ask(other, options)
      if ('problem' in answer) throw new Error(answer.problem.message)
      return answer
    },
    /** Repeats the pass while a user is `Pending`, as the operator does. */
    async settle(other = operator): Promise<Converged['results']> {
      let results: Converged['results'] = []
      await eventually('no user is Pending', async () => {
        results = (await shop.reconcile(other)).results
        return results.every((result) => result.state !== 'Pending')
      })
      return results
    },
    async apply(other = operator): Promise<Converged['results']> {
      const results = await shop.settle(other)
      expect(results.filter((result) => result.state !== 'Applied')).toEqual([])
      return results
    },
    /** The warnings after a change of the AccountSet, without the one that every PostgreSQL 14 causes. */
    async warnings(): Promise<readonly string[]> {
      shop.generation++
      const all = (await shop.apply()).flatMap((result) => result.warnings ?? [])
      return [...new Set(all)].filter((warning) => !warning.includes('objects in the schema public'))
    },
    enter: (account: Account, database = name) => account.connect(passwords.get(account) ?? '', { database }),
    /** Runs SQL in the database, as a superuser. */
    async asAdmin(sql: string) {
      superuser ??= await superuserOf(kit)
      const client = await kit.connect(superuser.username, superuser.password, { database: name })
      return client.query(sql).finally(client.close)
    },
    async exists(): Promise<boolean> {
      const sql = isPostgresql ? 'SELECT datname AS name FROM pg_database' : 'SHOW DATABASES'
      return (await kit.asAdmin(sql)).some((row) => Object.values(row).includes(name))
    },
    drop: () => kit.asAdmin(`DROP DATABASE ${quote(name)}${isPostgresql ? ' (FORCE)' : ''}`),
  }
  return shop
}

export type Shop = Awaited<ReturnType<typeof createShop>>

export const addLevels = async (shop: Shop) => ({
  owner: await shop.add({ access: 'owner' }),
  write: await shop.add({ access: 'write' }),
  read: await shop.add({ access: 'read' }),
})
