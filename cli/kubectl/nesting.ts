/**
 * Tells the connection settings of an outer `kubectl mint` from the user's own. The user's variables win over those of
 * an account, so a nested command would otherwise verify its server with the CA of another.
 */
import { own, parseJson } from '../../src/core/json.ts'
import { type Environment, LIBPQ_VARIABLES } from './address-options.ts'

/**
 * The variable that records the plugin's own settings, as a JSON object. Its name does not start with `MINTONCE_`,
 * because the settings reader rejects an unknown variable with that prefix.
 */
const OWN_SETTINGS = 'KUBECTL_MINT_SETTINGS'

/** The values that make a client reject a server, from the weakest to the strictest. */
const REQUIREMENTS: readonly (string | undefined)[] = ['require', 'verify-ca', 'verify-full']

/** The variables that a command keeps if its account does not set them. Those of another `--prefix` stay in use. */
const settingsOf = (prefix: string): readonly string[] => [
  ...LIBPQ_VARIABLES.values(),
  `${prefix}SSLMODE`,
  `${prefix}SSLROOTCERT`,
]

/** The variables that still have the value that an outer command gave them. */
function findOuterSettings(env: Environment): readonly string[] {
  const recorded = parseJson(env[OWN_SETTINGS] ?? '{}')
  return Object.keys(env).filter((name) => env[name] !== undefined && own(recorded, name) === env[name])
}

/**
 * Removes the settings of an outer command. A value that the user has changed since then stays. So does a requirement
 * that is stricter than the account's own in `settings`, because the user may have set the same value again, which
 * cannot be detected. `stricter` names those variables.
 */
export function withoutOuterSettings(env: Environment, prefix: string, settings: Environment) {
  const outer = findOuterSettings(env).filter((name) => settingsOf(prefix).includes(name))
  const isStricter = (name: string) => REQUIREMENTS.indexOf(env[name]) > REQUIREMENTS.indexOf(settings[name])
  const stricter = outer.filter(
    (name) =>
      (['PGSSLMODE', 'PGCHANNELBINDING'].includes(name) && isStricter(name)) ||
      // An account's own mode replaces this variable even if the user has set it.
      (name === `${prefix}SSLMODE` && !settings[name] && isStricter(name)) ||
      // This value implies verify-full.
      (name === 'PGSSLROOTCERT' && env[name] === 'system' && !settings[name]),
  )
  // A mode that stays needs a CA.
  const cas = stricter.map((name) => name.replace(/MODE$/, 'ROOTCERT')).filter((name) => !settings[name])
  const removed = outer.filter((name) => !stricter.includes(name) && !cas.includes(name))
  const inherited = Object.fromEntries(Object.entries(env).filter(([name]) => !removed.includes(name)))
  return { inherited, stricter }
}

export const describeStricterSettings = (names: readonly string[]): string =>
  `warning: the outer "kubectl mint" has stricter TLS settings than this account, and they still apply. If the connection fails, put "env ${names.map((name) => `-u ${name}`).join(' ')}" before the inner one`

/** Records in `env` which of its settings come from this command or an outer one. It never records a password. */
export function withOwnSettings(env: Environment, inherited: Environment, prefix: string): Environment {
  const changed = settingsOf(prefix).filter((name) => env[name] !== inherited[name])
  const recorded = [...findOuterSettings(inherited), ...changed].map((name) => [name, env[name]])
  return {
    ...env,
    [OWN_SETTINGS]: recorded.length > 0 ? JSON.stringify(Object.fromEntries(recorded)) : undefined,
  }
}
