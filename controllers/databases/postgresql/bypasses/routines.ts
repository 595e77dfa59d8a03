/**
 * Closes or reports the application's SECURITY DEFINER routines that an access level can call. They run with their owner's
 * privileges, and PUBLIC may call a new one. For an admin's routines, see `escalations.ts`.
 *
 * The owner records a decision with a grant to the marker role: EXECUTE for a routine that is closed on purpose, and its grant
 * option for one that `write` may call. A grant to `write` would not do, because closing a routine to `read` makes that one.
 */
import { grantInBatches, type Ungranted } from '../batches.ts'
import { identifier, literal } from '../client.ts'
import { type DatabaseContext, type Level, type Source, whereIs, whereToRun } from '../database-context.ts'
import type { Grant } from '../level-privileges.ts'
import { IS_USER_SCHEMA, inExtension, isAdministrative, isGranted, roleId } from '../objects.ts'
import { printSql, toDoBlock, toPrintableLiteral } from '../printed-sql.ts'
import { mayActAs } from '../set-role.ts'
import { isServiceRoleId } from '../supabase.ts'
import { BOUND_RELATIONS, MAY_USE_ANY_RELATION, MAY_WRITE, NAMED_RELATIONS } from './bodies.ts'
import { type Inspected, nameFirst } from './finding.ts'
import { hasOnlyTeamsBelowWrite } from './losers.ts'
import { getsMoreRows, isHidden, withReached } from './restrictions.ts'

interface Routine {
  /** Quoted, and with its schema and the types of its arguments. */
  readonly name: string
  readonly owner: string
  readonly isDefiner: boolean
}

/** Finds the application's routines `p` that meet the condition. `columns` are those that `More` adds. */
function findRoutines<More>({ query, desiredAccess }: DatabaseContext, condition: string, columns = '') {
  return query<Routine & More>(`
    SELECT p.oid::regprocedure::text AS name, pg_get_userbyid(proowner) AS owner, prosecdef AS "isDefiner"${columns && `, ${columns}`}
    FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace
    WHERE p.oid >= 16384 AND ${IS_USER_SCHEMA} AND prorettype NOT IN ('trigger'::regtype, 'event_trigger'::regtype)
      AND NOT ${isAdministrative('proowner')} AND NOT ${isServiceRoleId('proowner', desiredAccess.owners)}
      AND NOT ${inExtension('pg_proc', 'p.oid')} AND ${condition}
    ORDER BY name`)
}

/**
 * A condition on the routine `p`: the access level can call it, and gains privileges that way. USAGE on a schema is checked
 * only when a name is looked up, which neither a view nor a body in standard SQL does for its caller.
 */
function isBypass(context: DatabaseContext, level: Level, sources: readonly Source[]): string {
  const role = roleId(context.catalog.roles[level].name)
  const isInView = `EXISTS (SELECT FROM pg_depend JOIN pg_rewrite w ON (classid, objid) = (w.tableoid, w.oid)
    WHERE (refclassid, refobjid) = (p.tableoid, p.oid) AND has_any_column_privilege(${role}, ev_class, 'SELECT'))`
  const entersHiddenSchema = `EXISTS (SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE c.oid = ANY(${BOUND_RELATIONS}) AND relkind <> 'S' AND has_table_privilege(${role}, c.oid, 'SELECT')
      AND ${isHidden(context, level, sources)})`
  return `has_function_privilege(${role}, p.oid, 'EXECUTE') AND (has_schema_privilege(${role}, n.oid, 'USAGE') OR ${isInView})
    AND CASE WHEN prosecdef THEN NOT pg_has_role(${role}, proowner, 'USAGE') ELSE prosqlbody IS NOT NULL AND ${entersHiddenSchema} END`
}

/**
 * A condition on the routine `p`: it may modify rows, no query of `read` needs it as far as the catalog shows, and its owner
 * can revoke it from PUBLIC. A policy may call it through another function, which leaves no dependency.
 */
