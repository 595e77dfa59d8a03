/** Parses and writes the statements of SHOW GRANTS. On MariaDB they contain verifiers, which parsing drops. */
import { ImportError } from '../findings.ts'

/** Privileges on one target. */
export interface Grant {
  /** Whether this is MySQL's partial revoke, which excludes a database from a global grant. */
  readonly isRevoke: boolean
  /** The names of the privileges. One on columns appears once for each column, as in "SELECT (`id`)". Empty for USAGE. */
  readonly privileges: readonly string[]
  readonly level: 'global' | 'database' | 'object' | 'proxy'
  /** What follows ON, in SQL. */
  readonly target: string
  /** The database of the target: a pattern on the level `database`, and a name on the level `object`. */
  readonly database: string | undefined
  readonly hasGrantOption: boolean
}

export interface AccountName {
  readonly name: string
  /** The host pattern. Empty for a role of MariaDB. */
  readonly host: string
}

interface RoleGrant extends AccountName {
  readonly hasAdminOption: boolean
}

export interface Grants {
  readonly grants: readonly Grant[]
  readonly roles: readonly RoleGrant[]
}

const NAME = '`(?:[^`]|``)*`'
const STRING = String.raw`'(?:[^'\\]|\\.|'')*'`
const ACCOUNT = `(?:${NAME}|${STRING})(?:@(?:${NAME}|${STRING}))?`
const PRIVILEGE = String.raw`[A-Z][A-Z0-9_ ]*?(?: \(${NAME}(?:, ${NAME})*\))?`
const TARGET = String.raw`\*\.\*|(?:[A-Z][A-Z ]* )?(?<database>${NAME})\.(?<object>\*|${NAME})|${ACCOUNT}`

const PRIVILEGE_LINE = new RegExp(
  `^(?<verb>GRANT|REVOKE) (?<list>${PRIVILEGE}(?:, ?${PRIVILEGE})*) ON (?<target>${TARGET}) (?:TO|FROM) (?<grantee>${ACCOUNT}|PUBLIC)(?<rest>.*)$`,
  's',
)
const ROLE_LINE = new RegExp(
  `^GRANT (?<list>${ACCOUNT}(?:,${ACCOUNT})*) TO (?<grantee>${ACCOUNT}|PUBLIC)(?<rest>.*)$`,
  's',
)

const unquote = (name: string): string => name.slice(1, -1).replaceAll('``', '`')
const findAll = (pattern: string, text: string) => [...text.matchAll(new RegExp(pattern, 'gs'))]

/** Parses the output of SHOW GRANTS. `allOnDatabase` is what ALL PRIVILEGES means on a database of this server. */
export function parseGrants(lines: readonly string[], allOnDatabase: readonly string[]): Grants {
  const grants: Grant[] = []
  const roles: RoleGrant[] = []
  for (const line of lines.filter((each) => !each.startsWith('SET DEFAULT ROLE '))) {
    const parts = (PRIVILEGE_LINE.exec(line) ?? ROLE_LINE.exec(line))?.groups
    // The message must not quote the line, which can contain a verifier.
    if (!parts)
      throw new ImportError(
        'SHOW GRANTS returned a statement of an unknown form, so the privileges cannot be compared. Report this with the version of the server, and write the entries manually: see docs/databases/accountsets.md',
      )
    // MariaDB adds these to the grants of the session's own user.
    if (parts.grantee === 'PUBLIC') continue
    if (parts.verb) grants.push(toGrant(parts, allOnDatabase))
    else roles.push(...toRoles(parts))
  }
  return { grants: grants.filter((grant) => grant.privileges.length > 0 || grant.hasGrantOption), roles }
}

type Parts = Readonly<Record<string, string | undefined>>

function toGrant(parts: Parts, allOnDatabase: readonly string[]): Grant {
  const { verb, list = '', target = '', database, object, rest = '' } = parts
  const level = levelOf(target, object)
  const privileges = findAll(String.raw`([A-Z][A-Z0-9_ ]*[A-Z0-9])(?: \(((?:${NAME}|, )+)\))?`, list).flatMap(
    ([, privilege = '', columns]) => {
      if (columns) return findAll(NAME, columns).map(([column]) => `${privilege} (${column})`)
      if (privilege === 'ALL PRIVILEGES' && level === 'database') return allOnDatabase
      return privilege === 'USAGE' ? [] : [privilege]
    },
  )
  return {
    isRevoke: verb === 'REVOKE',
    privileges,
    level,
    target,
    database: database && unquote(database),
    hasGrantOption: rest.replace(new RegExp(STRING, 'gs'), '').includes(' WITH GRANT OPTION'),
  }
}

function levelOf(target: string, object: string | undefined): Grant['level'] {
  if (target === '*.*') return 'global'
  if (object === undefined) return 'proxy'
  return object === '*' ? 'database' : 'object'
}

const toRoles = ({ list = '', rest = '' }: Parts): readonly RoleGrant[] =>
  findAll(`(${NAME})(?:@(${NAME}))?`, list).map(([, name = '', host = '``']) => ({
    name: unquote(name),
    host: unquote(host),
    hasAdminOption: rest.includes('WITH ADMIN OPTION'),
  }))

/** The statement that gives `account` this grant. */
export function formatGrant(
  { isRevoke, privileges, target, hasGrantOption }: Grant,
  account: string,
): string {
  const list = privileges.join(', ') || 'USAGE'
  if (isRevoke) return `REVOKE ${list} ON ${target} FROM ${account}`
  return `GRANT ${list} ON ${target} TO ${account}${hasGrantOption ? ' WITH GRANT OPTION' : ''}`
}
