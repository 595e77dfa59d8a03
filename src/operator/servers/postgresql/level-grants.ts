/** The statements that give the levels their rights within the application's database. */
import { type Actor, adviseSet, mayActAs, runAs } from './acting.ts'
import { identifier, type Query } from './client.ts'
import type { Catalog } from './level-roles.ts'
import type { Login } from './login.ts'

/** No TRIGGER, REFERENCES or CREATE: with them, a level could leave code that a higher one runs. */
const PRIVILEGES = {
  read: { SCHEMA: 'USAGE', TABLE: 'SELECT', SEQUENCE: 'SELECT' },
  write: { SCHEMA: 'USAGE', TABLE: 'SELECT, INSERT, UPDATE, DELETE', SEQUENCE: 'USAGE, SELECT' },
} as const
export type Level = keyof typeof PRIVILEGES
export const LEVELS: readonly Level[] = ['read', 'write']
const KINDS = ['SCHEMA', 'TABLE', 'SEQUENCE'] as const

const notInExtension = (catalog: string, id: string): string =>
  `NOT EXISTS (SELECT FROM pg_depend WHERE classid = '${catalog}'::regclass AND objid = ${id} AND deptype = 'e')`
const IS_USER_SCHEMA = "NOT starts_with(nspname, 'pg_') AND nspname <> 'information_schema'"

/** The application's relations, as `c`, with their schemas as `n`. A query can add conditions with AND. */
export const RELATIONS = `pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE ${IS_USER_SCHEMA} AND ${notInExtension('pg_class', 'c.oid')}`

/** From version 15 on, `public` belongs to the database's owner. */
const OWNED = `
  SELECT 'SCHEMA' AS kind, quote_ident(nspname) AS name FROM pg_namespace n
  WHERE ${IS_USER_SCHEMA} AND ${notInExtension('pg_namespace', 'n.oid')}
    AND (pg_get_userbyid(nspowner) = $1 OR (nspowner = 'pg_database_owner'::regrole AND $2))
  UNION ALL
  SELECT CASE relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END, format('%I.%I', nspname, relname) FROM ${RELATIONS}
    AND relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND pg_get_userbyid(relowner) = $1`

const DEFAULTS = `
  SELECT DISTINCT pg_get_userbyid(defaclrole) AS source, pg_get_userbyid(grantee) AS role
  FROM pg_default_acl, aclexplode(defaclacl) WHERE defaclnamespace = 0`

const CONNECTING = `
  SELECT pg_get_userbyid(grantee) AS role FROM pg_database, aclexplode(datacl)
  WHERE datname = current_database() AND privilege_type = 'CONNECT'`

/** A connection to the application's database, and the roles that matter there. */
export interface Site {
  readonly query: Query
  readonly login: Login
  readonly catalog: Catalog
  readonly databaseOwner: Actor
  /** The database's owner, and the roles that accounts act as. */
  readonly actors: readonly Actor[]
  /** The names of the latter. */
  readonly handedOut: readonly string[]
}

export interface Grants {
  readonly statements: readonly string[]
  /** What the login may not grant, and what to do. */
  readonly problem?: string | undefined
}

/**
 * Each pair of a source and a level gets its grants once: when the source's default privileges name the level, it is
 * done. So whatever an administrator revokes later stays revoked.
 */
export async function planLevelGrants(site: Site): Promise<Grants> {
  const { query, login, catalog } = site
  const defaults = await query<{ source: string; role: string }>(DEFAULTS)
  const levels = LEVELS.filter((level) => catalog.roles[level].note !== undefined)
  const isDone = (source: Actor, level: Level) =>
    defaults.some((row) => row.source === source.name && row.role === catalog.roles[level].name)

  const statements = [...(await toAdmit(site, levels))]
  let problem: string | undefined
  for (const source of site.actors.filter((actor) => isSource(site, actor))) {
    const missing = levels.filter((level) => !isDone(source, level))
    if (missing.length === 0) continue
    if (mayActAs(login, source)) statements.push(...runAs(source, await toGrantAll(site, source, missing)))
    // Nobody should give the login an administrator's role. The status counts the tables that stay unreadable.
    else if (!source.isAdministrative) problem ??= describeMissingSet(site, source)
  }
  return { statements, problem }
}

