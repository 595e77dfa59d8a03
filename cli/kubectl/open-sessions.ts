/** Advice about the sessions that remain open after a password is revoked. */
import { adviseOnPooler } from '../../src/core/pooler.ts'
import { parseServerAddress } from '../../src/core/server-address.ts'

/** The fields that suggest an account's engine. Both a Credential spec and a revoke response have them. */
interface EngineClues {
  readonly format?: string | undefined
  readonly address?: string | undefined
}

/** Engines that let a session change the password of its own user. */
const SQL_ENGINES = [
  { name: 'PostgreSQL', schemes: ['postgresql', 'postgres'], formats: ['scram-sha-256'] },
  {
    name: 'MySQL and MariaDB',
    schemes: ['mysql', 'mariadb'],
    formats: ['mysql-native', 'caching_sha2_password'],
  },
]

/**
 * Returns the name of the account's engine if it is in `SQL_ENGINES`. The address takes precedence over the format,
 * because several engines can share a format.
 */
function findSqlEngine({ address, format = '' }: EngineClues): string | undefined {
  const scheme = parseServerAddress(address)?.scheme
  const engine = SQL_ENGINES.find(({ schemes, formats }) =>
    scheme ? schemes.includes(scheme) : formats.includes(format),
  )
  return engine?.name
}

/** Returns the advice that open sessions survive a revocation. It is meant for accounts that no AccountSet manages. */
export function adviseOnOpenSessions(accounts: readonly EngineClues[]): string[] {
  const engines = [...new Set(accounts.flatMap((account) => findSqlEngine(account) ?? []))]
  const risk =
    engines.length > 0 ? ` On ${engines.join(', ')}, they can even set a new password for their account.` : ''
  return [
    `Revoking a password does not terminate open sessions.${risk}`,
    'After a leak, follow "Open sessions" in mintonce\'s docs/operations/leaked-passwords.md.',
  ]
}

/** Returns one line of advice about connection poolers for each distinct `clientHost` of the accounts' AccountSets. */
export function adviseOnPoolers(statuses: readonly { readonly clientHost?: string }[]): string[] {
  const hosts = new Set(statuses.flatMap(({ clientHost }) => clientHost ?? []))
  return [...hosts].map((host) => `${adviseOnPooler(host)}.`)
}
