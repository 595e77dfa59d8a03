/** The credentials that the application reads. */
export interface Login {
  /** The Credential, `<release>.<account>`. */
  readonly credential: string
  readonly username: string
  readonly password: string
}

/** The contents of the application Secret. */
export interface Given {
  readonly login: Login
  /** The previous Credential, for as long as a client may still use its password. */
  readonly former?: string
}

/** The outcome of a request. `Unknown` means that there was no response, or that it does not rule out a change. */
export type Outcome<T> =
  | { readonly kind: 'Stored'; readonly value: T }
  | { readonly kind: 'Refused'; readonly message: string }
  | { readonly kind: 'Unknown'; readonly message: string }

export interface Steps {
  readonly mint: (credential: string) => Promise<Outcome<Login>>
  readonly revoke: (credential: string) => Promise<Outcome<undefined>>
  /** Whether the engine accepts these credentials yet. */
  readonly letsIn: (login: Login) => Promise<boolean>
  /** Writes the Secret. Pods that start afterwards read the new credentials. */
  readonly give: (given: Given) => Promise<void>
  /** Resolves when no client uses the old credentials. How to determine that depends on the application. */
  readonly drained: () => Promise<void>
  readonly pause: () => Promise<void>
  readonly say: (line: string) => void
}

/** The number of login attempts, with a pause after each, within which the engine must apply the password. */
const LOGINS = 120
const CALLS = 3

/**
 * Switches the application to the idle account and revokes the password of the other one. `now` is undefined before the
 * first rotation. The credentials in use remain valid throughout: if a run is interrupted, the application keeps
 * working and the next run completes the remaining steps. Throws on failure.
 */
export async function rotate(
  accounts: readonly [string, string],
  now: Given | undefined,
  steps: Steps,
): Promise<void> {
  // The last run was interrupted. Minting for the previous account now would lock out any client that still uses it.
  if (now?.former !== undefined) await retire(now.login, now.former, steps)

  const former = now?.login.credential
  const next = accounts[former === accounts[0] ? 1 : 0]
  const login = await stored(() => steps.mint(next), steps)
  steps.say(`minted ${next}`)
  await applied(login, steps)
  steps.say(`verified the password of ${login.username}`)
  await steps.give({ login, ...(former === undefined ? {} : { former }) })
  steps.say(`switched the application to ${next}`)
  if (former !== undefined) await retire(login, former, steps)
}

/** Revokes the password of `former` once all clients have switched to `login`. */
async function retire(login: Login, former: string, steps: Steps): Promise<void> {
  await steps.drained()
  await stored(() => steps.revoke(former), steps)
  await steps.give({ login })
  steps.say(`revoked ${former}`)
}

/**
 * Retries a request whose outcome is unknown. This is safe only because the account is idle, so an unnoticed password
 * change does not affect any client.
 */
async function stored<T>(call: () => Promise<Outcome<T>>, { pause }: Steps): Promise<T> {
  let message = ''
  for (let tries = 0; tries < CALLS; tries += 1) {
    const outcome = await call()
    if (outcome.kind === 'Stored') return outcome.value
    message = outcome.message
    if (outcome.kind === 'Refused') break
    await pause()
  }
  throw new Error(message)
}

/**
 * The mint request waits for the engine, so the first attempt usually works. Retries cover operators that report no
 * status.
 */
async function applied(login: Login, { letsIn, pause }: Steps): Promise<void> {
  for (let tries = 0; tries < LOGINS; tries += 1) {
    if (await letsIn(login)) return
    await pause()
  }
  throw new Error(`the engine still rejects ${login.username}: nothing was switched`)
}
