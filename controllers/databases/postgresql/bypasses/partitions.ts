/**
 * Closes or reports the partitions and inheritance children through which an access level can bypass a *guard*: an ancestor
 * that is hidden from it, or that has row-level security. A query that names a child gets only the child's own privileges
 * and policies.
 *
 * A withdrawal leaves the child's marker grant, so the operator does not grant it again. Nothing else records it.
 */
import { type DatabaseObject, grantInBatches, IS_LOCKABLE, type Ungranted } from '../batches.ts'
import { identifier } from '../client.ts'
import { type DatabaseContext, type Level, type Source, whereIs, whereToRun } from '../database-context.ts'
import { isGranted, RELATION_NAME, RELATIONS, roleId } from '../objects.ts'
import { printSql } from '../printed-sql.ts'
import { toRevokeOnRelations } from '../scripts.ts'
import { mayActAs } from '../set-role.ts'
import {
  adviseOnPublic,
  type Inspected,
  IS_PUBLIC,
  isAccepted,
  nameFirst,
  toAccept,
  toOids,
} from './finding.ts'
import { hasOnlyTeamsInRead } from './losers.ts'
import { isHidden, ROW_PRIVILEGES, restrictsRows } from './restrictions.ts'

interface Guard {
  readonly id: string
  readonly name: string
  readonly isHidden: boolean
  readonly hasRowSecurity: boolean
  readonly restrictsRows: boolean
  readonly isAccepted: boolean
}

interface Child extends DatabaseObject {
  readonly owner: string
  readonly ancestors: readonly string[]
  readonly hasRowSecurity: boolean
  readonly isPublic: boolean
  /** Its owner has made the grant to the access level, and can revoke it. */
  readonly isRevocable: boolean
}

export async function inspectPartitions(
  context: DatabaseContext,
  level: Level,
  sources: readonly Source[],
): Promise<Inspected> {
  const guards = await findGuards(context, level, sources)
  if (guards.length === 0) return {}
  let open = await findOpenChildren(context, level, guards)
  let failures: readonly Ungranted[] = []
  if (
    level === 'read' &&
    open.some(({ isRevocable }) => isRevocable) &&
    (await hasOnlyTeamsInRead(context))
  ) {
    failures = await withdraw(context, sources, open)
    open = await findOpenChildren(context, level, guards)
  }
  // The children of a table that is only hidden count as hidden too, so that one GRANT brings back all of them.
  const secured = guards.filter(({ hasRowSecurity }) => hasRowSecurity)
  return {
    finding: describe(context, level, guards, open),
    staysClosed: secured.length > 0 ? `${ANCESTORS} && ${toOids(secured)}` : undefined,
    failures,
  }
}

function findGuards(context: DatabaseContext, level: Level, sources: readonly Source[]) {
  const hidden = isHidden(context, level, sources)
  return context.query<Guard>(`
    SELECT c.oid::text AS id, ${RELATION_NAME} AS name, ${hidden} AS "isHidden", relrowsecurity AS "hasRowSecurity",
      ${restrictsRows(context, level)} AS "restrictsRows", ${isAccepted(context, level)} AS "isAccepted"
    FROM ${RELATIONS} AND relhassubclass AND (relrowsecurity OR ${hidden}) ORDER BY name`)
}

/**
 * The oids of all ancestors of the relation `c`. Each step is an index lookup. A join would leave the choice to the planner,
 * which misjudges recursive queries and can take quadratic time.
 */
const ANCESTORS = `ARRAY(WITH RECURSIVE up (id) AS (SELECT inhparent FROM pg_inherits WHERE inhrelid = c.oid
  UNION SELECT unnest(ARRAY(SELECT inhparent FROM pg_inherits WHERE inhrelid = id)) FROM up) TABLE up)`

