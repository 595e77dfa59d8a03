/** Finds the databases that an account or an AccountSet leads to, and the access level there. */
import type { Credential } from '../../src/client/client.ts'
import { parseServerAddress } from '../../src/core/server-address.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import { type Entry, findAccess } from './entries.ts'
import type { Database } from './report.ts'

/** What is known about an entry, a team or another account. Any of it may be missing. */
interface Source {
  readonly set: AccountSet | undefined
  readonly entry: Entry | undefined
  readonly credential: Credential | undefined
}

/** Many servers call their database `app`, so the name starts with the AccountSet or the host. */
function nameDatabases({ set, credential }: Omit<Source, 'entry'>): readonly string[] {
  const { accountSet, application, address: text } = credential?.spec ?? {}
  const address = parseServerAddress(text)
  const server = set?.metadata.name ?? accountSet ?? application?.name ?? address?.host
  if (server === undefined) return []
  const { database = address?.database, additionalDatabases = [] } = set?.spec.server ?? {}
  return [database, ...additionalDatabases].map((name) => (name ? `${server}/${name}` : server))
}

export function listDatabases(source: Source): readonly Database[] {
  const access = findAccess(source.entry, source.credential)
  return nameDatabases(source).map((name) => ({ name, access }))
}

export const listAsAdmin = (set: AccountSet, credential: Credential | undefined): readonly Database[] =>
  nameDatabases({ set, credential }).map((name) => ({ name, access: 'admin' }))

/** Returns each database once, with all of its access levels. */
export const mergeDatabases = (databases: readonly Database[]): readonly Database[] =>
  [...Map.groupBy(databases, ({ name }) => name)].map(([name, same]) => ({
    name,
    access: [...new Set(same.flatMap(({ access }) => access?.split(', ') ?? []))].join(', ') || undefined,
  }))
