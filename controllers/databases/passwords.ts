/**
 * Tries each password in the admin Secret, because only the server knows which is current. A rotation stores the new
 * password next to the old one, and a chart may store the superuser's password under several keys.
 */
import type { AdminPasswords, Endpoint, HostAndPort } from './endpoint.ts'
import { ConnectionLimit, Outage, WrongPassword } from './errors.ts'

/** The least time between two logins with a wrong password. Supabase bans an address after two or three of them. */
export const WRONG_PASSWORD_PAUSE_MS = 15_000

type Connect<T, More extends unknown[]> = (endpoint: Endpoint, host: HostAndPort, ...more: More) => Promise<T>

/**
 * Whether the error could be caused by a wrong password. This is broader than `WrongPassword`, because a server may
 * report a wrong password with another error, as MariaDB does if the user also has `unix_socket`.
 */
export const isRejectedLogin = (error: unknown): boolean =>
  error instanceof Outage && error.reason === 'LoginRefused' && !(error instanceof ConnectionLimit)

export const listPasswords = ({ password, otherPasswords = [] }: AdminPasswords) => [
  password,
  ...otherPasswords,
]

/**
 * Wraps `connect` so that it tries each admin password. It starts with the last one that worked, so that the server does
 * not log a failed login for each connection. If all are rejected, it rereads the Secret and tries any new password.
 */
export function tryEachPassword<T, More extends unknown[]>(connect: Connect<T, More>): Connect<T, More> {
  let accepted: string | undefined
  return async (endpoint, host, ...more) => {
    const rejections = new Map<string | undefined, unknown>()
    const readPasswords = () => endpoint.passwordSource?.current() ?? endpoint

    function listUntried() {
      const untried = listPasswords(readPasswords()).filter((password) => !rejections.has(password))
      const preferred = accepted ?? endpoint.password
      return untried.includes(preferred) ? [preferred, ...untried] : untried
    }

    for (let untried = listUntried(); untried.length > 0; untried = listUntried()) {
      const [password] = untried
      try {
        const connection = await connect({ ...endpoint, ...readPasswords(), password }, host, ...more)
        accepted = password
        return connection
      } catch (error) {
        if (!isRejectedLogin(error)) throw error
        rejections.set(password, error)
      }
      if (listUntried().length === 0) await endpoint.passwordSource?.refresh()
    }
    // Any other error, such as that of a locked user, is more informative than that of an outdated password.
    const errors = [...rejections.values()]
    throw errors.find((error) => !(error instanceof WrongPassword)) ?? errors[0]
  }
}
