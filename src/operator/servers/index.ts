/** The kinds of server. A new one is a file and a line. */
import type { ServerSpec } from '../account-set.ts'

/** What is known about a kind of server without its driver. */
export interface ServerKind {
  /** The format of its verifiers. */
  readonly format: string
  readonly defaultPort: number
  /** The scheme of its accounts' address. */
  readonly scheme: string
}

export const SERVERS: Readonly<Record<ServerSpec['engine'], ServerKind>> = {
  postgresql: { format: 'scram-sha-256', defaultPort: 5432, scheme: 'postgresql' },
  mysql: { format: 'caching_sha2_password', defaultPort: 3306, scheme: 'mysql' },
  mariadb: { format: 'mysql-native', defaultPort: 3306, scheme: 'mariadb' },
}
