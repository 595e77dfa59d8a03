/** The effective privileges of a user's sessions, given their source addresses. */
import { isOwnDatabase } from '../../../controllers/databases/access.ts'
import { identifier } from '../../../controllers/databases/mysql/client.ts'
import { PRIVILEGES, patternOf } from '../../../controllers/databases/mysql/names.ts'
import { hasWildcard, withoutEscapes } from '../../../controllers/databases/mysql/patterns.ts'
import { distinct, distinctBy } from '../wording.ts'
import { expandRoles, isAdministrator, isSameAccount, type MysqlAccount, toTitle } from './accounts.ts'
import { type Catalog, coversDatabase } from './catalog.ts'
import type { AccountName, Grant, Grants } from './grants.ts'
import { findRemoteAccounts, matchAccounts } from './hosts.ts'
import { bestOf, matchesHost, rankHost, rankPattern } from './patterns.ts'

export interface Profile extends Grants, Pick<MysqlAccount, 'defaultRoles' | 'tls' | 'limits'> {
  /** The account that the sessions log in to. */
  readonly account: MysqlAccount
  /** The databases on which it is unknown whether a copy of the grants would have the same effect. */
  readonly ambiguousDatabases: readonly string[]
}

export const accountsOf = ({ accounts }: Catalog, username: string): readonly MysqlAccount[] =>
  accounts.filter(({ name, host }) => name === username && host !== '')

/**
 * Reads one profile for each way in which the addresses can match the user's accounts. If none matches, the server sees
 * other addresses, as it does behind NAT, and every remote account is possible.
 */
export async function readProfiles(
  catalog: Catalog,
  username: string,
  addresses: readonly string[],
): Promise<readonly Profile[]> {
  const own = accountsOf(catalog, username).toSorted(
    (a, b) => rankHost(catalog.engine, b.host) - rankHost(catalog.engine, a.host),
  )
  const chainOf = (account: MysqlAccount, matches: (host: string) => boolean) =>
    [account, ...own.filter((other) => other !== account && matches(other.host))] as const
  const matched = addresses.flatMap((address) =>
    matchAccounts(catalog, own, address).map((account) =>
      chainOf(account, (host) => matchesHost(catalog, host, address) === true),
    ),
  )
  const chains =
    matched.length > 0
      ? matched
      : findRemoteAccounts(own).map((account) => chainOf(account, (host) => host === '%'))
  const distinctChains = distinctBy(chains, (chain) => JSON.stringify(chain.map(({ host }) => host)))
  return Promise.all(distinctChains.map((chain) => readProfile(catalog, chain)))
}

/**
 * Reads the profile of a session that logs in to the first account and also matches the others. The server looks up
 * grants on databases, tables and routines by username and client address, and not by account. The session therefore
 * also gets those of the other accounts, unless an earlier one hides them.
 */
export async function readProfile(
  catalog: Catalog,
  [account, ...others]: readonly [MysqlAccount, ...MysqlAccount[]],
): Promise<Profile> {
  const { grants, roles } = await catalog.readGrants(account)
  const layers = [grants]
  for (const other of others) {
    const earlier = layers.flat()
    const isHidden = (grant: Grant) => earlier.some((each) => hides(catalog, each, grant))
    const shared = (await catalog.readGrants(other)).grants.filter(
      (each) => each.database !== undefined && !each.isRevoke,
    )
    layers.push(shared.filter((grant) => !isHidden(grant)))
  }
  const { defaultRoles, tls, limits } = account
  const ambiguousDatabases = findAmbiguousDatabases(catalog, layers)
  return { account, grants: layers.flat(), roles, defaultRoles, tls, limits, ambiguousDatabases }
}

const isOnDatabase = (grant: Grant): boolean => grant.level === 'database' && !grant.isRevoke

/** The one database that a grant names, if it has no wildcard. */
function exactDatabaseOf({ hasWildcards }: Catalog, grant: Grant): string | undefined {
  if (!isOnDatabase(grant) || grant.database === undefined) return undefined
  if (!hasWildcards) return grant.database
  return hasWildcard(grant.database) ? undefined : withoutEscapes(grant.database)
}

function hides(catalog: Catalog, earlier: Grant, later: Grant): boolean {
  if (earlier.target === later.target) return true
  const database = exactDatabaseOf(catalog, later)
  return (
    database !== undefined &&
    isOnDatabase(earlier) &&
    coversDatabase(catalog, earlier.database ?? '', database)
  )
}

/**
 * Returns the databases on which a copy of the grants could have another effect. In a copy, only the rank of the
 * patterns decides. In the original, the host and the order of creation do too.
 */
function findAmbiguousDatabases(catalog: Catalog, layers: readonly (readonly Grant[])[]): readonly string[] {
  const named = layers
    .flat()
    .flatMap(({ level, database }) => (level === 'database' ? withoutEscapes(database ?? '') : []))
  const known = distinct([
    ...catalog.databases,
    ...catalog.visibleDatabases,
    ...named.filter((name) => !name.includes('%')),
  ])
  const effectOf = ({ privileges, hasGrantOption }: Grant) =>
    JSON.stringify([privileges.toSorted(), hasGrantOption])
  return known.filter((database) => {
    const findBest = (grants: readonly Grant[]) =>
      bestOf(
        grants.filter(
          (grant) => isOnDatabase(grant) && coversDatabase(catalog, grant.database ?? '', database),
        ),
        (grant) => rankPattern(catalog.engine, grant.database ?? ''),
      )
    const inOriginal = layers.map(findBest).find(({ length }) => length > 0) ?? []
    return distinct([...inOriginal, ...findBest(layers.flat())].map(effectOf)).length > 1
  })
}

