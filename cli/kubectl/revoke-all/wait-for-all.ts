/**
 * Waits for many revocations. A single list request covers all of them, whereas waiting for each could take a
 * thousand watches.
 */
import type { Credential } from '../../../src/client/client.ts'
import { judgeAmong, type Verdict } from '../../../src/client/verdict.ts'
import { createAlarm, timeLimit } from '../../../src/core/time-limit.ts'
import type { Called } from '../calls.ts'
import { EXIT } from '../exit-codes.ts'
import { describeLock, isLocked } from '../locked.ts'
import {
  cannotTell,
  finishedRemoval,
  hasLeft,
  judgeApplied,
  notYet,
  replacedBy,
  type Waited,
} from '../wait.ts'
import { fullName } from './messages.ts'
import type { Progress } from './rounds.ts'

const FIRST_PAUSE_MS = 20
const LONGEST_PAUSE_MS = 2000

/**
 * Polls until each revocation has a result or the time is over, and returns the results by full name. It reads once
 * more when the time is over.
 */
export async function waitForAll(
  revoked: readonly Credential[],
  { removed }: Pick<Progress, 'removed'>,
  list: () => Promise<Called<readonly Credential[]>>,
  waitMs: number,
): Promise<ReadonlyMap<string, Waited>> {
  const results = new Map(revoked.map((each) => [fullName(each), notYet('the credential could not be read')]))
  const pending = new Set(revoked)
  const { signal, clear } = timeLimit(waitMs)
  const alarm = createAlarm()
  signal.addEventListener('abort', alarm.ring)

  function hear(listed: readonly Credential[]): void {
    const byName = new Map(listed.map((each) => [fullName(each), each]))
    const judge = judgeAmong(listed, Date.now())
    for (const before of pending) {
      const name = fullName(before)
      const removal = byName.has(name) ? undefined : removed.get(name)
      const outcome = removal ? finishedRemoval(removal) : findResult(before, byName.get(name), judge)
      results.set(name, typeof outcome === 'string' ? notYet(outcome) : outcome)
      if (typeof outcome !== 'string') pending.delete(before)
    }
  }

  try {
    for (let pause = FIRST_PAUSE_MS; pending.size > 0; pause = Math.min(pause * 1.3, LONGEST_PAUSE_MS)) {
      const isLastRead = signal.aborted
      const startedAt = performance.now()
      const listed = await list()
      if (listed.ok) hear(listed.value)
      if (isLastRead || (!listed.ok && listed.code === EXIT.forbidden)) break
      // Listing a large team is expensive, so the pause is at least as long as the list took.
      const listMs = Math.min(performance.now() - startedAt, LONGEST_PAUSE_MS)
      if (pending.size > 0) await alarm.sleep(Math.max(pause, listMs))
    }
    return results
  } finally {
    clear()
  }
}

/**
 * Returns the result for one revoked account, or the reason to keep waiting. Any revocation counts, including a later
 * one by someone else.
 */
function findResult(
  { spec }: Credential,
  now: Credential | undefined,
  judge: (credential: Credential) => Verdict,
): Waited | string {
  if (!now) return cannotTell(spec.accountSet ? hasLeft(spec.accountSet) : 'the Credential is gone')
  const verdict = judge(now)
  if (isLocked(verdict)) return { code: EXIT.done, report: describeLock(verdict) }
  return now.status.password.origin === 'Revoked' ? judgeApplied(now, spec.accountSet) : replacedBy(now)
}
