/**
 * Closes or reports the application's SECURITY DEFINER routines that `read` can call. They run with their owner's privileges,
 * and PUBLIC may call a new one. For an admin's routines, see `escalations.ts`.
 */
import { grantInBatches, type Ungranted } from '../batches.ts'
import { identifier } from '../client.ts'
import { type DatabaseContext, type Source, whereIs, whereToRun } from '../database-context.ts'
import { IS_USER_SCHEMA, inExtension, isAdministrative, isGranted, roleId } from '../objects.ts'
import { printSql } from '../printed-sql.ts'
import { mayActAs } from '../set-role.ts'
import { isServiceRoleId } from '../supabase.ts'
import { type Inspected, nameFirst } from './finding.ts'
import { hasOnlyTeamsBelowWrite } from './losers.ts'

interface Routine {
  /** Quoted, and with its schema and the types of its arguments. */
  readonly name: string
  readonly owner: string
  readonly isMovable: boolean
}

/**
 * A condition on the routine `p`: it can modify rows, no query of `read` needs it as far as the catalog shows, and its owner
 * can revoke it from PUBLIC. A policy may call it through another function, which leaves no dependency.
 */
const IS_MOVABLE = `provolatile = 'v' AND NOT EXISTS (SELECT FROM pg_policy)
  AND NOT EXISTS (SELECT FROM pg_depend WHERE refclassid = 'pg_proc'::regclass AND refobjid = p.oid)
  AND has_schema_privilege(proowner, n.oid, 'USAGE')
  AND (proacl IS NULL OR EXISTS (SELECT FROM aclexplode(proacl) WHERE grantee = 0 AND grantor = proowner))`

/** Finds the routines that `read` can call only through PUBLIC. A grant to `read` itself accepts a routine. */
function findCallable({ query, catalog, desiredAccess }: DatabaseContext) {
  const { name } = catalog.roles.read
  return query<Routine>(`
    SELECT p.oid::regprocedure::text AS name, pg_get_userbyid(proowner) AS owner, ${IS_MOVABLE} AS "isMovable"
    FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace
    WHERE prosecdef AND ${IS_USER_SCHEMA} AND prorettype NOT IN ('trigger'::regtype, 'event_trigger'::regtype)
      AND has_function_privilege('public', p.oid, 'EXECUTE') AND NOT ${isGranted('proacl', name)}
      AND has_schema_privilege(${roleId(name)}, n.oid, 'USAGE') AND NOT pg_has_role(${roleId(name)}, proowner, 'USAGE')
      AND NOT ${isAdministrative('proowner')} AND NOT ${isServiceRoleId('proowner', desiredAccess.owners)}
      AND NOT ${inExtension('pg_proc', 'p.oid')}
    ORDER BY name`)
}

/** The statements that move EXECUTE from PUBLIC to `write`. */
const toMove = ({ catalog }: DatabaseContext) =>
  [
    ['GRANT EXECUTE ON ROUTINE', `TO ${identifier(catalog.roles.write.name)}`],
    ['REVOKE EXECUTE ON ROUTINE', 'FROM PUBLIC'],
  ] as const

export async function inspectRoutines(
  context: DatabaseContext,
  sources: readonly Source[],
): Promise<Inspected> {
  // Without that role, the callers that are meant to keep a routine have no grantee.
  if (context.catalog.roles.write.marker === undefined) return {}
  let callable = await findCallable(context)
  const failures: Ungranted[] = []
  for (const source of sources.filter((each) => mayActAs(context.adminUser, each))) {
    const own = callable.filter(({ owner, isMovable }) => isMovable && owner === source.name)
    if (own.length === 0 || !(await hasOnlyTeamsBelowWrite(context, source.name))) continue
    failures.push(...(await grantInBatches(context, source, own, toMove(context))))
    callable = await findCallable(context)
  }
  return { finding: describe(context, callable), failures }
}

function describe(context: DatabaseContext, callable: readonly Routine[]): Inspected['finding'] {
  if (callable.length === 0) return undefined
  const { text, sql, aboutOthers } = nameFirst(callable)
  const role = identifier(context.catalog.roles.read.name)
  const harm = `The role ${role} can call SECURITY DEFINER routines${whereIs(context)}, which may read or modify any row of their owner, namely ${text}.${aboutOthers}`
  const caution =
    'Closing a routine leaves it to write and its owner, so first grant it to any other role that calls it. Accept those that a policy or a view needs.'
  const close = printSql(toMove(context).map((statement) => statement.join(` ${sql} `)))
  return {
    reason: 'DefinerRoutine',
    message: `${harm} ${caution} To close them, run ${whereToRun(context, 'their owner')}: ${close} To accept them, run: ${printSql([`GRANT EXECUTE ON ROUTINE ${sql} TO ${role}`])}`,
  }
}
