/**
 * A profile is the set of effective privileges of one session in one database. It is read from that session or from the
 * catalog.
 */
import type { Query } from '../../../controllers/databases/postgresql/client.ts'
import { splitList } from '../../../controllers/databases/postgresql/settings.ts'
import type { Difference } from '../server.ts'
import type { AdminPower } from './admin-powers.ts'
import type { TestSession } from './connection.ts'
import { GRANTS, TRAITS, USABLE_SCHEMAS, USERNAME_READERS } from './profile-sql.ts'

export interface Grant {
  /** The kind of object, such as `table`. */
  readonly kind: string
  readonly id: string
  readonly name: string
  readonly extension: string | null
  readonly isSystem: boolean
  readonly privileges: readonly string[]
}

interface Trait {
  readonly topic: Difference['topic']
  readonly text: string
  /** The kind of admin power. Null unless an admin user is meant to lose the trait. */
  readonly power: AdminPower['kind'] | null
  readonly subject: string
}

/** Stored code, such as a policy, whose result can depend on a user's name. */
interface UsernameReader {
  readonly name: string
  readonly reads: 'session_user' | 'current_user'
}

export interface Profile {
  readonly username: string
  /** The session's `current_user`, which owns what it creates. */
  readonly role: string
  /** The effective `search_path`. */
  readonly schemas: readonly string[]
  /**
   * The settings by lower-case name. Null stands for the default. Never show the value of one with a dot in its name,
   * because it may be a key.
   */
  readonly settings: ReadonlyMap<string, string | null>
  readonly grants: readonly Grant[]
  readonly traits: readonly Trait[]
  readonly usernameReaders: readonly UsernameReader[]
}

/** The settings that are not compared. They differ for another reason, or the profile has their effect instead. */
const IGNORED_SETTINGS = ['application_name', 'role', 'search_path', 'session_authorization']

const withoutIgnored = <T>(settings: Iterable<readonly [string, T]>) =>
  new Map([...settings].filter(([name]) => !IGNORED_SETTINGS.includes(name)))

/**
 * Reads the user, role, schemas and settings of the session. It runs with the application's search_path, so it
 * qualifies every name. $1 names the application's own settings, which pg_settings omits.
 */
const SESSION = `
  SELECT session_user AS username, current_user AS role, pg_catalog.current_schemas(false)::pg_catalog.text[] AS schemas,
    (SELECT pg_catalog.json_object_agg(pg_catalog.lower(name), pg_catalog.current_setting(name, true)) FROM (
      SELECT name FROM pg_catalog.pg_settings UNION ALL SELECT pg_catalog.unnest($1::pg_catalog.text[])
    ) names) AS settings`

interface SessionRow extends Pick<Profile, 'username' | 'role' | 'schemas'> {
  readonly settings: Readonly<Record<string, string | null>>
}

/** Reads the profile of a test session. `ownSettings` are the names of the applications' own settings. */
export async function readSessionProfile(
  { query, queryCatalog }: TestSession,
  ownSettings: readonly string[],
): Promise<Profile> {
  const [row] = await query<SessionRow>(SESSION, [ownSettings])
  const { username, role, schemas, settings } = row as SessionRow
  return {
    username,
    role,
    schemas,
    settings: withoutIgnored(Object.entries(settings)),
    grants: await queryCatalog<Grant>(GRANTS, [role]),
    traits: await queryCatalog<Trait>(TRAITS, [role, username, false]),
    usernameReaders: await queryCatalog<UsernameReader>(USERNAME_READERS),
  }
}

/** A user as the catalog describes it in one database. */
export interface StoredUser {
  readonly username: string
  /** The role whose member the user will be. Only set if the user does not exist yet. */
  readonly plannedMemberOf?: string
  /** The settings in effect, by lower-case name. */
  readonly settings: ReadonlyMap<string, string>
}

const DEFAULT_SEARCH_PATH = '"$user", public'

/** Selects the role $2 if $1 is a member of it. Otherwise the server ignores the setting `role`. */
const CURRENT_USER = `
  SELECT rolname AS name FROM pg_roles WHERE rolname = $2::name AND pg_has_role($1::name, oid, 'MEMBER')`

/**
 * Reads the users' profiles from the catalog, through the admin user's `query`. Privileges on objects depend only on
 * the role, so they are left empty if all users act as the same one.
 */
export async function readCatalogProfiles(
  query: Query,
  users: readonly StoredUser[],
): Promise<readonly Profile[]> {
  const profiles: Omit<Profile, 'grants' | 'usernameReaders'>[] = []
  for (const { username, plannedMemberOf, settings } of users) {
    const member = plannedMemberOf ?? username
    const [acting] = await query<{ name: string }>(CURRENT_USER, [member, settings.get('role') ?? member])
    const role = acting?.name ?? member
    const path = splitList(settings.get('search_path') ?? DEFAULT_SEARCH_PATH).map((name) =>
      name === '$user' ? role : name,
    )
    profiles.push({
      username,
      role,
      schemas: (await query<{ name: string }>(USABLE_SCHEMAS, [role, path])).map(({ name }) => name),
      settings: withoutIgnored(settings),
      traits: await query<Trait>(TRAITS, [role, member, plannedMemberOf !== undefined]),
    })
  }

  const roles = new Set(profiles.map(({ role }) => role))
  const grants = new Map<string, readonly Grant[]>()
  if (roles.size > 1) for (const role of roles) grants.set(role, await query<Grant>(GRANTS, [role]))
  const usernameReaders = await query<UsernameReader>(USERNAME_READERS)
  const settingNames = profiles.flatMap(({ settings }) => [...settings.keys()])
  return profiles.map((profile) => ({
    ...profile,
    settings: new Map(settingNames.map((name) => [name, profile.settings.get(name) ?? null])),
    grants: grants.get(profile.role) ?? [],
    usernameReaders,
  }))
}
