/**
 * A keyed work queue, with keys such as `namespace/name`. Each key runs at most once at a time, and overall concurrency
 * is limited. Namespaces are served in turn, and none can occupy all slots.
 */

const SLOTS = { all: 8, ofNamespace: 4, reserved: 2 }
/** Work that takes longer releases its slot, so that hung calls do not block other work. */
const SLOW_MS = 2000
/** Slow work still needs memory. Above `all`, a namespace runs one key at a time. */
const MAX_RUNNING = { all: 64, ofNamespace: 32 }
/** For each namespace, within `SLOW_MS`. This limits its calls and its share of the CPU. */
const MAX_STARTS = 40

interface Namespace {
  readonly urgent: Set<string>
  readonly waiting: Set<string>
  running: number
  usedSlots: number
  recentStarts: number
}

/** `work` must not reject. It returns the delay until it wants to run again, if it does. */
export function createQueue(work: (key: string) => Promise<number | undefined>, signal: AbortSignal) {
  /** The one that has waited longest for a start comes first. */
  const namespaces = new Map<string, Namespace>()
  const running = new Map<string, Promise<void>>()
  const keysWithSlot = new Set<string>()
  const timers = new Map<string, NodeJS.Timeout>()
  const slowTimers = new Set<NodeJS.Timeout>()
  signal.addEventListener('abort', () => [...timers.values(), ...slowTimers].forEach(clearTimeout))

  function add(key: string, isUrgent = false): void {
    const name = namespaceOf(key)
    const namespace = namespaces.get(name) ?? createNamespace()
    namespaces.set(name, namespace)
    namespace[isUrgent ? 'urgent' : 'waiting'].add(key)
    startNext()
  }

  function hasRoom(namespace: Namespace): boolean {
    if (namespace.recentStarts >= MAX_STARTS) return false
    // The reserved slots are for namespaces in which nothing runs.
    if (namespace.running === 0) return true
    return (
      keysWithSlot.size < SLOTS.all - SLOTS.reserved &&
      namespace.usedSlots < SLOTS.ofNamespace &&
      namespace.running < MAX_RUNNING.ofNamespace &&
      running.size < MAX_RUNNING.all
    )
  }

  function findNext(kind: 'urgent' | 'waiting') {
    for (const namespace of namespaces.values()) {
      if (!hasRoom(namespace)) continue
      for (const key of namespace[kind]) if (!running.has(key)) return { key, namespace }
    }
    return undefined
  }

  function startNext(): void {
    while (!signal.aborted && keysWithSlot.size < SLOTS.all) {
      const next = findNext('urgent') ?? findNext('waiting')
      if (!next) return
      running.set(next.key, run(next.key, next.namespace))
    }
  }

  async function run(key: string, namespace: Namespace): Promise<void> {
    const name = namespaceOf(key)
    namespaces.delete(name)
    namespaces.set(name, namespace)
    for (const keys of [namespace.urgent, namespace.waiting]) keys.delete(key)
    clearTimeout(timers.get(key))
    timers.delete(key)
    keysWithSlot.add(key)
    namespace.usedSlots += 1
    namespace.running += 1
    namespace.recentStarts += 1

    let hasSlot = true
    function releaseSlot(): void {
      if (hasSlot) {
        keysWithSlot.delete(key)
        namespace.usedSlots -= 1
      }
      hasSlot = false
      if (isIdle(namespace)) namespaces.delete(name)
      startNext()
    }
    const slow = setTimeout(() => {
      slowTimers.delete(slow)
      namespace.recentStarts -= 1
      releaseSlot()
    }, SLOW_MS)
    slowTimers.add(slow)

    const delay = await work(key)
    running.delete(key)
    namespace.running -= 1
    if (delay !== undefined && !signal.aborted) timers.set(key, setTimeout(add, delay, key))
    releaseSlot()
  }

  return { add, finishRunning: () => Promise.all(running.values()) }
}

const namespaceOf = (key: string): string => key.split('/', 1)[0] ?? ''

const createNamespace = (): Namespace => ({
  urgent: new Set(),
  waiting: new Set(),
  running: 0,
  usedSlots: 0,
  recentStarts: 0,
})

const isIdle = ({ urgent, waiting, running, recentStarts }: Namespace): boolean =>
  urgent.size + waiting.size + running + recentStarts === 0
