/**
 * Tells the connection settings of an outer `kubectl mint` from the user's own. The user's variables win over those of
 * an account, so a nested command would otherwise verify its server with the CA of another.
 */
import { own, parseJson } from '../core/json.ts'
import { type Environment, LIBPQ_VARIABLES } from './address-options.ts'

/**
 * The variable that records the plugin's own settings, as a JSON object. Its name does not start with `MINTONCE_`,
 * because the settings reader rejects an unknown variable with that prefix.
 */
const RECORD = 'KUBECTL_MINT_SETTINGS'

/**
 * The warning for a nested command that loses the outer command's `verify-full`. The user may have set the same value
 * again inside the outer command, which the plugin cannot detect.
 */
export const OUTER_MODE_WARNING =
  'warning: this account does not use PGSSLMODE=verify-full, which the outer "kubectl mint" has set. To require it for both accounts, set it before the outer command'

/** The variables that a command keeps if its account does not set them. Those of another `--prefix` stay in use. */
const settingsOf = (prefix: string): readonly string[] => [
  ...LIBPQ_VARIABLES.values(),
  `${prefix}SSLMODE`,
  `${prefix}SSLROOTCERT`,
]

/** The variables that still have the value that an outer command gave them. */
function findOuterSettings(env: Environment): readonly string[] {
  const record = parseJson(env[RECORD] ?? '{}')
  return Object.keys(env).filter((name) => env[name] !== undefined && own(record, name) === env[name])
}

/** Removes the settings of an outer command. A value that the user has changed since then stays. */
export function withoutOuterSettings(env: Environment, prefix: string): Environment {
  if (!env[RECORD]) return env
  const removed = findOuterSettings(env).filter((name) => settingsOf(prefix).includes(name))
  return Object.fromEntries(Object.entries(env).filter(([name]) => !removed.includes(name)))
}

/** Records in `env` which of its settings come from this command or an outer one. It never records a password. */
export function withRecordOfSettings(env: Environment, inherited: Environment, prefix: string): Environment {
  const changed = settingsOf(prefix).filter((name) => env[name] !== inherited[name])
  const outer = inherited[RECORD] ? findOuterSettings(inherited) : []
  const record = [...outer, ...changed].map((name) => [name, env[name]])
  return { ...env, [RECORD]: record.length > 0 ? JSON.stringify(Object.fromEntries(record)) : undefined }
}
