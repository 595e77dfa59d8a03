/** Looks in the application's database for what a level cannot do, or should not be able to do. */
import { identifier } from './client.ts'
import { LEVELS, RELATIONS, type Site } from './level-grants.ts'

/** A message has room for the SQL of this many tables. */
const NAMED_TABLES = 3

interface Table {
  readonly schema: string
  readonly name: string
  readonly owner: string
  /** Of all rows, also those after the limit. */
  readonly count: number
}

/**
 * Leaves out the tables that a user of `read` or `write` has left in a schema that is open to PUBLIC. With another owner,
 * their rules would run with that owner's rights.
 */
const tablesWhere = (condition: string): string => `
  SELECT quote_ident(nspname) AS schema, format('%I.%I', nspname, relname) AS name, pg_get_userbyid(relowner) AS owner,
    count(*) OVER ()::int AS count
  FROM ${RELATIONS} AND relkind IN ('r', 'p') AND ${condition}
    AND NOT EXISTS (SELECT FROM pg_auth_members WHERE pg_get_userbyid(roleid) = ANY($2::text[])
      AND relowner IN (roleid, member) AND NOT admin_option)
  ORDER BY nspname, relname LIMIT ${NAMED_TABLES}`

const NOT_OWNED = tablesWhere("NOT pg_has_role($1, relowner, 'USAGE')")
const UNREADABLE = tablesWhere(
  "NOT (has_table_privilege($1, c.oid, 'SELECT') AND has_schema_privilege($1, n.oid, 'USAGE'))",
)

const findTables = ({ query, catalog }: Site, sql: string, role: string) =>
  query<Table>(sql, [role, LEVELS.map((level) => catalog.roles[level].name)])

const countOf = ({ count }: Table): string => (count === 1 ? '1 table' : `${count} tables`)
const whichOf = ({ count }: Table): string => (count > NAMED_TABLES ? `, for the first ${NAMED_TABLES}` : '')

/** REASSIGN OWNED would be shorter, but it also moves the other databases of the tables' owner. */
export async function findForeignTables(site: Site, ownerRole: string): Promise<string | undefined> {
  const tables = await findTables(site, NOT_OWNED, ownerRole)
  const [first] = tables
  if (first === undefined) return undefined
  const role = identifier(ownerRole)
  const sql = tables.map(({ name }) => `ALTER TABLE ${name} OWNER TO ${role};`).join(' ')
  return [
    `The account acts as ${role}, which cannot migrate ${countOf(first)} of another owner.`,
    `Either set role: ${JSON.stringify(first.owner)} in place of access, unless that role is an administrator.`,
    `Or run as an administrator in the database ${identifier(site.catalog.name)}${whichOf(first)}: ${sql}`,
  ].join(' ')
}

export async function warnOfUnreadable(site: Site, levelRole: string): Promise<readonly string[]> {
  const tables = await findTables(site, UNREADABLE, levelRole)
  const [first] = tables
  if (first === undefined) return []
  const role = identifier(levelRole)
  const schemas = [...new Set(tables.map((table) => table.schema))].join(', ')
  const names = tables.map((table) => table.name).join(', ')
  const sql = `GRANT USAGE ON SCHEMA ${schemas} TO ${role}; GRANT SELECT ON ${names} TO ${role};`
  const advice = `Unless that is intended, run as an administrator in the database ${identifier(site.catalog.name)}`
  return [`The role ${role} cannot read ${countOf(first)}. ${advice}${whichOf(first)}: ${sql}`]
}

const PUBLIC_CREATES = `
  SELECT FROM pg_namespace WHERE nspname = 'public' AND has_schema_privilege('public', oid, 'CREATE')`

export async function warnOfPublicSchema(
  site: Site,
  ownerRole: string | undefined,
): Promise<readonly string[]> {
  if ((await site.query(PUBLIC_CREATES)).length === 0) return []
  const keep = ownerRole === undefined ? '' : `GRANT ALL ON SCHEMA public TO ${identifier(ownerRole)}; `
  const danger =
    'Every user may create objects in the schema public, so this one can leave a function there that a user with more rights will run.'
  const where = `in the database ${identifier(site.catalog.name)}`
  return [`${danger} Run as an administrator ${where}: ${keep}REVOKE CREATE ON SCHEMA public FROM PUBLIC;`]
}
