/** An application with an entry of two users for each access level, in a database and with an admin user of its own. */
import { expect } from 'vitest'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import type { Pool } from '../../../controllers/operator/connections/pool.ts'
import { visible } from '../../../src/core/text.ts'
import type { Access } from '../../../src/k8s/crds/account-set.ts'
import { type Client, type Login, newPassword } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { codeOf } from '../../support/pages/code.ts'
import { createShop, type Shop } from '../account-sets/access-kit.ts'
import type { Account, Kit } from '../account-sets/kit.ts'

let applications = 0

/** With the SQL of the manual. */
async function createAdminUser({ engine, asAdmin }: Kit, database: string): Promise<Login> {
  const admin = { username: `${database}admin`, password: newPassword() }
  const sql = {
    postgresql: () => codeOf('#login-postgresql', '#login-postgresql-createdb'),
    mysql: () => codeOf('#login-mysql'),
    mariadb: () => codeOf('#login-mariadb'),
  }[engine]()
  await asAdmin(
    sql
      .replace(/^CREATE (DATABASE|TABLE|ROLE mintonce_role).*\n/gm, '')
      .replace(/\bmintonce\b(?!\.)/g, admin.username)
      .replace('my\\_app', database)
      .replace('CHANGE-ME', admin.password),
  )
  return admin
}

const queryOnce = (session: Client, sql: string) => session.query(sql).finally(session.close)

function createEntry(kit: Kit, shop: Shop, name: string, privileges: Account['spec']) {
  const [a, b] = ['a', 'b'].map((suffix) =>
    kit.account({ username: `${name}-${suffix}` }, shop.operator),
  ) as [Account, Account]
  shop.accounts.push(a, b)
  let password = ''

  const entry = {
    a,
    b,
    /** The user that the application has. */
    active: b,
    idle: a,
    edit(spec: Account['spec']): void {
      a.spec = { ...spec, rotates: 'twoUsers', partner: b.username }
      b.spec = { ...spec, rotates: 'twoUsers', partner: a.username }
      shop.generation++
    },
    /** Mints the idle account, and moves the application to it. */
    async mint(): Promise<void> {
      password = await entry.idle.mint()
      ;[entry.active, entry.idle] = [entry.idle, entry.active]
    },
    connect: (database = shop.name): Promise<Client> => entry.active.connect(password, { database }),
    password: () => password,
    /** In a new session. */
    query: async (sql: string, database?: string): ReturnType<Client['query']> =>
      queryOnce(await entry.connect(database), sql),
    /** One statement for each user. `$USER` stands for its name. */
    forBoth: (sql: string): string => [a, b].map((user) => sql.replaceAll('$USER', user.sql)).join('; '),
  }
  entry.edit(privileges)
  return entry
}

export type Entry = ReturnType<typeof createEntry>
export type Application = Awaited<ReturnType<typeof createApplication>>

export async function createApplication(kit: Kit) {
  const name = `store${++applications}`
  const admin = await createAdminUser(kit, name)
  const shop = await createShop(kit, { ...admin, database: name, createDatabase: true })
  const entries: Entry[] = []
  let server: Partial<Endpoint> = {}
  let tables = 0

  async function addEntry(suffix: string, privileges: Account['spec']): Promise<Entry> {
    const entry = createEntry(kit, shop, `${name}-${suffix}`, privileges)
    entries.push(entry)
    await entry.mint()
    return entry
  }
  const addLevel = (access: Access) => addEntry(access, { access })
  const [owner, write, read] = [await addLevel('owner'), await addLevel('write'), await addLevel('read')]

  /** An entry with one user, which a Login does not rotate. */
  async function addUser(suffix: string, privileges: Account['spec']) {
    const user = await shop.add({ ...privileges, username: `${name}-${suffix}` })
    await shop.apply(shop.operator)
    return { query: async (sql: string) => queryOnce(await shop.enter(user), sql) }
  }

  /** Every problem and warning in the status, after the operator has inspected the database. */
  async function findings(): Promise<readonly string[]> {
    let messages: readonly (string | undefined)[] = []
    shop.generation++
    await eventually('no user is Pending', async () => {
      const answer = await shop.ask(shop.operator)
      if ('problem' in answer) messages = [answer.problem.message]
      else messages = answer.results.flatMap(({ message, warnings = [] }) => [message, ...warnings])
      return 'problem' in answer || answer.results.every(({ state }) => state !== 'Pending')
    })
    return [...new Set(messages)].flatMap((message) => (message === undefined ? [] : visible(message)))
  }

  /** In SQL, `$DB` stands for the database, with which the names of its roles start, and `$ADMIN` for the admin user. */
  const fill = (text: string) => text.replaceAll('$DB', name).replaceAll('$ADMIN', admin.username)

  return {
    ...{ kit, name, admin, owner, write, read, addEntry, addUser, findings, fill },
    /** As a superuser, in the application's database. */
    sql: (sql: string) => shop.asAdmin(fill(sql)),
    /** As a superuser, before that database exists. */
    serverSql: (sql: string) => kit.asAdmin(fill(sql)),
    /** Edits `spec.server`. The operator then forgets what it has cached. */
    async editServer(changes: Partial<Endpoint> = {}, pool?: Pool): Promise<void> {
      server = { ...server, ...changes }
      await shop.operator.close()
      shop.operator = shop.open(server, pool)
    },
    /** Migrates, and then writes and reads the new table and all earlier ones. */
    async work(): Promise<void> {
      await owner.query(`CREATE TABLE orders${++tables} (id SERIAL, item TEXT)`)
      for (let table = 1; table <= tables; table++) {
        await owner.query(`ALTER TABLE orders${table} ADD note${tables} TEXT`)
        await write.query(`INSERT INTO orders${table} (item) VALUES ('a teapot')`)
        expect(await read.query(`SELECT item FROM orders${table}`)).toHaveLength(tables - table + 1)
      }
    },
    /** Rotates every entry as a Login does. */
    async rotate(): Promise<void> {
      for (const entry of entries) await entry.mint()
      await shop.apply(shop.operator)
      for (const entry of entries) entry.idle.revoke()
      await shop.apply(shop.operator)
    },
  }
}
