/** An admin Secret can hold the superuser's password under several keys, and only the server knows which is current. */
import type { Driver } from '../servers/connection.ts'
import { LoginLimit, Outage, WrongPassword } from '../servers/errors.ts'

/** A server may refuse a wrong password with another error, as MariaDB does if the user also has `unix_socket`. */
const isRefusedLogin = (error: unknown): boolean =>
  error instanceof Outage && error.reason === 'LoginRefused' && !(error instanceof LoginLimit)

/** Starts with the password that worked last, so that the server does not log a refusal for each connection. */
export function tryEachPassword(connect: Driver['connect']): Driver['connect'] {
  let accepted: string | undefined
  return async (endpoint, host) => {
    const all = [endpoint.password, ...(endpoint.otherPasswords ?? [])]
    const inOrder = all.includes(accepted) ? new Set([accepted, ...all]) : all
    const refusals: unknown[] = []
    for (const password of inOrder) {
      try {
        const connection = await connect({ ...endpoint, password }, host)
        accepted = password
        return connection
      } catch (error) {
        if (!isRefusedLogin(error)) throw error
        refusals.push(error)
      }
    }
    // Any other refusal, such as for a locked login, says more than that of an old password.
    throw refusals.find((refusal) => !(refusal instanceof WrongPassword)) ?? refusals[0]
  }
}
