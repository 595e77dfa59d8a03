/** The username and password that a Login delivers. */
export interface Pair {
  readonly username: string
  readonly password: string
}
