/** An admin Secret can hold the superuser's password under several keys, and only the server knows which is current. */
import type { Driver } from '../servers/connection.ts'
import { ConnectionLimit, Outage, WrongPassword } from '../servers/errors.ts'

/** A server may reject a wrong password with another error, as MariaDB does if the user also has `unix_socket`. */
const isRejectedLogin = (error: unknown): boolean =>
  error instanceof Outage && error.reason === 'LoginRefused' && !(error instanceof ConnectionLimit)

/** Starts with the password that worked last, so that the server does not log a failed login for each connection. */
export function tryEachPassword(connect: Driver['connect']): Driver['connect'] {
  let accepted: string | undefined
  return async (endpoint, host) => {
    const all = [endpoint.password, ...(endpoint.otherPasswords ?? [])]
    const inOrder = all.includes(accepted) ? new Set([accepted, ...all]) : all
    const rejections: unknown[] = []
    for (const password of inOrder) {
      try {
        const connection = await connect({ ...endpoint, password }, host)
        accepted = password
        return connection
      } catch (error) {
        if (!isRejectedLogin(error)) throw error
        rejections.push(error)
      }
    }
    // Any other error, such as that of a locked user, is more informative than that of an outdated password.
    throw rejections.find((rejection) => !(rejection instanceof WrongPassword)) ?? rejections[0]
  }
}
