/** What each access level could do in the databases of format 6, found by trying it. */
import type { Login } from '../../support/databases/server.ts'
import type { StoredServer } from '../stored-server.ts'

export type Level = 'read' | 'write' | 'owner'

/** `write` includes `read`. A table that is not listed is out of reach. */
type Reach = Readonly<Record<string, 'read' | 'write'>>

/** Tables are named DATABASE/TABLE. Only PostgreSQL can hide them. */
const ON_POSTGRESQL: Readonly<Record<string, Record<Level, Reach>>> = {
  store: {
    read: { 'store/products': 'read', 'store/sales.totals': 'read', 'store_queue/jobs': 'read' },
    write: {
      'store/products': 'write',
      'store/margins': 'write',
      'store/sales.totals': 'write',
      'store_queue/jobs': 'write',
    },
    owner: {
      'store/products': 'write',
      'store/margins': 'write',
      'store/sales.totals': 'write',
      'store/hr.reviews': 'write',
      'store_queue/jobs': 'write',
      'store_queue/tokens': 'write',
    },
  },
  ledger: {
    read: { 'ledger/invoices': 'read', 'ledger/app.entries': 'read' },
    write: { 'ledger/invoices': 'read', 'ledger/app.entries': 'write' },
    owner: { 'ledger/app.entries': 'write' },
  },
}

const MYSQL_TABLES = ['store/products', 'store/margins', 'store_queue/jobs', 'store_queue/tokens']
const LEDGER_TABLES = ['ledger/invoices', 'ledger/payroll', 'ledger/verifiers', 'ledger/app.entries']

const isPostgresql = ({ endpoint }: StoredServer) => endpoint.engine === 'postgresql'

function tablesOf(server: StoredServer, set: string): readonly string[] {
  if (set === 'ledger') return LEDGER_TABLES
  return isPostgresql(server) ? [...MYSQL_TABLES, 'store/sales.totals', 'store/hr.reviews'] : MYSQL_TABLES
}

export function expectedReach(server: StoredServer, set: string, level: Level): Reach | undefined {
  if (isPostgresql(server)) return ON_POSTGRESQL[set]?.[level]
  return Object.fromEntries(MYSQL_TABLES.map((table) => [table, level === 'read' ? 'read' : 'write']))
}

/** Tries the tables of an AccountSet's databases, and changes no row. */
export async function findReach(server: StoredServer, set: string, { username, password }: Login) {
  const reach: Record<string, Reach[string]> = {}
  const byDatabase = Map.groupBy(tablesOf(server, set), (path) => path.replace(/\/.*/, ''))
  for (const [database, paths] of byDatabase) {
    const client = await server.connect(username, password, { database })
    const isAllowed = (sql: string) =>
      client.query(sql).then(
        () => true,
        (error) => (/permission denied|command denied/.test(String(error)) ? false : Promise.reject(error)),
      )
    for (const path of paths) {
      const table = path.slice(database.length + 1)
      if (await isAllowed(`SELECT * FROM ${table}`)) reach[path] = 'read'
      if (await isAllowed(`DELETE FROM ${table} WHERE false`)) reach[path] = 'write'
    }
    client.close()
  }
  return reach
}
