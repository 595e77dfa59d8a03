/**
 * The supported kinds of server. To add one, implement a `Driver`, list it here, and add its name to `ServerSpec` and
 * the enum in the CRD.
 */
import type { ServerSpec } from '../../src/k8s/crds/account-set.ts'
import type { Driver } from './driver.ts'
import { mariadb } from './mysql/mariadb.ts'
import { mysql } from './mysql/mysql.ts'
import { postgresql } from './postgresql/postgresql.ts'

/** A kind of server: its `Driver`, and the facts about it that need no connection. */
export interface ServerKind extends Driver {
  /** The format of its verifiers. */
  readonly format: string
  readonly defaultPort: number
  /** The URL scheme in the address of its accounts. */
  readonly scheme: string
}

export const SERVERS: Readonly<Record<ServerSpec['engine'], ServerKind>> = {
  postgresql: { format: 'scram-sha-256', defaultPort: 5432, scheme: 'postgresql', ...postgresql },
  mysql: { format: 'caching_sha2_password', defaultPort: 3306, scheme: 'mysql', ...mysql },
  mariadb: { format: 'mysql-native', defaultPort: 3306, scheme: 'mariadb', ...mariadb },
}

/** Why the server would reject or truncate this username. The text follows the name, as in `"x" is reserved`. */
export function findUsernameProblem(engine: ServerSpec['engine'], username: string): string | undefined {
  if (username === '') return 'is empty'
  if (/\p{Cc}/u.test(username) || !username.isWellFormed())
    return 'contains a character that is not printable'
  return SERVERS[engine].findNameProblem(username)
}

/** Why the operator cannot grant this privilege. The text follows the privilege. */
export function findPrivilegeProblem(engine: ServerSpec['engine'], privilege: string): string | undefined {
  const { privileges } = SERVERS[engine]
  if (privileges.length === 0) return `cannot be granted on ${engine}: use role or memberOf`
  if (expandPrivilege(privileges, privilege).length > 0) return undefined
  return `is not a privilege on a database: use ALL, ${privileges.join(', ')}`
}

/** Returns the `known` privileges that a name in the spec stands for: all of them for ALL, and none for an unknown name. */
export function expandPrivilege(known: readonly string[], privilege: string): readonly string[] {
  const name = privilege.toUpperCase()
  return name === 'ALL' || name === 'ALL PRIVILEGES' ? known : known.filter((each) => each === name)
}
