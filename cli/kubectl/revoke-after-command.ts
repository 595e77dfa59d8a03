/**
 * Revokes the password at the end of `kubectl mint NAME -- COMMAND`. It revokes only the password that this command
 * minted or borrowed, and reports if that may still work.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { findBlocker, lacksAccountSet } from '../../src/client/applied.ts'
import type { Credential, Issued } from '../../src/client/client.ts'
import { visible } from '../../src/core/text.ts'
import { describeUnchecked } from '../../src/core/unchecked-replicas.ts'
import { describeBlocker } from './blocker.ts'
import type { Called, Calls } from './calls.ts'
import type { Issue } from './command-line.ts'
import { type Attempt, EXIT, WORTH_RETRYING } from './exit-codes.ts'
import { confirmLock } from './locked.ts'
import { revokeCommand } from './revoke-command.ts'
import type { Obtained } from './sharing/borrow.ts'
import type { Leaving } from './sharing/terminals.ts'
import { describeNameChange, hasLeft, idOfSlot, isApplied, isUnapplied, type Waited } from './wait.ts'

interface Context {
  readonly command: Issue & Attempt
  readonly calls: Calls
  readonly say: (line: string) => void
}

/** The passwords that this command may revoke: its own, and those that other commands have left to it. */
interface OwnedPasswords extends Pick<Leaving, 'isDeferred'> {
  readonly minted: Obtained
}

/**
 * The result of trying to revoke: the change that ends the password once the engine applies it, or else whether the
 * password was left alone for a good reason.
 */
type Revocation = Issued | 'unnecessary' | 'failed'

interface Waiting {
  readonly waitMs: number | undefined
  readonly signal: AbortSignal
}

const ATTEMPTS = 5
const RETRY_PAUSE_MS = 500
const REVOKE_TIMEOUT_MS = 20_000

/**
 * Revokes the command's password, and retries transient failures. Retrying is safe, because each attempt has a
 * precondition and revokes only one of our passwords.
 */
export async function revokeAfterCommand(
  owned: OwnedPasswords,
  context: Context,
  attempt = 1,
): Promise<Revocation> {
  const result = await (owned.minted.status.slot
    ? releaseSlot(owned.minted, context)
    : revokeOnce(owned, context))
  if (result.ok) return result.value
  if (attempt < ATTEMPTS && WORTH_RETRYING.includes(result.code)) {
    if (result.code !== EXIT.conflict) await pause(RETRY_PAUSE_MS * attempt)
    return revokeAfterCommand(owned, context, attempt + 1)
  }
  const lines = [...result.lines.slice(0, 1), ...explainFailure(owned.minted, context.command)]
  for (const line of lines) context.say(visible(line))
  return 'failed'
}

/**
 * Waits for the engine, and reports if the password or its sessions may have survived. The result is `unconfirmed`
 * rather than `failed` if nothing suggests that the password still works, as with an engine that never reports.
 */
export async function confirmRevocation(
  revocation: Revocation,
  { waitMs, signal }: Waiting,
  context: Context,
): Promise<'confirmed' | 'unconfirmed' | 'failed'> {
  const { command, calls, say } = context
  if (typeof revocation === 'string') return revocation === 'failed' ? 'failed' : 'unconfirmed'
  const isLocked = () => confirmLock(calls, command, idOfSlot(revocation.status))
  const blocker = findBlocker(revocation)
  if (lacksAccountSet(blocker) && (await isLocked())) return 'confirmed'
  if (blocker) say(visible(describeBlocker(command.name, blocker)))
  if (lacksAccountSet(blocker)) return 'failed'
  if (!waitMs) return 'unconfirmed'
  const waited = await awaitNewestChange(revocation, performance.now() + waitMs, signal, context)
  const doubt = describeDoubt(waited, signal.aborted)
  if (!doubt) return 'confirmed'
  // After an expiry or an earlier revocation, no response has reported that the AccountSet is missing.
  if (waited.code === EXIT.notApplied && !signal.aborted && (await isLocked())) return 'confirmed'
  // A blocker shows that the password still works, even to a caller who may not read the Credential.
  const isUnknowable = waited.isUnobservable && !blocker
  const hasFailed = waited.code === EXIT.done ? waited.uncheckedReplicas !== undefined : !isUnknowable
  say(`${hasFailed ? 'error' : 'warning'}: ${visible(doubt)}`)
  return hasFailed ? 'failed' : 'unconfirmed'
}

/** Waits for a change, or for one that has replaced it. The next job's password ends ours as well as a revocation does. */
async function awaitNewestChange(
  change: Issued,
  until: number,
  signal: AbortSignal,
  context: Context,
): Promise<Waited> {
  const { command, calls } = context
  const waited = await calls.wait(change, until - performance.now(), signal, { skipsReplicas: true })
  const isOver = () => signal.aborted || performance.now() >= until
  if (waited.code !== EXIT.notApplied || change.status.slot || isOver()) return waited
  const read = await calls.get(command.timeoutMs ?? REVOKE_TIMEOUT_MS)
  if (!read.ok || describeNameChange(change.status, read.value) || isOver()) return waited
  const { id, at } = read.value.status.password
  const isReplaced = at !== undefined && id !== change.status.id
  return isReplaced ? awaitNewestChange(toChange(read.value, change), until, signal, context) : waited
}

