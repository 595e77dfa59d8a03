/**
 * Recognizes a user that the operator locked when its AccountSet was deleted. Nothing will apply a revocation any more, but
 * none is needed.
 */
import { judgeAmong, type Verdict } from '../../src/client/verdict.ts'
import type { Calls } from './calls.ts'
import { EXIT, type Exit } from './exit-codes.ts'

/** The default timeout of each read. Without an answer, the revocation only stays unconfirmed. */
const TIMEOUT_MS = 10_000

export const isLocked = ({ reason }: Verdict): boolean => reason === 'LockedByDeletion'

export const describeLock = ({ message }: Verdict): string => `access has ended, because ${message}`

/** Returns a successful result if the account is known to be locked. `id` selects a slot. */
export async function confirmLock(
  calls: Calls,
  { name, timeoutMs = TIMEOUT_MS }: { readonly name: string; readonly timeoutMs?: number | undefined },
  id: string | undefined,
): Promise<Exit | undefined> {
  const read = await calls.get(timeoutMs, { id })
  if (!read.ok) return undefined
  // Only a list has the team's own Credential, because its name means the caller's account.
  const listed = read.value.spec.person === undefined ? undefined : await calls.list(false, timeoutMs)
  const verdict = judgeAmong(listed?.ok ? listed.value : [], Date.now())(read.value)
  return isLocked(verdict) ? { code: EXIT.done, lines: [`${name}: ${describeLock(verdict)}.`] } : undefined
}
