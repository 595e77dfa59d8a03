/** The settings of roles and databases, and which of them a session gets. */

import type { Query } from '../../../controllers/databases/postgresql/client.ts'
import { canBlockLogin } from '../../../controllers/operator/converge/settings.ts'
import type { Connection } from '../plan.ts'
import type { StoredUser } from './profile.ts'

export interface StoredSetting {
  /** The role that it applies to. Null for all roles. */
  readonly role: string | null
  /** The database that it applies to. Null for all databases. */
  readonly database: string | null
  readonly name: string
  readonly value: string
  /** Whether the admin user may set it on a role. */
  readonly isSettable: boolean
  /** Whether it is an application's own setting, such as `app.tenant`, which the server does not know. */
  readonly isOwn?: boolean
}

/**
 * Lists the settings of roles and databases, in an order in which a later row overrides an earlier one. Only a
 * superuser may set an application's own setting on a role.
 */
const SETTINGS = `
  SELECT rolname AS role, datname AS database, lower(stored.name) AS name, substr(entry, length(stored.name) + 2) AS value,
    current_setting('is_superuser')::boolean OR coalesce(context = 'user', false) AS "isSettable",
    context IS NULL AND strpos(stored.name, '.') > 0 AS "isOwn"
  FROM pg_db_role_setting
    LEFT JOIN pg_roles r ON r.oid = setrole
    LEFT JOIN pg_database d ON d.oid = setdatabase,
    unnest(setconfig) entry, split_part(entry, '=', 1) stored (name)
    LEFT JOIN pg_settings known ON lower(known.name) = lower(stored.name)
  ORDER BY setrole <> 0, setdatabase <> 0`

export const readStoredSettings = (query: Query) => query<StoredSetting>(SETTINGS)

const OPTION = /(?:-c\s*|--)([-\w]+)=(\S+)/g

function inEffect(settings: readonly StoredSetting[], { database, options = '' }: Connection) {
  const stored = settings.filter((each) => each.database === null || each.database === database)
  const requested = [...options.matchAll(OPTION)].map(
    ([, name = '', value = '']) => [name.toLowerCase().replaceAll('-', '_'), value] as const,
  )
  return new Map([...stored.map(({ name, value }) => [name, value] as const), ...requested])
}

export function toStoredUser(
  all: readonly StoredSetting[],
  username: string,
  connection: Connection,
): StoredUser {
  const own = all.filter(({ role }) => role === null || role === username)
  return { username, settings: inEffect(own, connection) }
}

/** A user that the operator will create. It acts as `role`, and gets a copy of that role's settings. */
export function toPlannedUser(
  all: readonly StoredSetting[],
  username: string,
  role: string,
  connection: Connection,
): StoredUser {
  const isCopied = (setting: StoredSetting) =>
    setting.role === role &&
    setting.isSettable &&
    !canBlockLogin({ name: setting.name, value: setting.value })
  const actsAsRole = { role: username, database: null, name: 'role', value: role, isSettable: true }
  const own = [...all.filter((setting) => setting.role === null || isCopied(setting)), actsAsRole]
  return { username, plannedMemberOf: role, settings: inEffect(own, connection) }
}
