/** Decides whether a command may use the password of another. Everything but the password itself comes from the server. */
import type { Credential, Issued } from '../../../src/client/client.ts'
import type { Called, Calls } from '../calls.ts'
import type { Issue } from '../command-line.ts'
import type { Connection } from '../connection.ts'
import { flagValues } from '../flags.ts'
import { type LoanRequest, requestLoan } from './loan.ts'

/** The password of a command. */
export interface Obtained extends Issued {
  /** The age of a borrowed password, and whether it was minted with `--keep`. Undefined if this command has minted it. */
  readonly borrowed?: { readonly ageMs: number; readonly keep: boolean }
}

interface Context {
  readonly command: Issue
  readonly connection: Pick<Connection, 'server'>
  readonly calls: Calls
}

export function requestFor(passwordId: string, { command, connection }: Context): LoanRequest {
  const as = flagValues(command.target.flags, 'as').at(-1)
  return { passwordId, as, impersonator: as && connection.server?.identify() }
}

/** Whether the command has `--keep`, `--ttl` or a precondition, which a borrowed password cannot satisfy. */
export const needsNewPassword = ({ run, expirationSeconds, preconditions }: Issue): boolean =>
  run?.keep === true || expirationSeconds !== undefined || Object.keys(preconditions).length > 0

/**
 * Borrows the current password from a running command. Returns undefined if this command should mint instead. A failed
 * request to the server is returned as a failure, because minting would lock the lenders out.
 */
export async function borrow(
  lenders: readonly string[],
  context: Context,
): Promise<Called<Obtained> | undefined> {
  const { command, calls } = context
  const { force, reason, timeoutMs } = command
  const [trial, read] = await Promise.all([
    calls.issue('mint', { dryRun: true, force, reason }, timeoutMs),
    calls.get(timeoutMs),
  ])
  if (!trial.ok) return trial
  if (!read.ok) return read

  const { metadata, status } = trial.value
  const { id, at: issuedAt, expiresAt } = read.value.status.password
  if (!id || !issuedAt || !expiresAt || !wasMintedFor(read.value, status.person, reason)) return undefined
  // The dry run provides the time on the server's clock.
  const now = Date.parse(status.issuedAt)
  const ageMs = now - Date.parse(issuedAt)
  const remainingMs = Date.parse(expiresAt) - now
  // The lender may have asked for a short TTL, and expiry terminates the sessions of every borrower.
  const mintedTtlMs = status.expiresAt ? Date.parse(status.expiresAt) - now : Number.POSITIVE_INFINITY
  if (remainingMs < mintedTtlMs / 2) return undefined

  const loan = await requestLoan(lenders, requestFor(id, context))
  if (!loan) return undefined
  const { password, keep } = loan
  return {
    ok: true,
    value: { metadata, status: { ...status, password, id, issuedAt, expiresAt }, borrowed: { ageMs, keep } },
  }
}

/** Whether the history attributes the current password to this person and this reason. */
function wasMintedFor({ spec, status }: Credential, person: string | undefined, reason: string | undefined) {
  const { origin, by, changedOutside } = status.password
  // A dry run passes without a required reason.
  if (spec.requireReason && reason === undefined) return false
  return (
    origin === 'Minted' && !changedOutside && by === person && status.history[0]?.reason === reason?.trim()
  )
}
