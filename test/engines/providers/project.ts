/** A user's AccountSet on a managed service, with the operator's whole reconciliation and with Kubernetes in memory. */
import { expect, onTestFinished } from 'vitest'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { admits, isAlive } from '../../support/databases/logins.ts'
import type { PostgresqlServer } from '../../support/databases/postgresql.ts'
import { scriptsIn } from '../../support/databases/printed-scripts.ts'
import { type DatabaseServer, type Login, newPassword } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { createTeamWorld } from '../../support/in-memory/team-world.ts'
import type { Anything } from '../../support/kube.ts'
import { createKit } from '../account-sets/kit.ts'

export async function started<Server extends Pick<DatabaseServer, 'stop'>>(starting: Promise<Server>) {
  const server = await starting
  onTestFinished(server.stop)
  return server
}

/** Runs SQL as the master user. On PostgreSQL, it also rejects a statement that only warns, as a useless GRANT does. */
export async function asMaster(server: DatabaseServer, script: string, database = 'postgres'): Promise<void> {
  const master = server.master as Login
  if (server.endpoint.engine === 'postgresql')
    return expect(await (server as PostgresqlServer).psql(master, database, script)).not.toContain('WARNING')
  const client = await server.connect(master.username, master.password)
  await client.query(script).finally(client.close)
}

/** Every message and warning in a status, apart from those of its conditions, which repeat them. */
function listFindings({ conditions, ...status }: Anything): readonly string[] {
  const found = new Set<string>(conditions[0].reason === 'NotPrepared' ? [conditions[0].message] : [])
  JSON.stringify(status, (key, value) => {
    if (['message', 'warnings', 'missingRights'].includes(key))
      for (const text of [value].flat()) found.add(text)
    return value
  })
  return [...found]
}

/** It has the application `web` with `owner`, the account `reports` with `read`, and a team with `read`. */
export function createProject(server: DatabaseServer, settings: Partial<Endpoint> & { database: string }) {
  const { engine } = server.endpoint
  const { database } = settings
  const kit = createKit(engine, () => server)
  // Each reconciliation waits for its preparation, however slow the machine is.
  const timing = { now: () => performance.now(), waitMs: 300_000 }
  const openDatabase = () => kit.open(settings, { timing })
  const name = database.replaceAll('_', '-')
  const world = createTeamWorld({ name, engine, privileges: { access: 'read' }, openDatabase })
  world.edit({
    accounts: [
      { name: 'web', username: `${name}-web`, access: 'owner', deliverTo: 'shop/web' },
      { name: 'reports', username: `${name}-reports`, access: 'read' },
    ],
  })

  function loginOf(username: string, password: string) {
    const connect = (port = server.endpoint.port) => kit.connect(username, password, { database, port })
    return {
      connect,
      query: async (sql: string) => (await connect()).query(sql),
      works: (port = server.endpoint.port) => admits(server, username, password, { database, port }),
    }
  }

  /** The findings once the operator has inspected the database again. */
  async function findings(): Promise<readonly string[]> {
    world.edit({})
    await eventually('no user is Pending', async () => {
      await world.reconcile()
      return !JSON.stringify(world.set().status).includes('"Pending"')
    })
    return listFindings(world.set().status)
  }

  /** Runs the SQL in the status as the master user, until there is none. Returns the messages that had some. */
  async function followRemedies(): Promise<readonly string[]> {
    const followed: string[] = []
    for (;;) {
      const message = (await findings()).find((each) => scriptsIn(each).length > 0)
      if (message === undefined) return followed
      expect(followed, 'a remedy has had no effect').not.toContain(message)
      followed.push(message)
      await asMaster(server, scriptsIn(message)[0] ?? '', /in the database "(\w+)"/.exec(message)?.[1])
    }
  }

  async function apply(account: string): Promise<void> {
    await eventually(`${account} is applied`, async () => {
      await world.reconcile()
      const { state, secretVersion } = world.user(account) ?? {}
      return state === 'Applied' && secretVersion === world.secret(account).metadata.resourceVersion
    })
  }

  async function mint(account: string) {
    const password = newPassword()
    world.mint(account, {}, await kit.verifierOf(password))
    await apply(account)
    return loginOf(world.user(account)?.username ?? '', password)
  }

  async function mintPerson(person: string) {
    const [member, password] = [world.member(person), newPassword()]
    const untilApplied = () =>
      eventually(`${person} is applied`, () => world.reconcile().then(member.isApplied))
    member.mint(await kit.verifierOf(password))
    await untilApplied()
    async function revoke(): Promise<void> {
      member.revoke()
      await untilApplied()
    }
    return { ...loginOf(member.username, password), revoke }
  }

  async function revoke(account: string): Promise<void> {
    world.revoke(account)
    await apply(account)
  }

  /** Creates a table, rotates the application's password, and revokes the open sessions of an account and of a person. */
  async function work(): Promise<void> {
    const [first, reports, maria] = [await mint('web-a'), await mint('reports'), await mintPerson('maria')]
    await first.query('CREATE TABLE orders (id serial, item text)')
    await first.query("INSERT INTO orders (item) VALUES ('a teapot')")

    const second = await mint('web-b')
    world.retire('web-a')
    await apply('web-a')
    expect(await first.works()).toBe(false)
    await second.query('ALTER TABLE orders ADD note text')

    const sessions = [await reports.connect(), await maria.connect()]
    for (const session of sessions) {
      expect(await session.query('SELECT item FROM orders')).toEqual([{ item: 'a teapot' }])
      await expect(session.query('DELETE FROM orders')).rejects.toThrow('denied')
    }
    await revoke('reports')
    await maria.revoke()
    expect(await Promise.all([...sessions.map(isAlive), reports.works(), maria.works()])).not.toContain(true)
  }

  return { world, findings, followRemedies, mint, mintPerson, revoke, work }
}