/** What the application of an admin user gets instead: `access: owner`, and the grants that name other databases. */
export function withoutAdminPowers(catalog: Catalog, profile: Profile): Profile {
  const isKept = (grant: Grant) => {
    const { database, level, isRevoke } = grant
    if (database === undefined || isRevoke || grant.privileges.length === 0) return false
    if (level === 'object') return !isOwnDatabase(database)
    const name = exactDatabaseOf(catalog, grant)
    if (name !== undefined) return !isOwnDatabase(name) && !catalog.databases.includes(name)
    return !coversDatabase(catalog, database, 'mysql')
  }
  const isOrdinary = (role: AccountName) =>
    !catalog.accounts.some((each) => isSameAccount(each, role) && isAdministrator(catalog.accounts, each))
  // MariaDB grants each role to its creator, who does not use it.
  const isUsed = (role: AccountName) => profile.defaultRoles.some((each) => isSameAccount(each, role))

  const ownership = catalog.databases.map((name): Grant => {
    const database = patternOf(catalog, name)
    const target = `${identifier(database)}.*`
    return {
      isRevoke: false,
      privileges: PRIVILEGES,
      level: 'database',
      target,
      database,
      hasGrantOption: false,
    }
  })
  const others = profile.grants.filter(isKept).map((grant) => ({ ...grant, hasGrantOption: false }))
  return {
    ...profile,
    grants: [...ownership, ...others],
    roles: profile.roles
      .filter((role) => isOrdinary(role) && isUsed(role))
      .map((role) => ({ ...role, hasAdminOption: false })),
    defaultRoles: profile.defaultRoles.filter(isOrdinary),
    ambiguousDatabases: profile.ambiguousDatabases.filter((name) => !catalog.databases.includes(name)),
  }
}

/** Those of `databases` that none of the profile's grants names. */
export function findUnnamedDatabases(
  catalog: Catalog,
  { grants }: Profile,
  databases: readonly string[],
): readonly string[] {
  const isNamed = (database: string) =>
    grants.some(({ level, database: named = '' }) =>
      level === 'database' ? coversDatabase(catalog, named, database) : named === database,
    )
  const names = distinct(databases.map((each) => (catalog.lowersDatabaseNames ? each.toLowerCase() : each)))
  return names.filter((database) => database !== 'information_schema' && !isNamed(database))
}

/** One thing that a user has, such as "SELECT" with the place "on `shop`.*". */
export interface Fact {
  readonly topic: 'privileges' | 'settings'
  readonly what: string
  readonly place: string
}

/** Lists the profile's privileges, roles and options as facts. Two profiles are equivalent if they have the same facts. */
export async function listFacts(catalog: Catalog, profile: Profile): Promise<readonly Fact[]> {
  const { grants, roles, defaultRoles, tls, limits } = profile
  const fromRoles: Fact[] = []
  for (const role of expandRoles(catalog.accounts, defaultRoles))
    fromRoles.push(
      ...(await catalog.readGrants(role)).grants.flatMap((grant) => factsOf(grant, ' through a role')),
    )
  const memberships = [
    ...roles.map((role) => `the role ${toTitle(role)}`),
    ...roles
      .filter(({ hasAdminOption }) => hasAdminOption)
      .map((role) => `ADMIN OPTION for ${toTitle(role)}`),
    ...defaultRoles.map((role) => `the default role ${toTitle(role)}`),
  ]
  return [
    ...grants.flatMap((grant) => factsOf(grant, '')),
    ...memberships.map((what): Fact => ({ topic: 'privileges', what, place: '' })),
    ...fromRoles,
    ...[...(tls ? [tls] : []), ...limits].map((what): Fact => ({ topic: 'settings', what, place: '' })),
  ]
}

function factsOf({ isRevoke, privileges, target, hasGrantOption }: Grant, origin: string): readonly Fact[] {
  // Each of MySQL's dynamic privileges, such as BACKUP_ADMIN, has a grant option of its own.
  const dynamic = privileges.filter((privilege) => /^[A-Z]+_/.test(privilege))
  const options = dynamic.length > 0 ? dynamic.map((each) => `GRANT OPTION for ${each}`) : ['GRANT OPTION']
  return [...privileges, ...(hasGrantOption ? options : [])].map((privilege) => ({
    topic: 'privileges',
    what: isRevoke ? `a partial revoke of ${privilege}` : privilege,
    place: `on ${target}${origin}`,
  }))
}

export function subtractFacts(facts: readonly Fact[], others: readonly Fact[]): readonly Fact[] {
  const keyOf = ({ what, place }: Fact) => `${what} ${place}`
  const known = new Set(others.map(keyOf))
  return facts.filter((fact) => !known.has(keyOf(fact)))
}

/** Whether the pods would get different privileges or options, depending on the account that they match. */
export async function haveDifferentFacts(catalog: Catalog, profiles: readonly Profile[]): Promise<boolean> {
  if (profiles.length < 2) return false
  const [first = [], ...others] = await Promise.all(profiles.map((profile) => listFacts(catalog, profile)))
  return others.some((facts) => subtractFacts(facts, first).length + subtractFacts(first, facts).length > 0)
}
