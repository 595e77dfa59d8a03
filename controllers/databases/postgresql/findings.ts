/** Counts the objects that a check has found and lists them in a message. */
import { identifier } from './client.ts'
import type { DatabaseContext } from './database-context.ts'
import { isAdministrative, isOurUser, RELATION_NAME, RELATIONS, roleId } from './objects.ts'
import { isServiceRole } from './supabase.ts'

/** A summary of the matching relations that belong to one owner. */
export interface Group {
  readonly owner: string
  readonly isAdministrative: boolean
  /** Whether the owner has a mintonce ownership marker, from any AccountSet. */
  readonly isOfOurUser: boolean
  readonly count: number
  readonly hasOnlyTables: boolean
  /** The name of one of the relations, preferably a table. */
  readonly example: string
}

export type TableOwner = Pick<Group, 'owner' | 'isAdministrative' | 'isOfOurUser'>

/**
 * Finds the application's relations that meet the SQL `condition` on the relation `c` and its schema `n`. Resolves to one
 * group for each owner, largest first.
 */
export const findObjects = ({ query }: DatabaseContext, condition: string) =>
  query<Group>(`
    SELECT rolname AS owner, ${isAdministrative('r.oid')} AS "isAdministrative", ${isOurUser('r.oid')} AS "isOfOurUser",
      count, "hasOnlyTables", example
    FROM pg_roles r JOIN (
      SELECT relowner, count(*)::int, bool_and(relkind IN ('r', 'p')) AS "hasOnlyTables",
        coalesce(min(${RELATION_NAME}) FILTER (WHERE relkind IN ('r', 'p')), min(${RELATION_NAME})) AS example
      FROM ${RELATIONS} AND ${condition} GROUP BY relowner) found ON relowner = r.oid
    ORDER BY count DESC, rolname`)

/** Whether the group is the application's, and belongs neither to a user that mintonce manages nor to Supabase. */
export const isApplications = (
  { desiredAccess }: Pick<DatabaseContext, 'desiredAccess'>,
  { owner, isOfOurUser }: TableOwner,
): boolean => !isOfOurUser && !isServiceRole(owner, desiredAccess.owners)

/** A condition on a relation: one of the roles owns it. The list must not be empty. */
export const ownedBy = (roles: readonly string[]): string => `relowner IN (${roles.map(roleId).join(', ')})`

const NAMED_OWNERS = 3

/** Describes the groups for a message, as in `3 tables of "app", such as public.orders`. */
export function countObjects(groups: readonly Group[]): string {
  const count = groups.reduce((sum, group) => sum + group.count, 0)
  const noun = groups.every((group) => group.hasOnlyTables) ? 'table' : 'object'
  const named = groups.slice(0, NAMED_OWNERS).map(({ owner }) => identifier(owner))
  const owners = `${named.join(', ')}${groups.length > NAMED_OWNERS ? ' and others' : ''}`
  const example = groups[0]?.example
  return count === 1
    ? `1 ${noun} of ${owners}, ${example}`
    : `${count} ${noun}s of ${owners}, such as ${example}`
}

export const RECOMMEND_HANDOVER =
  'To give these tables to a role that is not an admin, run "mintonce import" with another --name, and then the handover.sql that it writes.'

/** Precedes a remedy, to say that running it will not clear every warning. */
export const LASTING_WARNINGS =
  "The status keeps warning about an admin's tables until they have another owner, because a write can run triggers as that admin, and owner cannot alter them."
