/** One server of each engine, with room for a session of every member of a large team. */
import { onTestFinished } from 'vitest'
import { startMariadb, startMysql } from './mysql.ts'
import { iniIgnoringOptions, startPgbouncer } from './pgbouncer.ts'
import { startPostgresql } from './postgresql.ts'
import type { DatabaseServer } from './server.ts'
import type { SlowDisk } from './slow-disk.ts'

const MAX_CONNECTIONS = 400
const flags = [`--max-connections=${MAX_CONNECTIONS}`]

export const SERVERS = [
  {
    engine: 'postgresql',
    start: (disk?: SlowDisk) =>
      startPostgresql('conda-forge', { disk, settings: { max_connections: MAX_CONNECTIONS } }),
  },
  { engine: 'mariadb', start: (disk?: SlowDisk) => startMariadb({ flags, disk }) },
  { engine: 'mysql', start: (disk?: SlowDisk) => startMysql({ version: '8.4.2', flags, disk }) },
] as const

/** Starts PgBouncer in transaction mode with one server connection, until the test ends. Resolves to its port. */
export async function startSmallPooler(server: DatabaseServer): Promise<number> {
  const { username, password = '' } = server.endpoint
  const { port, stop } = await startPgbouncer(server, {
    users: [{ username, password }],
    ini: iniIgnoringOptions(server, ['pool_mode = transaction', 'default_pool_size = 1']),
  })
  onTestFinished(stop)
  return port
}