/** A superuser's view can show the catalog, and let `write` change it. */
function isSource({ catalog }: Site, { name, isSuperuser }: Actor): boolean {
  const isLevel = LEVELS.some((level) => catalog.roles[level].name === name)
  return !isSuperuser && !isLevel && !name.startsWith('pg_')
}

const describeMissingSet = ({ login, handedOut }: Site, { name }: Actor): string =>
  `The operator's login may not act as ${identifier(name)}, so it cannot give access to the tables of that role. ${adviseSet(login, name, handedOut.includes(name))}`

async function toGrantAll(site: Site, source: Actor, levels: readonly Level[]): Promise<readonly string[]> {
  const ownsDatabase = source.name === site.databaseOwner.name
  const owned = await site.query<{ kind: string; name: string }>(OWNED, [source.name, ownsDatabase])
  const statements: string[] = []
  for (const level of levels) {
    const role = identifier(site.catalog.roles[level].name)
    for (const kind of KINDS) {
      const privileges = PRIVILEGES[level][kind]
      statements.push(`ALTER DEFAULT PRIVILEGES GRANT ${privileges} ON ${kind}S TO ${role}`)
      // ON ALL TABLES would fail as a whole if one table has another owner.
      const names = owned.filter((object) => object.kind === kind).map((object) => object.name)
      if (names.length > 0) statements.push(`GRANT ${privileges} ON ${kind} ${names.join(', ')} TO ${role}`)
    }
  }
  return statements
}

/** Lets new levels connect, also if the database is closed to PUBLIC. If the login may not, the survey warns. */
async function toAdmit(site: Site, levels: readonly Level[]): Promise<readonly string[]> {
  const { query, login, catalog, databaseOwner } = site
  const newLevels = levels.filter((level) => !catalog.roles[level].hasDefaults)
  if (newLevels.length === 0 || !mayActAs(login, databaseOwner)) return []
  const admitted = (await query<{ role: string }>(CONNECTING)).map((row) => row.role)
  const isOperators =
    databaseOwner.name === catalog.roles.owner.name && catalog.roles.owner.note !== undefined

  const statements: string[] = []
  for (const level of newLevels) {
    const { name } = catalog.roles[level]
    if (admitted.includes(name)) continue
    const privileges = level === 'write' && isOperators ? 'CONNECT, TEMP' : 'CONNECT'
    statements.push(`GRANT ${privileges} ON DATABASE ${identifier(catalog.name)} TO ${identifier(name)}`)
  }
  return runAs(databaseOwner, statements)
}

const OWNER_LACKS = `
  SELECT NOT (has_database_privilege($1, current_database(), 'CREATE')
      AND has_database_privilege($1, current_database(), 'CONNECT')) AS "lacksDatabase",
    EXISTS (SELECT FROM pg_namespace WHERE nspname = 'public' AND NOT has_schema_privilege($1, oid, 'CREATE')) AS "lacksPublic",
    current_setting('is_superuser')::boolean AS "loginIsSuperuser",
    EXISTS (SELECT FROM pg_namespace WHERE nspname = 'public' AND pg_has_role($2, nspowner, 'USAGE')) AS "ownerHasPublic"`

type OwnerRow = Readonly<
  Record<'lacksDatabase' | 'lacksPublic' | 'loginIsSuperuser' | 'ownerHasPublic', boolean>
>

/** What the role DATABASE_owner needs to migrate, even if it does not own the database. */
export async function planOwnerGrants({ query, login, catalog, databaseOwner }: Site): Promise<Grants> {
  const { name } = catalog.roles.owner
  const [row] = await query<OwnerRow>(OWNER_LACKS, [name, databaseOwner.name])
  const { lacksDatabase, lacksPublic, loginIsSuperuser, ownerHasPublic } = row as OwnerRow
  const database = identifier(catalog.name)
  const statements = [
    ...(lacksDatabase ? [`GRANT ALL ON DATABASE ${database} TO ${identifier(name)}`] : []),
    ...(lacksPublic ? [`GRANT ALL ON SCHEMA public TO ${identifier(name)}`] : []),
  ]
  if (statements.length === 0 || loginIsSuperuser) return { statements }
  const mayGrant = mayActAs(login, databaseOwner) && (ownerHasPublic || !lacksPublic)
  if (mayGrant) return { statements: runAs(databaseOwner, statements) }
  const advice = `Run as an administrator, in the database ${database}: ${statements.join('; ')};`
  return {
    statements: [],
    problem: `The operator's login may not give ${identifier(name)} its rights. ${advice}`,
  }
}
