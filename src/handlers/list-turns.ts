/** Limits how many lists of Secrets a process holds in memory at once. */
import type { Deps } from '../core/deps.ts'
import { fail, ok, type Result } from '../core/result.ts'
import { timeLimit } from '../core/time-limit.ts'
import { createTurns, type Turn } from '../core/turns.ts'
import type { Kube } from '../k8s/kube.ts'

/** The maximum number of concurrent lists. Each holds one page, which takes several MiB while it is parsed. */
const MAX_LISTS = 8
/** How long a list waits for its turn. kube-apiserver and Knative give up on a request after a minute. */
const MAX_WAIT_MS = 45_000
/** How long a list may hold its turn without progress. */
export const STALL_MS = 30_000

/** Waits for a turn to list. Fails with `overloaded` after a long wait, or with `caller_gone` when `signal` fires. */
export type TakeTurn = (user: string, signal: AbortSignal) => Promise<Result<Turn>>

export function createListTurns(now: Deps['now']): TakeTurn {
  const turns = createTurns({ limit: MAX_LISTS, leaseMs: STALL_MS, now })
  return async (user, signal) => {
    const limit = timeLimit(MAX_WAIT_MS, signal)
    const turn = await turns.take(user, limit.signal).finally(limit.clear)
    if (turn) return ok(turn)
    return signal.aborted ? fail({ reason: 'caller_gone' }) : fail({ reason: 'overloaded' })
  }
}

/**
 * Wraps `listSecrets` so that it takes a turn for each page. Watches use this, because they have their own quota for
 * what they keep of a page.
 */
export function listingInTurns<T extends Pick<Kube, 'listSecrets'>>(
  kube: T,
  takeTurn: () => ReturnType<TakeTurn>,
): T {
  const listSecrets: Kube['listSecrets'] = async (namespace, options) => {
    const turn = await takeTurn()
    return turn.ok ? kube.listSecrets(namespace, options).finally(turn.value.release) : turn
  }
  return { ...kube, listSecrets }
}