const IS_MOVABLE = `prosecdef AND NOT EXISTS (SELECT FROM pg_policy)
  AND NOT EXISTS (SELECT FROM pg_depend WHERE refclassid = 'pg_proc'::regclass AND refobjid = p.oid)
  AND has_schema_privilege(proowner, n.oid, 'USAGE')
  AND (proacl IS NULL OR EXISTS (SELECT FROM aclexplode(proacl) WHERE grantee = 0 AND grantor = proowner)) AND ${MAY_WRITE}`

/** Finds the routines that `read` can call only through PUBLIC. A grant to `read` itself accepts a routine. */
const findOpenToRead = (context: DatabaseContext, sources: readonly Source[]) =>
  findRoutines<{ isMovable: boolean }>(
    context,
    `has_function_privilege('public', p.oid, 'EXECUTE') AND NOT ${isGranted('proacl', context.catalog.roles.read.name)}
      AND ${isBypass(context, 'read', sources)}`,
    `${IS_MOVABLE} AS "isMovable"`,
  )

/**
 * Finds the routines that look as if the operator had closed them, which it does not record. It has not if their owner's
 * default privileges keep new routines from PUBLIC.
 */
function findClosedToRead(context: DatabaseContext) {
  const { read, write, markerRole } = context.catalog.roles
  return findRoutines(
    context,
    `prosecdef AND provolatile = 'v' AND ${isGranted('proacl', write.name)} AND NOT ${isGranted('proacl', markerRole.name)}
      AND NOT has_function_privilege(${roleId(read.name)}, p.oid, 'EXECUTE') AND has_schema_privilege(${roleId(read.name)}, n.oid, 'USAGE')
      AND NOT EXISTS (SELECT FROM pg_default_acl WHERE (defaclrole, defaclnamespace, defaclobjtype) = (proowner, 0, 'f')
        AND NOT EXISTS (SELECT FROM aclexplode(defaclacl) WHERE grantee = 0))`,
  )
}

/** `write` may modify every other table anyway, so a routine counts only if it may use one that is restricted. */
async function findOpenToWrite(context: DatabaseContext, sources: readonly Source[]) {
  const isAccepted = `EXISTS (SELECT FROM aclexplode(proacl)
    WHERE grantee = ${roleId(context.catalog.roles.markerRole.name)} AND is_grantable)`
  const callable = await findRoutines<{ relations: string[]; mayUseAny: boolean }>(
    context,
    `NOT ${isAccepted} AND ${isBypass(context, 'write', sources)}`,
    `${NAMED_RELATIONS}::text[] AS relations, ${MAY_USE_ANY_RELATION} AS "mayUseAny"`,
  )
  if (callable.length === 0) return []
  const rows = await context.query<{ owner: string; relations: string[] }>(
    `${withReached(context, 'write', sources)}
    SELECT rolname AS owner, ARRAY(SELECT DISTINCT id::text FROM reached WHERE bypasses OR ${getsMoreRows(context, 'write', 'definer.oid')}) AS relations
    FROM pg_roles definer WHERE rolname = ANY($1::text[])`,
    [[...new Set(callable.map(({ owner }) => owner))]],
  )
  const restrictedOf = new Map(rows.map(({ owner, relations }) => [owner, new Set(relations)]))
  return callable.filter(({ owner, relations, mayUseAny }) => {
    const restricted = restrictedOf.get(owner) ?? new Set()
    return mayUseAny ? restricted.size > 0 : relations.some((id) => restricted.has(id))
  })
}

const grantTo = (role: string, option = '') =>
  ['GRANT EXECUTE ON ROUTINE', `TO ${identifier(role)}${option}`] as const

const revokeFrom = (...roles: string[]) =>
  ['REVOKE EXECUTE ON ROUTINE', `FROM ${['PUBLIC', ...roles.map(identifier)].join(', ')}`] as const

