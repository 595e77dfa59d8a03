/** Looks for the ways in which a level could run code with a higher one's rights. */
import { mayActAs } from './acting.ts'
import { identifier } from './client.ts'
import { countObjects, findObjects } from './findings.ts'
import { isWithheld } from './grant-statements.ts'
import { type Granted, listJobs } from './level-grants.ts'
import { roleId } from './objects.ts'
import { toClose, toJobScript } from './scripts.ts'
import { type Level, runThere, type Site, whereIs } from './site.ts'

const DATABASE_OWNER = 'SELECT datdba FROM pg_database WHERE datname = current_database()'
const PUBLIC_OWNER = `SELECT CASE nspowner WHEN 'pg_database_owner'::regrole THEN (${DATABASE_OWNER}) ELSE nspowner END FROM pg_namespace WHERE nspname = 'public'`

function closeTemp(site: Site): string {
  const sql = toClose(site, `TEMP ON DATABASE ${identifier(site.catalog.databaseName)}`, DATABASE_OWNER)
  return `run this ${runThere(site)}. It takes temporary tables away from read, write and later roles only: ${sql}`
}

/** What the role $1 may do in this database, and whether every user may create objects in `public`. */
export const DOORS = `
  SELECT has_database_privilege($1, current_database(), 'TEMP') AS "hasTemp",
    EXISTS (SELECT FROM pg_namespace WHERE nspname = 'public' AND has_schema_privilege('public', oid, 'CREATE')) AS "isPublicOpen"`

export async function warnOfEscalations(
  site: Site,
  level: Level,
  granted: Granted,
): Promise<readonly string[]> {
  const [doors] = await site.query<{ hasTemp: boolean; isPublicOpen: boolean }>(DOORS, [
    site.catalog.roles[level].name,
  ])
  return [
    ...(doors?.isPublicOpen ? [warnOfPublicSchema(site)] : []),
    ...(level === 'write' ? await warnOfAdministrators(site, granted, doors?.hasTemp === true) : []),
    ...(doors?.hasTemp ? await warnOfSearchPath(site, level) : []),
  ]
}

function warnOfPublicSchema(site: Site): string {
  const danger = `Every user may create objects in the schema public${whereIs(site)}, so this one can leave a function there that a user with more rights will run.`
  const sql = toClose(site, 'CREATE ON SCHEMA public', PUBLIC_OWNER)
  return `${danger} Run this ${runThere(site, 'a superuser')}. It takes that right away from read, write and later roles only: ${sql}`
}

/** `write` gets an administrator's tables only while it cannot leave code or a table in that administrator's way. */
async function warnOfAdministrators(site: Site, { sources, trustsWrite }: Granted, hasTemp: boolean) {
  const administrators = sources.filter(({ kind }) => kind === 'administrator')
  if (administrators.length === 0) return []
  const isTheirs = `relkind <> 'S' AND relowner IN (${administrators.map(({ name }) => roleId(name)).join(', ')})`
  const role = identifier(site.catalog.roles.write.name)
  const withheld = await findObjects(site, `${isTheirs} AND ${isWithheld(site)}`)
  const harm = `The role ${role} can only read ${countObjects(withheld)}${whereIs(site)}.`

  if (trustsWrite) {
    const left = administrators.filter(
      (source) => !mayActAs(site.login, source) && withheld.some(({ owner }) => owner === source.name),
    )
    return left.flatMap((source) =>
      listJobs(site, source, true)
        .slice(1)
        .map(
          (job) =>
            `${harm} The operator's login cannot grant on them. Run ${runThere(site, identifier(source.name))}: ${toJobScript(site, job)}`,
        ),
    )
  }

  const remedy = hasTemp ? closeTemp(site) : 'take away its right to create objects in the schema public.'
  const danger = "a session could make an administrator's trigger run its own code"
  if (withheld.length > 0) return [`${harm} Otherwise ${danger}. To let it write, ${remedy}`]
  const mayInsert = `has_table_privilege(${roleId(site.catalog.roles.write.name)}, c.oid, 'INSERT')`
  const writable = await findObjects(site, `${isTheirs} AND ${mayInsert}`)
  if (writable.length === 0) return []
  return [
    `The role ${role} can write ${countObjects(writable)}${whereIs(site)}, and ${danger}. To prevent that, ${remedy}`,
  ]
}

/** Without pg_temp at the end of its search_path, a function finds a session's temporary table before its own. */
const HAS_OPEN_PATH = `prosqlbody IS NULL AND prolang NOT IN (SELECT oid FROM pg_language WHERE lanname IN ('c', 'internal'))
  AND NOT EXISTS (SELECT FROM unnest(proconfig) s WHERE s ~ '^search_path=(.*,\\s*)?"?pg_temp"?$')`

/** A cascading foreign key runs the triggers of its table as that table's owner. */
const IS_BEHIND_CASCADE = `p.oid IN (
  SELECT tgfoid FROM pg_trigger JOIN pg_constraint ON conrelid = tgrelid AND contype = 'f'
  WHERE NOT tgisinternal AND (confdeltype IN ('c', 'n', 'd') OR confupdtype IN ('c', 'n', 'd')))`

/** The functions, as `p`, through which a level with temporary tables could run code with an owner's rights. */
export function openFunctionsFor(level: Level): string {
  const runsAsOwner = level === 'write' ? `(prosecdef OR ${IS_BEHIND_CASCADE})` : 'prosecdef'
  return `pg_proc p WHERE p.oid >= 16384 AND ${runsAsOwner} AND ${HAS_OPEN_PATH}`
}

async function warnOfSearchPath(site: Site, level: Level): Promise<readonly string[]> {
  const functions = await site.query<{ name: string; count: number }>(`
    SELECT p.oid::regprocedure::text AS name, count(*) OVER ()::int AS count FROM ${openFunctionsFor(level)} ORDER BY 1 LIMIT 1`)
  return functions.map(({ name, count }) => {
    const which = `${name}${count > 1 ? ` (and ${count - 1} more)` : ''}${whereIs(site)}`
    const danger = `The function ${which} can run with an owner's rights, and this user can make it use a temporary table in place of the real one.`
    return `${danger} End the function's search_path with pg_temp, or ${closeTemp(site)}`
  })
}
