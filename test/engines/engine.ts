/** A temporary server that checks passwords. */
export interface Engine {
  readonly name: string
  readonly version: string
  /** Its port on 127.0.0.1, for tests that bring their own client. */
  readonly port?: number
  /** Sets the stored value as the engine's operator would. Resolves once it is in effect. */
  readonly apply: (username: string, stored: string) => Promise<void>
  /** Logs in over TCP with an ordinary client. Returns false if the password is refused, and throws on other errors. */
  readonly login: (username: string, password: string) => Promise<boolean>
  readonly stop: () => Promise<void>
}