/** A statement that lets the role keep those of the routines that it can call, so that it cannot reopen a closed one. */
const toKeep = (role: string, routines: readonly Routine[]): string =>
  toDoBlock(
    [
      `DECLARE r regprocedure; BEGIN FOREACH r IN ARRAY ARRAY[${routines.map(({ name }) => toPrintableLiteral(name)).join(', ')}] LOOP`,
      `IF has_function_privilege(${literal(role)}, r, 'EXECUTE')`,
      `THEN EXECUTE format('GRANT EXECUTE ON ROUTINE %s TO %I', r, ${literal(role)}); END IF; END LOOP; END`,
    ].join(' '),
  )

export async function inspectRoutines(
  context: DatabaseContext,
  level: Level,
  sources: readonly Source[],
): Promise<Inspected> {
  // Without that role, the callers that are meant to keep a routine have no grantee.
  if (context.catalog.roles.write.marker === undefined) return {}
  if (level === 'write') return { finding: describe(context, level, await findOpenToWrite(context, sources)) }

  let open = await findOpenToRead(context, sources)
  const failures: Ungranted[] = []
  for (const source of sources.filter((each) => mayActAs(context.adminUser, each))) {
    const own = open.filter(({ owner, isMovable }) => isMovable && owner === source.name)
    if (own.length === 0 || !(await hasOnlyTeamsBelowWrite(context, source.name))) continue
    const move = [grantTo(context.catalog.roles.write.name), revokeFrom()]
    failures.push(...(await grantInBatches(context, source, own, move)))
    open = await findOpenToRead(context, sources)
  }
  const notice = describeClosed(context, await findClosedToRead(context))
  return { finding: describe(context, level, open), notice, failures }
}

const HARM = {
  read: 'may read or modify any row of their owner',
  write: 'may reach hidden tables or bypass row-level security',
} as const

const CAUTION = {
  read: 'Closing a routine leaves it to write and its owner, so first grant it to any other role that calls it. Accept those that a policy or a view needs.',
  write:
    'Closing a routine also takes it from PUBLIC, so first grant it to any other role that calls it. Accept those that an application, a policy or a column default needs.',
} as const

function describe(context: DatabaseContext, level: Level, open: readonly Routine[]): Inspected['finding'] {
  if (open.length === 0) return undefined
  const { roles } = context.catalog
  const { count, text, sql, aboutOthers } = nameFirst(open)
  const onAll = (statement: Grant) => statement.join(` ${sql} `)
  const others = open.every(({ isDefiner }) => isDefiner)
    ? ''
    : ' or routines that are bound to a hidden schema'
  const harm = `The role ${identifier(roles[level].name)} can call SECURITY DEFINER routines${others}${whereIs(context)}, which ${HARM[level]}, namely ${text}.${aboutOthers}`
  const close = printSql([
    ...(level === 'read'
      ? [toKeep(roles.write.name, open.slice(0, count)), onAll(revokeFrom())]
      : [onAll(revokeFrom(roles.write.name))]),
    onAll(grantTo(roles.markerRole.name)),
  ])
  const accept =
    level === 'read' ? grantTo(roles.read.name) : grantTo(roles.markerRole.name, ' WITH GRANT OPTION')
  return {
    reason: 'DefinerRoutine',
    message: `${harm} ${CAUTION[level]} To close them, run ${whereToRun(context, 'their owner')}: ${close} To accept them, run: ${printSql([onAll(accept)])}`,
  }
}

function describeClosed(context: DatabaseContext, closed: readonly Routine[]): string | undefined {
  if (closed.length === 0) return undefined
  const { read, markerRole } = context.catalog.roles
  const { text, sql, aboutOthers } = nameFirst(closed)
  const print = (role: string) => printSql([grantTo(role).join(` ${sql} `)])
  const fact = `Some SECURITY DEFINER routines${whereIs(context)} are closed to the role ${identifier(read.name)}, because they could modify rows as their owner, namely ${text}.${aboutOthers}`
  return `${fact} To let every user with that role call them, run ${whereToRun(context, 'their owner')}: ${print(read.name)} To keep them closed without this warning, run: ${print(markerRole.name)}`
}
