/**
 * Selects the Logins that a resync reconciles. The watches report changes to a Login, its Secret and its accounts, which
 * leaves the clock and the consumers to check. If a watch is down, or with `--resync` or `--server`, this file is not used.
 */
import { forEachLimited } from '../../src/core/concurrency.ts'
import { fullName, type Login, secretOf } from '../../src/k8s/crds/login.ts'
import type { LoginCluster } from './cluster.ts'
import { digestConsumers } from './reconcile/idle.ts'
import type { Memory } from './reconcile/services.ts'

/** How often even an idle Login is reconciled, to notice a change that no watch reports, such as a lost permission. */
const FULL_READ_MS = 3600_000
/** The lists of all namespaces share one memory budget. */
const NAMESPACES_AT_ONCE = 4

export interface ResyncEntry extends Pick<Memory, 'idleConsumers'> {
  login: Login
  /** The Login's sequence number, which spreads the hourly reconciliations of idle Logins evenly over the resyncs. */
  readonly serial: number
  /**
   * Set if the last reconciliation ended with `Delivered`: the cached Login that it began with, and when the next is due.
   */
  delivered?: { readonly login: Login; readonly dueAt: number } | undefined
}

interface Options {
  readonly cluster: Pick<LoginCluster, 'findConsumers'>
  readonly wake: (key: string) => void
  readonly resyncMs: number
  readonly now: () => number
  readonly signal: AbortSignal
}

/**
 * Returns a function to call once per resync, which never rejects. It queues each Login that is due or not idle. An idle
 * Login (see `reconcile/idle.ts`) is queued if it or its consumers have changed, and otherwise about once an hour.
 */
export function createSelectiveResync({ cluster, wake, resyncMs, now, signal }: Options) {
  const turns = Math.max(Math.floor(FULL_READ_MS / resyncMs), 1)
  let turn = 0

  /**
   * Whether checking the consumers is enough. The last reconciliation has set `idleConsumers`, a digest of them, only if
   * the Login was idle. Each idle Login is still reconciled once in `turns` resyncs.
   */
  function maySkip({ login, serial, delivered, idleConsumers }: ResyncEntry): boolean {
    if (!delivered || !idleConsumers || serial % turns === turn) return false
    // The cached Login has changed since, as when someone edits its status. That alone triggers no reconciliation.
    if (delivered.login !== login) return false
    // Only a reconciliation sets the timer for work that is due before the next resync.
    return delivered.dueAt > now() + resyncMs
  }

  async function checkConsumers({ login, idleConsumers }: ResyncEntry): Promise<void> {
    const isUnchanged = await cluster.findConsumers(secretOf(login)).then(
      (consumers) => digestConsumers(consumers) === idleConsumers,
      // A failed list counts as a change, so that a reconciliation reports the failure.
      () => false,
    )
    if (!isUnchanged) wake(fullName(login.metadata))
  }

  /** Checks the Logins of one namespace concurrently, so that they share one round of lists. */
  async function checkNamespace(entries: readonly ResyncEntry[]): Promise<void> {
    await Promise.all(entries.map(checkConsumers))
  }

  return async function resync(entries: Iterable<ResyncEntry>): Promise<void> {
    turn = (turn + 1) % turns
    const { idle = [], due = [] } = Object.groupBy(entries, (entry) => (maySkip(entry) ? 'idle' : 'due'))
    for (const { login } of due) wake(fullName(login.metadata))
    const namespaces = Map.groupBy(idle, ({ login }) => login.metadata.namespace)
    await forEachLimited([...namespaces.values()], NAMESPACES_AT_ONCE, checkNamespace, signal)
  }
}
