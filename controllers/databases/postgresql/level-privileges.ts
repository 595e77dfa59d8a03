/**
 * The privileges that the access levels get on an object, and the marker grant that records that they were granted.
 *
 * The marker is a harmless grant to the role DATABASE_mintonce, which has no users. It commits with the other grants, and
 * survives a dump and a change of owner. It distinguishes a new object from a *hidden* one: an object whose privileges
 * somebody has revoked from an access level, and which the operator does not grant again.
 */
import { identifier } from './client.ts'
import { type DatabaseContext, levelsOf } from './database-context.ts'
import { isGranted } from './objects.ts'

export const KINDS = ['SCHEMA', 'TABLE', 'SEQUENCE'] as const
export type Kind = (typeof KINDS)[number]

/**
 * The privileges of each access level. TRIGGER, REFERENCES and CREATE are excluded, because they would let an access
 * level leave code that a higher one runs.
 */
export const PRIVILEGES = {
  read: { SCHEMA: 'USAGE', TABLE: 'SELECT', SEQUENCE: 'SELECT' },
  write: { SCHEMA: 'USAGE', TABLE: 'SELECT, INSERT, UPDATE, DELETE', SEQUENCE: 'USAGE, SELECT' },
} as const

export const MARKER_GRANT = { SCHEMA: 'USAGE', TABLE: 'REFERENCES', SEQUENCE: 'SELECT' } as const

/** A GRANT or REVOKE statement, split into the text before and after the names of its objects. */
export type Grant = readonly [before: string, after: string]

/** Grants that are due on the relations that meet `condition`, which is SQL on the relation `c` and its schema `n`. */
export interface Job {
  readonly condition: string
  readonly onTables: readonly Grant[]
  readonly onSequences: readonly Grant[]
}

const grant = (privileges: string, kind: Kind, role: string): Grant => [
  `GRANT ${privileges} ON ${kind}`,
  `TO ${identifier(role)}`,
]

/**
 * The grants for a new object, including its marker grant. With `withholdsWrite`, `write` can only read a table, and a
 * second marker grant, SELECT, records that its other privileges are still due.
 */
export function grantsForNew(
  context: DatabaseContext,
  kind: Kind,
  withholdsWrite: boolean,
  levels = levelsOf(context),
): readonly Grant[] {
  const { roles } = context.catalog
  const isWithheld = withholdsWrite && kind === 'TABLE'
  const markerGrant = grant(
    isWithheld ? `${MARKER_GRANT.TABLE}, SELECT` : MARKER_GRANT[kind],
    kind,
    roles.markerRole.name,
  )
  return [
    ...levels.map((level) => grant(PRIVILEGES[isWithheld ? 'read' : level][kind], kind, roles[level].name)),
    ...(roles.markerRole.marker ? [markerGrant] : []),
  ]
}

/** The statements that give `write` its withheld privileges on a table, and remove the second marker grant. */
export const grantsForWithheld = ({ catalog: { roles } }: DatabaseContext): readonly Grant[] => [
  grant(PRIVILEGES.write.TABLE, 'TABLE', roles.write.name),
  ['REVOKE SELECT ON TABLE', `FROM ${identifier(roles.markerRole.name)}`],
]

/** A condition on a relation's or a schema's ACL: it has a marker grant. */
export const isMarked = ({ catalog }: DatabaseContext, acl: 'relacl' | 'nspacl'): string =>
  isGranted(acl, catalog.roles.markerRole.name)

/**
 * A condition on the relation `c`: it has the second marker grant (SELECT), which means that privileges were withheld
 * from `write`, and nobody has hidden it from `write` since.
 */
export function isWithheld(context: DatabaseContext): string {
  const { write, markerRole } = context.catalog.roles
  if (write.marker === undefined || markerRole.marker === undefined) return 'FALSE'
  return `(relkind <> 'S' AND ${isGranted('relacl', markerRole.name, 'SELECT')} AND ${isGranted('relacl', write.name, 'SELECT')})`
}
