/** Finds the views, routines, triggers and events that depend on the name of a user. */
import { isOwnDatabase } from '../../../controllers/databases/access.ts'
import { Rejection } from '../../../controllers/databases/errors.ts'
import { identifier } from '../../../controllers/databases/mysql/client.ts'
import { bytes } from '../../../controllers/databases/mysql/names.ts'
import type { Difference } from '../server.ts'
import { listOf } from '../wording.ts'
import type { Catalog } from './catalog.ts'
import { accountsOf } from './profile.ts'

interface CodeRow {
  readonly kind: string
  readonly db: string
  readonly name: string
}

const SOURCES = [
  "SELECT 'view' AS kind, TABLE_SCHEMA AS db, TABLE_NAME AS name FROM information_schema.VIEWS",
  'SELECT LOWER(ROUTINE_TYPE) AS kind, ROUTINE_SCHEMA AS db, ROUTINE_NAME AS name FROM information_schema.ROUTINES',
  "SELECT 'trigger' AS kind, TRIGGER_SCHEMA AS db, TRIGGER_NAME AS name FROM information_schema.TRIGGERS",
  "SELECT 'event' AS kind, EVENT_SCHEMA AS db, EVENT_NAME AS name FROM information_schema.EVENTS",
]

/**
 * The text that shows a call of USER, SESSION_USER or CURRENT_USER. All of them end like this in the normal form in
 * which the server stores a view.
 */
const USER_CALL = 'user()'

/**
 * Lists the views that contain `USER_CALL`, or whose definition is hidden. MySQL 8.0.22 shows an empty definition here
 * even to a user who may run SHOW CREATE VIEW.
 */
const VIEWS = `
  SELECT 'view' AS kind, TABLE_SCHEMA AS db, TABLE_NAME AS name, VIEW_DEFINITION = '' AS isHidden
  FROM information_schema.VIEWS
  WHERE TABLE_SCHEMA IN (?) AND (VIEW_DEFINITION LIKE '%${USER_CALL}%' OR VIEW_DEFINITION = '') ORDER BY 2, 3`

/**
 * Returns the views in the application's databases that call USER() or CURRENT_USER(). A view whose definition cannot
 * be read counts too.
 */
async function findViewsCallingUser({ query, databases }: Catalog): Promise<readonly CodeRow[]> {
  async function mayCallUser({ db, name }: CodeRow): Promise<boolean> {
    try {
      const [row] = await query<{ 'Create View': string }>(
        `SHOW CREATE VIEW ${identifier(db)}.${identifier(name)}`,
      )
      return row?.['Create View'].includes(USER_CALL) ?? true
    } catch (error) {
      if (error instanceof Rejection) return true
      throw error
    }
  }
  const views: CodeRow[] = []
  for (const view of await query<CodeRow & { isHidden: number }>(VIEWS, [databases]))
    if (!view.isHidden || (await mayCallUser(view))) views.push(view)
  return views
}

const describe = (rows: readonly CodeRow[]): string =>
  listOf(rows.map(({ kind, db, name }) => `the ${kind} ${identifier(db)}.${identifier(name)}`))

/**
 * What changes for stored code when the application gets another username. The admin user sees only the code on which
 * it has a privilege. If the old user is an admin user, code in other databases belongs to other applications.
 */
export async function findNameDependencies(
  catalog: Catalog,
  username: string,
  isAdministrator: boolean,
): Promise<readonly Difference[]> {
  const { query, databases } = catalog
  const definers = accountsOf(catalog, username).map(({ name, host }) => `${name}@${host}`)
  const found: CodeRow[] = []
  for (const source of SOURCES)
    found.push(
      ...(await query<CodeRow>(`${source} WHERE ${bytes('DEFINER')} IN (?) ORDER BY 2, 3`, [definers])),
    )
  const defined = found.filter(({ db }) => (isAdministrator ? databases.includes(db) : !isOwnDatabase(db)))
  const filtering = await findViewsCallingUser(catalog)

  const differences: Difference[] = []
  if (defined.length > 0) {
    const text = `${username} is the definer of ${describe(defined)}, which a new user may be unable to alter or dump. Such code keeps working while its definer is locked, but not if that user is dropped. Create it again with the new user as its definer`
    differences.push({ topic: 'identity', text })
  }
  if (filtering.length > 0) {
    const text = `a new user may see other rows in ${describe(filtering)}, because the definition uses USER() or CURRENT_USER(), or is hidden from the admin user`
    differences.push({ topic: 'row-security', text })
  }
  return differences
}