/** Describes the current value of an account as the response that stored it, so that it can be awaited. */
function toChange({ status: { password } }: Credential, { metadata, status }: Issued): Issued {
  const { id, at = '' } = password
  const { username, person, accountSet } = status
  const known = { ...(id && { id }), ...(person && { person }), ...(accountSet && { accountSet }) }
  return { metadata, status: { username, issuedAt: at, ...known } }
}

function describeDoubt({ but, uncheckedReplicas, survivors }: Waited, isInterrupted: boolean) {
  const why = isInterrupted ? 'the wait for the engine was interrupted' : but
  if (but) return `the password may still work. The change is stored, but ${why}`
  if (uncheckedReplicas)
    return `the password is revoked on the primary. ${describeUnchecked(uncheckedReplicas)}`
  return survivors?.message
}

/** Revokes a parallel password by its id. */
async function releaseSlot(minted: Issued, { command, calls, say }: Context): Promise<Called<Revocation>> {
  const { password: _password, ...status } = minted.status
  const preconditions = { id: status.id ?? '' }
  const revoked = await calls.issue('revoke', { preconditions }, command.timeoutMs ?? REVOKE_TIMEOUT_MS)
  if (revoked.ok) return revoked
  if (revoked.code === EXIT.notFound && status.accountSet) {
    say(visible(`Nothing was revoked: ${hasLeft(status.accountSet)}.`))
    return { ok: true, value: 'failed' }
  }
  // The password has expired, or somebody has revoked it. Its id still finds the slot, so that can be awaited too.
  return revoked.failureCode === 'PasswordReplaced' ? { ok: true, value: { ...minted, status } } : revoked
}

async function revokeOnce(
  owned: OwnedPasswords,
  { command, calls, say }: Context,
): Promise<Called<Revocation>> {
  const { minted } = owned
  const conclude = (value: Revocation, ...lines: readonly string[]) => {
    for (const line of lines) say(visible(line))
    return { ok: true, value } as const
  }
  const limitMs = command.timeoutMs ?? REVOKE_TIMEOUT_MS
  const read = await calls.get(limitMs)
  const { accountSet } = minted.status
  if (!read.ok && read.code === EXIT.notFound && accountSet)
    return conclude('failed', `Nothing was revoked: ${hasLeft(accountSet)}.`)
  if (!read.ok) return read

  const before = read.value
  const nameChange = describeNameChange(minted.status, before)
  if (nameChange) return conclude('failed', `error: ${nameChange}`, ...explainLostName(minted, command))
  const { origin, id, at, by = 'somebody' } = before.status.password
  if (origin === 'Revoked') return conclude(toChange(before, minted))
  if (minted.borrowed?.keep && id === minted.status.id) return conclude('unnecessary')
  if (!isOurs(owned, before)) {
    if (origin === 'NotIssued') return conclude('failed', ...explainLostRecord(command))
    const replaced = `Nothing was revoked: ${by} has replaced the password since.`
    if (isApplied(before)) return conclude('unnecessary', replaced)
    if (!isUnapplied(before) || !command.waitMs) return conclude('unnecessary', replaced, NOT_CONFIRMED)
    // A value that was written outside mintonce has no time, by which a wait would recognize it.
    return at ? conclude(toChange(before, minted), replaced) : conclude('failed', replaced, NOT_CONFIRMED)
  }

  const { resourceVersion, uid } = before.metadata
  return calls.issue('revoke', { preconditions: { resourceVersion, uid } }, limitMs)
}

function isOurs({ minted, isDeferred }: OwnedPasswords, { status }: Credential): boolean {
  const { origin, id } = status.password
  // If somebody has only removed the value from the Secret, a database still has it.
  const isRemoved = origin === 'NotIssued' && status.history[0]?.at === minted.status.issuedAt
  return isRemoved || (id !== undefined && (id === minted.status.id || isDeferred(id)))
}

function describeFailure(name: string, expiresAt: string | undefined): string {
  const until = expiresAt ? ` until ${expiresAt}` : ''
  return `error: REVOCATION FAILED: the password of ${name} may still work${until}.`
}

function explainFailure({ status }: Issued, command: Context['command']): string[] {
  const { expiresAt, slot, id } = status
  // Without the id, the team's name would mean the ordinary account.
  const args = [command.name, ...(slot ? [`--id=${id}`] : [])]
  return [`${describeFailure(command.name, expiresAt)} Run:`, `  ${revokeCommand(args, command)}`]
}

/**
 * Tells a team member whose Kubernetes username has changed to ask an administrator to revoke the password. A member's
 * permissions cover only the team's name, which no longer leads to this password.
 */
const explainLostName = ({ status }: Issued, command: Context['command']): string[] => [
  `${describeFailure(command.name, status.expiresAt)} To revoke it now, ask an administrator to run:`,
  `  ${revokeCommand([`--person=${status.person}`], command)}`,
]

/** The expiry time was removed with the record, and revoking the team name would not find an account. */
const explainLostRecord = ({ name }: Context['command']): string[] => [
  "error: the account's Secret has lost the password and its record, but the database may have kept it",
  `${describeFailure(name, undefined)} Mint ${name} again to replace it, and then revoke that.`,
]

const NOT_CONFIRMED = "warning: the engine has not confirmed that, so this command's password may still work"
