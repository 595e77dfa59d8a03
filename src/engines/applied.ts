/** The condition Applied: whether the engine's operator has applied the value that an account Secret holds. */

import { createShare, inTurns } from '../core/concurrency.ts'
import type { Deps } from '../core/deps.ts'
import { secondsBetween } from '../core/deps.ts'
import type { Failure } from '../core/failure.ts'
import { type Json, textAt } from '../core/json.ts'
import { fail, ok, type Result } from '../core/result.ts'
import type { EngineKind, Kube } from '../k8s/kube.ts'
import { listAll } from '../k8s/list-all.ts'
import { isDnsSubdomain } from '../k8s/names.ts'
import type { Stored, Verdict } from './engine.ts'
import { judge } from './index.ts'

export type Applied = Verdict & { readonly type: 'Applied' }

export interface Engines {
  /** Never fails: what cannot be read is Unknown. With `maxAgeMs`, callers share recent reads, which can only delay a True. */
  readonly check: <T extends { readonly stored: Stored }>(
    accounts: readonly T[],
    maxAgeMs?: number,
  ) => Promise<readonly (T & { readonly applied: Applied })[]>
  /** Starts the clock for the metric. It stops when a check finds the value applied. */
  readonly written: (stored: Write) => void
}

type Write = Pick<Stored, 'namespace' | 'secretName' | 'at'>

interface Options extends Pick<Deps, 'now' | 'metrics'> {
  readonly kube: Pick<Kube, 'listEngineObjects' | 'getConfigMap'>
  readonly timeoutMs: number
}

/** With more namespaces than this, one list for the whole cluster is cheaper. */
const FEW_NAMESPACES = 3
/** How long reads and clocks are kept when nobody uses them. */
const IDLE_MS = 2500

export function createEngines(options: Options): Engines {
  const { now, metrics } = options
  const recent = createRecentReads(options)
  const clocks = new Map<string, { readonly since: number; usedAt: number }>()
  const keyOf = ({ namespace, secretName, at }: Write) => `${namespace}/${secretName}@${at}`

  function measure(stored: Stored, engine: string, { status }: Verdict): void {
    const clock = clocks.get(keyOf(stored))
    // After a gap, the time would say when somebody looked, not when the engine was done.
    if (clock === undefined || now() - clock.usedAt > IDLE_MS) return
    clock.usedAt = status === 'True' ? Number.NEGATIVE_INFINITY : now()
    if (status === 'True') metrics.applied({ engine }, secondsBetween(clock.since, now()))
  }

  return {
    written(stored) {
      dropIdle(clocks, now())
      clocks.set(keyOf(stored), { since: now(), usedAt: now() })
    },
    async check(accounts, maxAgeMs = 0) {
      const isWide = new Set(accounts.map(({ stored }) => stored.namespace)).size > FEW_NAMESPACES
      const reads = new Map<string, Promise<Result<unknown>>>()
      const once: Read = <T>(key: string, read: () => Promise<Result<T>>) => {
        if (!reads.has(key)) reads.set(key, maxAgeMs === 0 ? read() : recent(key, read, maxAgeMs))
        return reads.get(key) as Promise<Result<T>>
      }
      const checked: ((typeof accounts)[number] & { applied: Applied })[] = []
      await inTurns([...accounts.entries()], 16, async ([index, account]) => {
        const { engine = '', ...verdict } = await judge(
          account.stored,
          objectsIn(options, account.stored.namespace, isWide, once),
        )
        measure(account.stored, engine, verdict)
        checked[index] = { ...account, applied: { type: 'Applied', ...verdict } }
      })
      return checked
    },
  }
}

type Read = <T>(key: string, read: () => Promise<Result<T>>) => Promise<Result<T>>

function objectsIn({ kube, now }: Options, namespace: string, isWide: boolean, read: Read) {
  const failures: (Failure & { kind?: EngineKind })[] = []
  const found = <T>(result: Result<T>, kind?: EngineKind): T | undefined => {
    if (!result.ok && result.failure.reason !== 'kube_not_served')
      failures.push({ ...result.failure, kind } as (typeof failures)[number])
    return result.ok ? result.value : undefined
  }
  const scope = isWide ? undefined : namespace
  const byNamespace = async (kind: EngineKind) => {
    const listed = await listAll(
      (page) => kube.listEngineObjects(kind, scope, page),
      {},
      (object: Json) => object,
    )
    return listed.ok
      ? ok(Map.groupBy(listed.value, (object) => textAt(object, 'metadata', 'namespace')))
      : listed
  }
  return {
    failures,
    now,
    list: async (kind: EngineKind) =>
      found(
        await read(`${scope ?? ''}/${kind.apiVersion}/${kind.plural}`, () => byNamespace(kind)),
        kind,
      )?.get(namespace) ?? [],
    configMap: async (name: string) =>
      isDnsSubdomain(name)
        ? found(await read(`${namespace}/${name}`, () => kube.getConfigMap(namespace, name)))
        : undefined,
  }
}

/** Lets many watchers cost the API server no more than one. */
function createRecentReads({ now, timeoutMs }: Options) {
  type Entry = {
    usedAt: number
    result?: Result<unknown>
    readonly share: ReturnType<typeof createShare<Result<unknown>>>
  }
  const entries = new Map<string, Entry>()
  return async (
    key: string,
    read: () => Promise<Result<unknown>>,
    maxAgeMs: number,
  ): Promise<Result<unknown>> => {
    const entry = entries.get(key) ?? { usedAt: now(), share: createShare({ now, timeoutMs }) }
    if (entry.result && Math.abs(now() - entry.usedAt) < maxAgeMs) return entry.result
    dropIdle(entries, now())
    entries.set(key, entry)
    entry.result = (await entry.share(read)) ?? fail({ reason: 'kube_timeout', call: 'list' })
    entry.usedAt = now()
    return entry.result
  }
}

function dropIdle(entries: Map<string, { readonly usedAt: number }>, now: number): void {
  for (const [key, { usedAt }] of entries) if (now - usedAt > IDLE_MS) entries.delete(key)
}
