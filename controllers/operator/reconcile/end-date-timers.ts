/** Starts a reconciliation at each end date, because no watched object changes at that time. */

import { parseTimestamp } from '../../../src/core/text.ts'
import { endDateOf } from '../../../src/credentials/secret/end-date.ts'
import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import { clusterNow, type OperatorServices } from './services.ts'

type Options = Pick<OperatorServices, 'now' | 'clockOffsetMs' | 'resyncMs'> & { readonly signal: AbortSignal }

/** Returns a function that replaces the timer of an AccountSet, or cancels it if the AccountSet is gone. */
export function createEndDateTimers(options: Options, onPassed: (key: string) => void) {
  const { resyncMs, signal } = options
  const timers = new Map<string, NodeJS.Timeout>()
  signal.addEventListener('abort', () => [...timers.values()].forEach(clearTimeout))

  function waitFor(key: string, times: readonly number[]): void {
    const now = clusterNow(options)
    const future = times.filter((time) => time > now)
    if (future.length < times.length) onPassed(key)
    if (future.length === 0 || signal.aborted) return void timers.delete(key)
    // A long wait is split, because the clocks may drift apart and `setTimeout` has a limit.
    timers.set(key, setTimeout(waitFor, Math.min(Math.min(...future) - now, resyncMs), key, future))
  }

  return (key: string, set: AccountSet | undefined): void => {
    clearTimeout(timers.get(key))
    const entries = [...(set?.spec.accounts ?? []), ...(set?.spec.teams ?? [])]
    const times = entries.flatMap((entry) => parseTimestamp(endDateOf(entry) ?? '') ?? [])
    const now = clusterNow(options)
    waitFor(
      key,
      times.filter((time) => time > now),
    )
  }
}
