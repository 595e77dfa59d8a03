/** The credentials of a user, and how they are checked against the server. */

/** A username and its password. Never log or show this. */
export interface UserCredentials {
  readonly username: string
  readonly password: string
}

/**
 * Whether this is the user's password. Undefined if that cannot be known. `mayLogIn` allows a login attempt where the
 * admin user cannot read the verifier.
 */
export type CheckPassword = (credentials: UserCredentials, mayLogIn: boolean) => Promise<boolean | undefined>
