/**
 * A fair queue for the expensive work of the mint service: lists of Credentials and bcrypt hashes. An *owner* is the
 * name by which turns are shared fairly, such as a username.
 */
import type { Deps } from './deps.ts'
import { createAlarm, isFresh } from './time-limit.ts'

/** The permission to do one piece of expensive work. */
export interface Turn {
  /** Starts the lease again. */
  readonly renew: () => void
  readonly release: () => void
}

interface Options extends Pick<Deps, 'now'> {
  /** How many turns can be held at once. */
  readonly limit: number
  /**
   * The time after which a turn is free again. A worker can be stopped in the middle of a request, and then never
   * releases it.
   */
  readonly leaseMs: number
}

/** How often a waiting caller looks for an expired lease. */
const POLL_MS = 1000

/**
 * Lets callers wait for one of a few turns. An owner may hold half of the turns that others do not hold, and waiting
 * owners are served in rotation.
 *
 * Unlike a semaphore, it never hands a turn to a waiting caller, whose request a worker may have dropped. It wakes them
 * all, and the first one that is still alive takes the turn.
 */
export function createTurns({ limit, leaseMs, now }: Options) {
  const leases = new Set<{ readonly owner: string; since: number }>()
  /** The owner of each waiting caller, by the function that wakes it. */
  const waiting = new Map<() => void, string>()

  function hasRoomFor(owner: string): boolean {
    let own = 0
    for (const lease of leases) {
      if (!isFresh(lease.since, leaseMs, now())) leases.delete(lease)
      else if (lease.owner === owner) own += 1
    }
    return own < (limit - (leases.size - own)) / 2
  }

  /**
   * Wakes all waiting callers. They queue again in the order in which they wake, so the owner who was just served moves
   * to the back.
   */
  function wakeAll(served: string): void {
    const callers = [...waiting].toSorted(([, a], [, b]) => Number(a === served) - Number(b === served))
    waiting.clear()
    for (const [wake] of callers) wake()
  }

  function grant(owner: string): Turn {
    const lease = { owner, since: now() }
    leases.add(lease)
    return {
      renew() {
        lease.since = now()
      },
      release() {
        leases.delete(lease)
        wakeAll(owner)
      },
    }
  }

  /** Waits for a turn. Returns undefined if `signal` fires first. */
  async function take(owner: string, signal?: AbortSignal): Promise<Turn | undefined> {
    const alarm = createAlarm()
    signal?.addEventListener('abort', alarm.ring)
    while (!signal?.aborted && !hasRoomFor(owner)) {
      waiting.set(alarm.ring, owner)
      await alarm.sleep(POLL_MS)
    }
    waiting.delete(alarm.ring)
    signal?.removeEventListener('abort', alarm.ring)
    return signal?.aborted ? undefined : grant(owner)
  }

  return { take }
}
