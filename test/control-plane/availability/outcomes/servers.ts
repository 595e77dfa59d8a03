/** One primary of each engine with a lagging replica. Each scenario has its own database and admin user there. */
import { readFileSync, writeFileSync } from 'node:fs'
import { startMariadb } from '../../../support/databases/mysql.ts'
import { startPostgresql } from '../../../support/databases/postgresql.ts'
import { HOST, runOnce } from '../../../support/databases/server.ts'
import { createSlowDisk, type SlowDisk } from '../../../support/databases/slow-disk.ts'
import { ADMIN_PASSWORD, type Engine } from '../site.ts'

export type Server = Awaited<ReturnType<typeof startServer>>

export const LAG_SECONDS = 15
const MAX_CONNECTIONS = 500

const SETUP = {
  postgresql: {
    start: (disk: SlowDisk) =>
      startPostgresql('debian', { disk, settings: { max_connections: MAX_CONNECTIONS } }),
    admin: [
      `ALTER ROLE mintonce SUPERUSER PASSWORD '${ADMIN_PASSWORD}'`,
      `CREATE ROLE least_privilege LOGIN CREATEROLE PASSWORD '${ADMIN_PASSWORD}'`,
      'GRANT pg_signal_backend, pg_monitor TO least_privilege',
    ],
    lag: [
      `ALTER SYSTEM SET recovery_min_apply_delay = '${LAG_SECONDS}s'`,
      // Otherwise the replay cancels logins that conflict with it.
      'ALTER SYSTEM SET max_standby_streaming_delay = -1',
      'SELECT pg_reload_conf()',
    ],
  },
  mariadb: {
    start: (disk: SlowDisk) => startMariadb({ disk, flags: [`--max-connections=${MAX_CONNECTIONS}`] }),
    admin: [
      `ALTER USER mintonce IDENTIFIED BY '${ADMIN_PASSWORD}'`,
      'GRANT ALL ON `shop%`.* TO mintonce WITH GRANT OPTION',
    ],
    lag: ['STOP REPLICA', `CHANGE MASTER TO MASTER_DELAY = ${LAG_SECONDS}`, 'START REPLICA'],
  },
}

export async function startServer(engine: Engine, stops: (() => Promise<unknown>)[]) {
  const { start, admin, lag } = SETUP[engine]
  const disk = await createSlowDisk()
  stops.push(disk.stop)
  const primary = await start(disk)
  stops.push(primary.stop)
  for (const sql of admin) await primary.asAdmin(sql)
  const replica = await primary.startReplica()
  stops.push(replica.stop)
  for (const sql of lag) await replica.asAdmin(sql)

  const runIn = async (database: string, ...statements: readonly string[]) =>
    runOnce(await primary.connect('mintonce', ADMIN_PASSWORD, { database }), ...statements)

  async function editHba(edit: (rules: string) => string): Promise<void> {
    const [{ hba_file: file } = {}] = await primary.asAdmin('SHOW hba_file')
    // Synchronous, because concurrent scenarios edit the same file.
    writeFileSync(`${file}`, edit(readFileSync(`${file}`, 'utf8')))
    await primary.asAdmin('SELECT pg_reload_conf()')
  }

  return {
    ...primary,
    replicaPort: replica.port,
    disk,
    runIn,
    /** On PostgreSQL, a role of the same name owns it. */
    async createDatabase(name: string): Promise<void> {
      const table = 'CREATE TABLE orders (total int)'
      if (engine === 'mariadb') return runIn('my_app', `CREATE DATABASE ${name}`, `USE ${name}`, table)
      await runIn(
        'my_app',
        `CREATE ROLE ${name} ROLE least_privilege`,
        `CREATE DATABASE ${name} OWNER ${name}`,
      )
      await runIn(name, `SET ROLE ${name}`, table)
    },
    /** Edits pg_hba.conf so that it rejects the other users of a database. Returns the function that reverts this. */
    async admitOnly(database: string, usernames: readonly string[]) {
      const users = usernames.map((name) => `"${name}"`).join()
      const added = `host ${database} ${users} ${HOST}/32 scram-sha-256\nhost ${database} all ${HOST}/32 reject\n`
      await editHba((rules) => added + rules)
      return () => editHba((rules) => rules.replace(added, ''))
    },
  }
}
