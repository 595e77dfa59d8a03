/** What the three kinds of bypass share: their result, how the owner accepts one, and how a message names its objects. */
import { countFitting, shortList } from '../../../../src/core/lists.ts'
import type { Bypass } from '../../access.ts'
import type { Ungranted } from '../batches.ts'
import { identifier } from '../client.ts'
import type { DatabaseContext, Level } from '../database-context.ts'
import { roleId } from '../objects.ts'
import { toPrintable } from '../printed-sql.ts'

/** The result of inspecting one kind of bypass for one access level. */
export interface Inspected {
  /** Absent if nothing is left for the owner to decide. */
  readonly finding?: { readonly reason: Bypass; readonly message: string } | undefined
  /** A warning about objects that are closed, and so are no bypass. */
  readonly notice?: string | undefined
  /** A condition on the relation `c`: it would be a bypass, so no warning may advise granting it. */
  readonly staysClosed?: string | undefined
  /** The objects that the operator has tried and failed to close. */
  readonly failures?: readonly Ungranted[]
}

/**
 * The grant to the marker role with which the owner accepts a relation. A grant to the access level would not do, because
 * default privileges make the same one. The operator's own marker grants (`level-privileges.ts`) are never these.
 */
const ACCEPTANCE = {
  read: { privilege: 'REFERENCES', isGrantable: true },
  write: { privilege: 'INSERT', isGrantable: false },
} as const

/** A condition on the relation `c`: its owner has accepted the bypass for this access level. */
export function isAccepted({ catalog }: DatabaseContext, level: Level): string {
  const { privilege, isGrantable } = ACCEPTANCE[level]
  return `EXISTS (SELECT FROM aclexplode(relacl)
    WHERE (grantee, privilege_type, is_grantable) = (${roleId(catalog.roles.markerRole.name)}::oid, '${privilege}', ${isGrantable}))`
}

export function toAccept({ catalog }: DatabaseContext, level: Level, relations: string): string {
  const { privilege, isGrantable } = ACCEPTANCE[level]
  return `GRANT ${privilege} ON ${relations} TO ${identifier(catalog.roles.markerRole.name)}${isGrantable ? ' WITH GRANT OPTION' : ''}`
}

/** A message repeats its names up to five times, and must fit into the status even if each character takes three bytes. */
const NAMED_CHARACTERS = 450

/** The first few of the objects' names, for a sentence and for SQL. `count` is how many those are. */
export function nameFirst(objects: readonly { readonly name: string }[]) {
  const names = objects.map(({ name }) => toPrintable(name))
  const count = countFitting(names, NAMED_CHARACTERS)
  return {
    count,
    text: shortList(names, count),
    sql: names.slice(0, count).join(', '),
    /** A sentence to append, if some names are left out. */
    aboutOthers: count < names.length ? ' The status names the others once these are decided.' : '',
  }
}

/** A condition on the relation `c`: PUBLIC can read it. A REVOKE from an access level then leaves it open. */
export const IS_PUBLIC = "has_table_privilege('public', c.oid, 'SELECT')"

/** A sentence to append. It has no SQL, because other roles may depend on a grant to PUBLIC. */
export function adviseOnPublic(
  open: readonly { readonly name: string; readonly isPublic: boolean }[],
): string {
  const example = open.find(({ isPublic }) => isPublic)
  return example
    ? ` Closing also requires that you revoke SELECT from PUBLIC, as on ${toPrintable(example.name)}.`
    : ''
}

export const toOids = (objects: readonly { readonly id: string }[]): string =>
  `'{${objects.map(({ id }) => id)}}'::oid[]`