/** A condition on the relation `c`: the access level can get at its rows, and bypasses one of the guards that way. */
function isOpen(context: DatabaseContext, level: Level, guards: readonly Guard[]): string {
  const { name } = context.catalog.roles[level]
  const hidden = guards.filter(({ isHidden }) => isHidden)
  const granted = ROW_PRIVILEGES[level].split(', ').map((privilege) => isGranted('relacl', name, privilege))
  return `(${granted.join(' OR ')} OR ${IS_PUBLIC}) AND has_schema_privilege(${roleId(name)}, n.oid, 'USAGE')
    AND ${ANCESTORS} && CASE WHEN relrowsecurity THEN ${toOids(hidden)} ELSE ${toOids(guards)} END`
}

const findOpenChildren = (context: DatabaseContext, level: Level, guards: readonly Guard[]) =>
  context.query<Child>(`
    SELECT ${RELATION_NAME} AS name, relkind, ${IS_LOCKABLE}, pg_get_userbyid(relowner) AS owner, ${ANCESTORS}::text[] AS ancestors,
      relrowsecurity AS "hasRowSecurity", ${IS_PUBLIC} AS "isPublic",
      has_schema_privilege(relowner, n.oid, 'USAGE') AND EXISTS (SELECT FROM aclexplode(relacl)
        WHERE (grantee, grantor, privilege_type) = (${roleId(context.catalog.roles[level].name)}::oid, relowner, 'SELECT')) AS "isRevocable"
    FROM ${RELATIONS} AND ${isOpen(context, level, guards)} ORDER BY name`)

async function withdraw(context: DatabaseContext, sources: readonly Source[], open: readonly Child[]) {
  const revoke = ['REVOKE SELECT ON TABLE', `FROM ${identifier(context.catalog.roles.read.name)}`] as const
  const failures: Ungranted[] = []
  for (const source of sources.filter((each) => mayActAs(context.adminUser, each))) {
    const own = open.filter(({ owner, isRevocable }) => isRevocable && owner === source.name)
    failures.push(...(await grantInBatches(context, source, own, [revoke])))
  }
  return failures
}

/** What else loses a child that is closed. */
const CAUTION = {
  read: 'If a backup or another application with that role needs them, first give it another role that has them.',
  write: 'An application that names them, as a routing trigger does, fails without them.',
} as const

/** Reports the open children of the guards that restrict the access level, and that nobody has accepted. */
function describe(
  context: DatabaseContext,
  level: Level,
  guards: readonly Guard[],
  open: readonly Child[],
): Inspected['finding'] {
  const undecided = guards.filter((guard) => !guard.isAccepted && (guard.isHidden || guard.restrictsRows))
  const byId = new Map(undecided.map((guard) => [guard.id, guard]))
  const guardsOf = ({ ancestors, hasRowSecurity }: Child) =>
    ancestors.flatMap((id) => byId.get(id) ?? []).filter(({ isHidden }) => isHidden || !hasRowSecurity)
  const children = open.filter((child) => guardsOf(child).length > 0)
  if (children.length === 0) return undefined

  const bypassed = [...new Set(children.flatMap(guardsOf))]
  const [ofChildren, ofGuards] = [nameFirst(children), nameFirst(bypassed)]
  const { name } = context.catalog.roles[level]
  const close =
    ofChildren.count === children.length
      ? printSql([`REVOKE ALL ON ${ofChildren.sql} FROM ${identifier(name)}`])
      : toRevokeOnRelations(name, "'ALL'", isOpen(context, level, bypassed.slice(0, ofGuards.count)))
  const harm = `The role ${identifier(name)} can bypass the privileges or the row-level security of ${ofGuards.text}${whereIs(context)} through the partitions or child tables ${ofChildren.text}.${ofGuards.aboutOthers}`
  return {
    reason: 'Partition',
    message: `${harm} ${CAUTION[level]}${adviseOnPublic(children)} To close them, run ${whereToRun(context, 'their owner')}: ${close} To accept them and later ones, run: ${printSql([toAccept(context, level, ofGuards.sql)])}`,
  }
}
