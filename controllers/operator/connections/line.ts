/** The order in which waiting work is served: by priority, and then first come, first served. Namespaces take turns. */
import type { ReconcileOptions } from '../../databases/database.ts'

/**
 * - `lock`: the first step of a revocation, or a single query that precedes it.
 * - `unlock`: the rest of a revocation of a dual password, during which the application cannot log in.
 * - `change`: the rest of any other revocation, a new password or a new spec.
 * - `routine`: checks and retries.
 */
export type Priority = 'lock' | 'unlock' | 'change' | 'routine'

export const RANK: Readonly<Record<Priority, number>> = { lock: 0, unlock: 1, change: 2, routine: 3 }

/** Decides the position of waiting work in a `Line`. */
export interface Ticket extends Pick<ReconcileOptions, 'outdated' | 'revocationWaiting'> {
  readonly priority: Priority
  readonly namespace: string
  readonly wasPreempted?: boolean
}

/**
 * Returns the effective priority of a ticket. Work inherits the priority of the next reconciliation of its AccountSet,
 * because that reconciliation cannot start until the work has ended. `outdated` fires when it is queued, and
 * `revocationWaiting` when it may have to lock a user.
 */
export function priorityOf({ priority, outdated, revocationWaiting }: Ticket): Priority {
  if (revocationWaiting?.aborted) return 'lock'
  return priority === 'routine' && outdated?.aborted ? 'change' : priority
}

export const rankOf = (ticket: Ticket): number => RANK[priorityOf(ticket)]

export class Line<T extends { readonly ticket: Ticket }> {
  #entries: readonly T[] = []

  add(entry: T): void {
    this.#entries = [...this.#entries, entry]
  }

  /** Lists the entries in the order in which they should be served. */
  list(): readonly T[] {
    return this.#entries.toSorted((a, b) => rankOf(a.ticket) - rankOf(b.ticket))
  }

  remove(entry: T): void {
    this.#entries = this.#entries.filter((each) => each !== entry)
  }

  /** Removes the entry, and moves the rest of its namespace's work with that priority to the end. */
  serve(entry: T): void {
    const isSibling = ({ ticket }: T) =>
      ticket.namespace === entry.ticket.namespace && rankOf(ticket) === rankOf(entry.ticket)
    this.remove(entry)
    this.#entries = this.#entries.toSorted((a, b) => Number(isSibling(a)) - Number(isSibling(b)))
  }
}
