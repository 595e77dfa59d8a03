/** The warning for a person who revokes a Login's password. The mint service sends it, and its clients recognize it. */
import { UNTIL_ROTATION } from './recognized-phrases.ts'

/**
 * Returns the warning for `login`, which must be a valid `NAMESPACE/NAME`. The mint service does not read Logins, so it
 * cannot tell which account is active.
 */
export function describeLoginLockout(login: string): string {
  const [namespace, name] = login.split('/')
  return `Login "${login}" manages this password. If this is its active account, revoking it locks the application out ${UNTIL_ROTATION} ${name} -n ${namespace}`
}

/**
 * Whether a warning is the one from `describeLoginLockout`. Unlike most warnings about a revocation, it does not mean
 * that the password may still work.
 */
export const isLoginNotice = (warning: string): boolean => warning.includes(UNTIL_ROTATION)
