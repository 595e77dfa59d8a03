/** Gives the password of a command or `--hold` an expiry time if it would have none, because the plugin may be killed. */
import type { Credential, Issued } from '../../src/client/client.ts'
import type { Called, Calls } from './calls.ts'
import type { Issue } from './command-line.ts'
import { tryMinting } from './trial.ts'

export type Mint = (expirationSeconds?: number) => Promise<Called<Issued>>

interface Context {
  readonly command: Issue
  readonly calls: Calls
  readonly say: (line: string) => void
}

const DEFAULT_TTL_SECONDS = 24 * 60 * 60

/** Whether neither `--ttl` nor the account limits the password. Throws a KubectlError if minting would fail. */
export async function needsDefaultTtl(
  read: Called<Credential>,
  { command, calls }: Context,
): Promise<boolean> {
  // A team always has a limit.
  const isTeam = command.parallel || (read.ok && read.value.spec.team !== undefined)
  if (isTeam || command.expirationSeconds !== undefined) return false
  const limit = read.ok ? read.value.spec.maxExpirationSeconds : (await tryMinting(command, calls)).expiresAt
  return limit === undefined
}

/**
 * Mints with the default TTL, or without one if the mint service cannot expire the password. That rejection proves that
 * nothing was stored. It is recognized by its status, because kubectl passes on only the text of a 422.
 */
export async function mintWithDefaultTtl(mint: Mint, { say }: Context): Promise<Called<Issued>> {
  const expiring = await mint(DEFAULT_TTL_SECONDS)
  if (expiring.ok || expiring.status !== 422) return expiring
  const minted = await mint()
  if (minted.ok && !minted.value.status.expiresAt) say(NO_EXPIRY)
  return minted
}

const NO_EXPIRY =
  'warning: the mint service cannot expire this password, so it keeps working if the plugin is killed. To see why, add --ttl 1h'
