import type { Engine } from './engine.ts'

/** The operations on one account. */
export interface Minting {
  readonly username: string
  /** Returns the new password. */
  readonly mint: () => Promise<string>
  readonly revoke: () => Promise<void>
  /** What the account Secret holds now. */
  readonly storedValue: () => Promise<string>
}

/** Which logins the engine accepted. */
interface Logins {
  readonly minted: boolean
  readonly another: boolean
  readonly mintedUntilTheNextIsApplied: boolean
  readonly mintedAfterTheNext: boolean
  readonly next: boolean
  readonly nextUntilTheRevocationIsApplied: boolean
  readonly mintedAfterRevoke: boolean
  readonly nextAfterRevoke: boolean
}

export const EXPECTED_LOGINS: Logins = {
  minted: true,
  another: false,
  mintedUntilTheNextIsApplied: true,
  mintedAfterTheNext: false,
  next: true,
  nextUntilTheRevocationIsApplied: true,
  mintedAfterRevoke: false,
  nextAfterRevoke: false,
}

/** Mints twice and revokes, applying the stored value after each step. Returns which logins succeeded. */
export async function chain(engine: Engine, minting: Minting): Promise<Logins> {
  const { username, mint, revoke, storedValue } = minting
  const applyStored = async () => engine.apply(username, await storedValue())
  const login = (password: string) => engine.login(username, password)

  const first = await mint()
  await applyStored()
  const minted = await login(first)
  const another = await login(withAnotherEnd(first))

  const second = await mint()
  const mintedUntilTheNextIsApplied = await login(first)
  await applyStored()
  const mintedAfterTheNext = await login(first)
  const next = await login(second)

  await revoke()
  const nextUntilTheRevocationIsApplied = await login(second)
  await applyStored()
  const mintedAfterRevoke = await login(first)
  const nextAfterRevoke = await login(second)
  return {
    minted,
    another,
    mintedUntilTheNextIsApplied,
    mintedAfterTheNext,
    next,
    nextUntilTheRevocationIsApplied,
    mintedAfterRevoke,
    nextAfterRevoke,
  }
}

/** Changes only the last character. */
const withAnotherEnd = (password: string): string =>
  password.slice(0, -1) + (password.endsWith('a') ? 'b' : 'a')
