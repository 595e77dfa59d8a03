/**
 * What the levels get on an object, and the mark that says that they have got it.
 *
 * The mark is a harmless grant to the role DATABASE_mintonce, which has no users. It commits with the levels' grants, and
 * outlasts a dump and a change of owner. So an object that somebody has hidden from a level differs from a new one.
 */
import { identifier } from './client.ts'
import { levelsOf, type Site } from './database-context.ts'
import { isGranted } from './objects.ts'

export const KINDS = ['SCHEMA', 'TABLE', 'SEQUENCE'] as const
export type Kind = (typeof KINDS)[number]

/** No TRIGGER, REFERENCES or CREATE: with them, a level could leave code that a higher one runs. */
export const PRIVILEGES = {
  read: { SCHEMA: 'USAGE', TABLE: 'SELECT', SEQUENCE: 'SELECT' },
  write: { SCHEMA: 'USAGE', TABLE: 'SELECT, INSERT, UPDATE, DELETE', SEQUENCE: 'USAGE, SELECT' },
} as const

export const MARK = { SCHEMA: 'USAGE', TABLE: 'REFERENCES', SEQUENCE: 'SELECT' } as const

/** Each grant is the text of a statement before and after the objects' names. */
export type Grant = readonly [before: string, after: string]

/** Grants that are due on the relations that meet a condition. */
export interface Job {
  readonly condition: string
  readonly onTables: readonly Grant[]
  readonly onSequences: readonly Grant[]
}

const grant = (privileges: string, kind: Kind, role: string): Grant => [
  `GRANT ${privileges} ON ${kind}`,
  `TO ${identifier(role)}`,
]

/** With `withholdsWrite`, `write` can only read a table. A second mark, SELECT, says that the rest is still due. */
export function grantsForNew(
  site: Site,
  kind: Kind,
  withholdsWrite: boolean,
  levels = levelsOf(site),
): readonly Grant[] {
  const { roles } = site.catalog
  const isWithheld = withholdsWrite && kind === 'TABLE'
  const mark = grant(isWithheld ? `${MARK.TABLE}, SELECT` : MARK[kind], kind, roles.notes.name)
  return [
    ...levels.map((level) => grant(PRIVILEGES[isWithheld ? 'read' : level][kind], kind, roles[level].name)),
    ...(roles.notes.note ? [mark] : []),
  ]
}

/** For a table that has that second mark. */
export const grantsForWithheld = ({ catalog: { roles } }: Site): readonly Grant[] => [
  grant(PRIVILEGES.write.TABLE, 'TABLE', roles.write.name),
  ['REVOKE SELECT ON TABLE', `FROM ${identifier(roles.notes.name)}`],
]

export const isMarked = ({ catalog }: Site, acl: 'relacl' | 'nspacl'): string =>
  isGranted(acl, catalog.roles.notes.name)

/** A condition on `c`: it has the second mark, and nobody has hidden it from `write` since. */
export function isWithheld(site: Site): string {
  const { write, notes } = site.catalog.roles
  if (write.note === undefined || notes.note === undefined) return 'FALSE'
  return `(relkind <> 'S' AND ${isGranted('relacl', notes.name, 'SELECT')} AND ${isGranted('relacl', write.name, 'SELECT')})`
}
