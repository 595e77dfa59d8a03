/** The username and password that a Login delivers. */
export interface UserCredentials {
  readonly username: string
  readonly password: string
}
