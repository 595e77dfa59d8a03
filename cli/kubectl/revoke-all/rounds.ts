/** Revokes the passwords that a list shows, and retries the failures that may be transient. */

import { findBlocker, lacksAccountSet } from '../../../src/client/applied.ts'
import type { Condition, Credential, Issued } from '../../../src/client/client.ts'
import { judgeAmong, type Verdict } from '../../../src/client/verdict.ts'
import { forEachLimited } from '../../../src/core/concurrency.ts'
import { sleep } from '../../../src/core/time-limit.ts'
import { EXIT, type Exit, WORTH_RETRYING } from '../exit-codes.ts'
import { isLocked } from '../locked.ts'
import { needsRepeat, passwordStateOf } from './choose.ts'
import { type Context, RETRY_PAUSE_MS } from './context.ts'
import { explainDelivered, fullName, type Search } from './messages.ts'

/** How many revocations are sent at a time. The operator applies those that it finds together in one sweep. */
const AT_ONCE = 16
/** The same in later rounds. It is lower, because an overloaded server may have caused the failures. */
const RETRIED_AT_ONCE = 4
export const ROUNDS = 4

/**
 * The state of each Credential in this run, by its full name. A Credential is in at most one of `revoked`, `repeated`
 * and `failed`.
 */
export interface Progress {
  readonly revoked: Map<string, Credential>
  readonly repeated: Set<string>
  readonly failed: Map<string, Exit>
  /** Accounts that were revoked before this run, and still have to be revoked again. */
  readonly toRepeat: Set<string>
  /** What keeps an AccountSet from applying a revocation of this run. */
  readonly blockers: Map<string, Condition>
  /** The accounts that need no AccountSet to apply their revocation, because its deletion has locked them. */
  readonly locked: Map<string, Verdict>
  /** The responses for the accounts that their AccountSet no longer lists. */
  readonly removed: Map<string, Issued['status']>
}

export function createProgress(listed: readonly Credential[], { subject, waitMs, dryRun }: Search): Progress {
  const repeats =
    (waitMs || 'accountSet' in subject) && !dryRun ? listed.filter((each) => needsRepeat(each, subject)) : []
  return {
    revoked: new Map(),
    repeated: new Set(),
    failed: new Map(),
    toRepeat: new Set(repeats.map(fullName)),
    blockers: new Map(),
    locked: new Map(),
    removed: new Map(),
  }
}

/**
 * Revokes the selected passwords, retries transient failures, updates `progress` and returns the last list. Each round
 * decides from a new list. A new password of the same person is therefore still revoked, but someone else's is not.
 */
export async function revokeInRounds(
  first: readonly Credential[],
  progress: Progress,
  context: Context,
): Promise<readonly Credential[]> {
  let latest = first
  await revokeListed(first, AT_ONCE, progress, context)
  for (let round = 1; round < ROUNDS; round += 1) {
    const transient = [...progress.failed.values()].filter(mayBeTransient)
    if (transient.length === 0) break
    if (transient.some(({ code }) => code === EXIT.unavailable)) await sleep(RETRY_PAUSE_MS * round)
    const listed = await context.list()
    if (!listed.ok) continue
    latest = listed.value
    await settleFailures(latest, progress, context)
    await revokeListed(latest, RETRIED_AT_ONCE, progress, context)
  }
  return latest
}

/** Whether a failure is worth another round. A 404 counts, because the next list shows whether the account is gone. */
const mayBeTransient = ({ code }: Exit): boolean => WORTH_RETRYING.includes(code) || code === EXIT.notFound

async function revokeListed(
  listed: readonly Credential[],
  atOnce: number,
  { revoked, repeated, failed, toRepeat, blockers, locked, removed }: Progress,
  { search, revoke, report }: Context,
): Promise<void> {
  const judge = judgeAmong(listed, Date.now())
  await forEachLimited(listed, atOnce, async (credential) => {
    const name = fullName(credential)
    const passwordState = passwordStateOf(credential, search.subject)
    if (passwordState === 'delivered')
      failed.set(name, { code: EXIT.failed, lines: [explainDelivered(credential)] })
    const isSettled = failed.has(name) || (search.dryRun && revoked.has(name))
    const isRepeat = toRepeat.has(name) && needsRepeat(credential, search.subject)
    if (isSettled || !(passwordState === 'live' || isRepeat)) return
    revoked.delete(name)
    repeated.delete(name)
    blockers.delete(name)
    locked.delete(name)
    const answer = await revoke(credential)
    if (!answer.ok) return void failed.set(name, answer)
    toRepeat.delete(name)
    const blocker = findBlocker(answer.value)
    const verdict = judge(credential)
    if (lacksAccountSet(blocker) && isLocked(verdict)) locked.set(name, verdict)
    else if (blocker) blockers.set(name, blocker)
    if (answer.value.status.isRemoved) removed.set(name, answer.value.status)
    if (isRepeat) return void repeated.add(name)
    revoked.set(name, credential)
    await report(credential)
  })
}

/** Forgets the failures that are worth another attempt, and reports those that need none. */
async function settleFailures(
  listed: readonly Credential[],
  { revoked, failed, toRepeat }: Progress,
  { search, report, say }: Context,
): Promise<void> {
  const byName = new Map(listed.map((each) => [fullName(each), each]))
  for (const [name, failure] of failed) {
    if (!mayBeTransient(failure)) continue
    const now = byName.get(name)
    if (!now) {
      failed.set(name, { code: EXIT.failed, lines: [GONE] })
      continue
    }
    failed.delete(name)
    // The account was revoked all along, so its state does not show whether the failed request was stored.
    if (toRepeat.has(name) && needsRepeat(now, search.subject)) continue
    const passwordState = passwordStateOf(now, search.subject)
    if (passwordState === 'revoked') {
      revoked.set(name, now)
      await report(now)
    } else if (passwordState !== 'live') {
      say(`${name} is left alone: ${now.status.password.by ?? 'somebody'} has replaced the password since.`)
    }
  }
}

const GONE =
  'its Credential was deleted before the password could be revoked. Check that the database has locked the user'
