/** The Applied condition: whether the database operator has applied the value in an account Secret. */

import { forEachLimited } from '../core/concurrency.ts'
import type { Deps } from '../core/deps.ts'
import { secondsBetween } from '../core/deps.ts'
import type { Failure } from '../core/failure.ts'
import type { Result } from '../core/result.ts'
import { isForbidden } from '../k8s/forbidden-reads.ts'
import type { EngineKind } from '../k8s/kube.ts'
import { isDnsSubdomain } from '../k8s/names.ts'
import type { DatabaseReport, EngineVerdict, Stored } from './engine.ts'
import { judge } from './index.ts'
import {
  createSharedReads,
  dropIdle,
  keyOfList,
  type Selection,
  type SharedReadOptions,
} from './shared-reads.ts'

export interface Applied extends Pick<EngineVerdict, 'status' | 'message'> {
  readonly type: 'Applied'
  readonly reason: EngineVerdict['reason'] | 'Busy' | 'NotReferenced'
}

/** An account with its Applied condition. `isFinal` means that waiting will not help. */
export type Checked<T> = Omit<T, 'applied'> & {
  readonly applied: Applied
  readonly isFinal: boolean
  readonly blocker?: string | undefined
  readonly report?: DatabaseReport | undefined
}

export interface Engines {
  /**
   * Returns the accounts with their Applied conditions. It never fails: a failed read becomes part of the condition.
   * With `maxAgeMs`, callers share recent reads, which can only delay a True.
   */
  readonly check: <T extends { readonly stored: Stored }>(
    accounts: readonly T[],
    maxAgeMs?: number,
  ) => Promise<readonly Checked<T>[]>
  /** Calls `onChange` when a shared read sees a change in the namespace, or in any. Some changes require polling. */
  readonly follow: (namespace: string | undefined, onChange: () => void, signal: AbortSignal) => void
  /**
   * Starts the clock for the metric of how long a written value takes to be applied. It stops when a check finds the
   * value applied.
   */
  readonly written: (stored: Write) => void
}

type Write = Pick<Stored, 'namespace' | 'secretName' | 'at'>

/** The most namespaces that are listed one by one. With more, one list for the whole cluster is cheaper. */
const FEW_NAMESPACES = 3
/** How long a clock is kept when nobody checks its account. */
const IDLE_MS = 2500

/**
 * Turns a 403 that a restart of the API server may have caused into a `kube_error`. It would otherwise give
 * NotPermitted, which ends a wait and lets a Login proceed without the engine's report.
 */
const unlessRestart = (failure: Failure): Failure =>
  failure.reason === 'kube_forbidden' && failure.mayBeRestart
    ? { reason: 'kube_error', call: failure.call, code: 403 }
    : failure

export function createEngines(options: SharedReadOptions & Pick<Deps, 'metrics'>): Engines {
  const { now, metrics } = options
  const shared = createSharedReads(options)
  const clocks = new Map<string, { readonly since: number; usedAt: number }>()
  const keyOf = ({ namespace, secretName, at }: Write) => `${namespace}/${secretName}@${at}`

  function measure(stored: Stored, engine: string, status: EngineVerdict['status']): void {
    const clock = clocks.get(keyOf(stored))
    // After a gap, the time would reflect when the status was checked, not when the engine finished.
    if (clock === undefined || now() - clock.usedAt > IDLE_MS) return
    clock.usedAt = status === 'True' ? Number.NEGATIVE_INFINITY : now()
    if (status === 'True') metrics.applied({ engine }, secondsBetween(clock.since, now()))
  }

  return {
    follow: shared.follow,
    written(stored) {
      dropIdle(clocks, now() - IDLE_MS)
      clocks.set(keyOf(stored), { since: now(), usedAt: now() })
    },
    async check(accounts, maxAgeMs = 0) {
      const isWide = new Set(accounts.map(({ stored }) => stored.namespace)).size > FEW_NAMESPACES
      const first = accounts[0]?.stored
      const isOneAccountSet = accounts.every(
        ({ stored }) => stored.namespace === first?.namespace && stored.accountSet === first.accountSet,
      )
      const reads = new Map<string, Promise<Result<unknown>>>()
      function once<T>(key: string, read: () => Promise<Result<T>>) {
        if (!reads.has(key)) reads.set(key, read())
        return reads.get(key) as Promise<Result<T>>
      }
      const listOnce = (selection: Selection) =>
        once(keyOfList(selection), () => shared.list(selection, maxAgeMs))
      const objects = (namespace: string) => {
        const failures: Failure[] = []
        let hasFailed = false
        function unwrap<T>(result: Result<T>) {
          hasFailed ||= !result.ok
          if (!result.ok && result.failure.reason !== 'kube_not_served')
            failures.push(unlessRestart(result.failure))
          return result.ok ? result.value : undefined
        }
        return {
          failures,
          areListsComplete: () => !hasFailed,
          now: options.kube.serverNow,
          async list(kind: EngineKind, wanted?: string) {
            const wide = isWide ? await listOnce({ kind }) : undefined
            // An installation for chosen namespaces must ask each of them.
            const isUsable = wide && !isForbidden(wide)
            const name = isOneAccountSet ? wanted : undefined
            return unwrap(isUsable ? wide : await listOnce({ kind, namespace, name }))?.get(namespace) ?? []
          },
          configMap: async (name: string) =>
            isDnsSubdomain(name)
              ? unwrap(await once(`${namespace}/${name}`, () => shared.configMap(namespace, name, maxAgeMs)))
              : undefined,
        }
      }
      const checked: Checked<(typeof accounts)[number]>[] = []
      await forEachLimited([...accounts.entries()], 16, async ([index, account]) => {
        const { stored } = account
        const {
          engine = '',
          status,
          reason,
          message,
          isFinal = false,
          blocker,
          report,
        } = await judge(stored, objects(stored.namespace))
        measure(stored, engine, status)
        checked[index] = {
          ...account,
          applied: { type: 'Applied', status, reason, message },
          isFinal,
          blocker,
          report,
        }
      })
      return checked
    },
  }
}
