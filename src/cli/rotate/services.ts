/** The dependencies of `mintonce rotate`. It cannot mint or read the data of a Secret, and therefore never sees a password. */
import type { Client } from '../../client/client.ts'
import type { ServerCheck } from '../../kubectl/server/same-cluster.ts'
import type { LoginApi } from './login-api.ts'

export interface RotateServices {
  readonly logins: LoginApi
  readonly mintonce: Pick<Client, 'get' | 'revoke'>
  /** Set if the mint service may belong to another cluster than the Login. */
  readonly serverCheck?: ServerCheck | undefined
  /** A new value for `spec.rotation.request`. */
  readonly newRequest: () => string
  readonly now: () => number
  readonly sleep: (milliseconds: number) => Promise<void>
  readonly print: (text: string) => void
  readonly complain: (text: string) => void
}

export const EXIT = { done: 0, failed: 1, unconfirmed: 3 } as const
