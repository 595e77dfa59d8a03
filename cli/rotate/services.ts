/** The dependencies of `mintonce rotate`. It cannot mint or read the data of a Secret, and therefore never sees a password. */
import type { Client } from '../../src/client/client.ts'
import type { ServerCheck } from '../kubectl/server/same-cluster.ts'
import type { LoginApi } from './login-api.ts'

export interface RotateServices {
  readonly logins: LoginApi
  readonly mintonce: Pick<Client, 'get' | 'revoke'>
  /** Checks that the mint service belongs to the Login's cluster. Only set with `--server`. */
  readonly serverCheck?: ServerCheck | undefined
  /** Prints how to call a mint service that has no APIService. Returns false if that is not the problem. */
  readonly explainMissingApi?: () => Promise<boolean>
  /** A new value for `spec.rotation.request`. */
  readonly newRequest: () => string
  readonly now: () => number
  readonly sleep: (milliseconds: number) => Promise<void>
  readonly print: (text: string) => void
  readonly printError: (text: string) => void
}

export const EXIT = { done: 0, failed: 1, unconfirmed: 3 } as const
