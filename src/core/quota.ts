/**
 * Shares the capacity for long requests among the users of the mint service, so that one user cannot take it all. Waits
 * and watches each have a quota. A *slot* here is one open request, and is unrelated to the slots of a team.
 */
import type { Deps } from './deps.ts'

/** One request's share of a quota. */
export interface Slot {
  /** Adds to the memory that the slot holds. False if its user now holds too much. */
  readonly reserve: (bytes: number) => boolean
  readonly release: () => void
}

interface Amounts {
  count: number
  bytes: number
}

interface Usage extends Amounts {
  readonly user: string
  readonly endsAt: number
}

/** The fraction that one user may hold of what other users leave free, so that the next user still finds room. */
const SHARE = 0.8

/** How much of a limit one user may hold, given what the other users hold. */
export const shareOf = (limit: number, others: number): number => Math.ceil((limit - others) * SHARE)

/** Limits the number and the memory of long requests, and shares both among users. */
export function createQuota(limits: Readonly<Amounts>, now: Deps['now']) {
  const usages = new Set<Usage>()

  function fits(user: string, measure: keyof Amounts): boolean {
    let own = 0
    let others = 0
    for (const usage of usages) {
      if (usage.user === user) own += usage[measure]
      else others += usage[measure]
    }
    return own <= shareOf(limits[measure], others)
  }

  /**
   * Frees the slots that are past their end time. A worker can be stopped in the middle of a request, and then never
   * releases its slot.
   */
  function dropExpired(): void {
    for (const usage of usages) {
      if (usage.endsAt < now()) usages.delete(usage)
    }
  }

  /** Takes a slot until `endsAt` at the latest. Returns undefined if there is no room for this user. */
  function acquire(user: string, endsAt: number): Slot | undefined {
    dropExpired()
    const usage = { user, endsAt, count: 1, bytes: 0 }
    usages.add(usage)
    if (!fits(user, 'count')) {
      usages.delete(usage)
      return undefined
    }
    return {
      reserve(bytes) {
        usage.bytes += bytes
        return bytes <= 0 || fits(user, 'bytes')
      },
      release: () => void usages.delete(usage),
    }
  }

  return { acquire, count: () => usages.size }
}
