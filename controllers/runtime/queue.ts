/**
 * A keyed work queue, with keys such as `namespace/name`. Each key runs at most once at a time. Work needs one of a few
 * slots to start, and gives it up if it is slow. Urgent keys go first. Namespaces take turns, and none can occupy all slots.
 */

/**
 * The regular slots (unrelated to the slots of a team member): the total, the limit per namespace, and the number reserved
 * for namespaces in which nothing runs.
 */
const SLOTS = { all: 8, ofNamespace: 4, reserved: 2 }
/** Work that takes longer releases its slot, so that hung calls do not block other work. */
const SLOW_MS = 2000
/**
 * Limits the running keys, including slow ones that have released their slot but still need memory. Once `all` is reached,
 * each namespace runs one key at a time.
 */
const MAX_RUNNING = { all: 64, ofNamespace: 32 }
/** How many keys one namespace may start within `SLOW_MS`. This limits its API calls and its share of the CPU. */
const MAX_STARTS = 40
/** The share of a start that remains after `discountStart`. */
const DISCOUNTED_START = 0.25
/**
 * The additional capacity for urgent work, so that a revocation does not wait for a resync that uses all slots and starts. A
 * namespace uses at most one extra slot at a time, and only for `holdMs`, because urgent work can hang too.
 */
const EXTRA = { slots: 2, starts: 10, running: 8, holdMs: 250 }

interface Namespace {
  readonly urgent: Set<string>
  readonly waiting: Set<string>
  running: number
  usedSlots: number
  recentStarts: number
}

/** A set of slots: either the regular ones, or the extra ones for urgent work. */
interface Capacity {
  /** Work that takes longer releases its slot. */
  readonly holdMs: number
  /** Whether the namespace may start another key. `allRunning` includes the work that has released its slot. */
  readonly hasRoom: (namespace: Namespace, allRunning: number) => boolean
  readonly take: (namespace: Namespace) => void
  readonly release: (namespace: Namespace) => void
}

/**
 * Creates a queue that calls `work` for each added key. `work` must not reject. It returns the delay in milliseconds until
 * the key should run again, or undefined for no further run.
 */
export function createQueue(work: (key: string) => Promise<number | undefined>, signal: AbortSignal) {
  /** The namespaces in the order in which they are served. The one that has waited longest for a start comes first. */
  const namespaces = new Map<string, Namespace>()
  const running = new Map<string, Promise<void>>()
  const [slots, extraSlots] = [createSlots(), createExtraSlots()]
  /** For each running key, the function that releases its slot. */
  const releases = new Map<string, () => void>()
  /** For each running key, the function that discounts its start. */
  const discounts = new Map<string, () => void>()
  const timers = new Map<string, NodeJS.Timeout>()
  const slowTimers = new Set<NodeJS.Timeout>()
  signal.addEventListener('abort', () => [...timers.values(), ...slowTimers].forEach(clearTimeout))

  /** Queues the key. A key that is running now runs again afterwards. */
  function add(key: string, isUrgent = false): void {
    const name = namespaceOf(key)
    const namespace = namespaces.getOrInsertComputed(name, createNamespace)
    namespace[isUrgent ? 'urgent' : 'waiting'].add(key)
    startNext()
  }

  function findNext(kind: 'urgent' | 'waiting', capacity: Capacity) {
    for (const namespace of namespaces.values()) {
      if (!capacity.hasRoom(namespace, running.size)) continue
      for (const key of namespace[kind]) if (!running.has(key)) return { key, namespace, capacity }
    }
    return undefined
  }

  function startNext(): void {
    while (!signal.aborted) {
      const next = findNext('urgent', slots) ?? findNext('urgent', extraSlots) ?? findNext('waiting', slots)
      if (!next) return
      running.set(next.key, run(next.key, next.namespace, next.capacity))
    }
  }

  function after(milliseconds: number, action: () => void): void {
    const timer = setTimeout(() => {
      slowTimers.delete(timer)
      action()
    }, milliseconds)
    slowTimers.add(timer)
  }

  async function run(key: string, namespace: Namespace, capacity: Capacity): Promise<void> {
    const name = namespaceOf(key)
    // Moves the namespace to the end of the order.
    namespaces.delete(name)
    namespaces.set(name, namespace)
    for (const keys of [namespace.urgent, namespace.waiting]) keys.delete(key)
    clearTimeout(timers.get(key))
    timers.delete(key)
    capacity.take(namespace)
    namespace.running += 1
    const start = countStart(namespace)
    discounts.set(key, () => {
      if (isAlone(namespace, key)) start.reduceTo(DISCOUNTED_START)
    })

    let hasSlot = true
    function releaseSlot(): void {
      if (hasSlot) capacity.release(namespace)
      hasSlot = false
      if (isIdle(namespace)) namespaces.delete(name)
      startNext()
    }
    releases.set(key, releaseSlot)
    // An extra slot is released after its shorter `holdMs`, unless too many keys are running already.
    if (capacity.holdMs < SLOW_MS && running.size < MAX_RUNNING.all) after(capacity.holdMs, releaseSlot)
    after(SLOW_MS, () => {
      start.reduceTo(0)
      releaseSlot()
    })

    const delay = await work(key)
    running.delete(key)
    releases.delete(key)
    discounts.delete(key)
    namespace.running -= 1
    if (delay !== undefined && !signal.aborted) timers.set(key, setTimeout(add, delay, key))
    releaseSlot()
  }

  return {
    add,
    /** Releases the slot of a running key early, for work that is only waiting. */
    releaseSlot(key: string): void {
      releases.get(key)?.()
      releases.delete(key)
    },
    /**
     * Counts the start of a running key as only part of one, for work that has turned out to be cheap. This applies only while
     * its namespace has no other work, so that many busy keys together stay within `MAX_STARTS`.
     */
    discountStart: (key: string): void => discounts.get(key)?.(),
    finishRunning: () => Promise.all(running.values()),
  }
}

/** Adds one start to `recentStarts`, until it is reduced. */
function countStart(namespace: Namespace) {
  let counted = 1
  namespace.recentStarts += counted
  return {
    reduceTo(share: number): void {
      const reduction = Math.max(counted - share, 0)
      counted -= reduction
      namespace.recentStarts -= reduction
    },
  }
}

/** Whether the running key is the only work of its namespace. */
const isAlone = ({ running, urgent, waiting }: Namespace, key: string): boolean =>
  running === 1 && [urgent, waiting].every((keys) => keys.size === Number(keys.has(key)))

const mayRunMore = ({ running }: Namespace, allRunning: number, extra = 0): boolean =>
  running === 0 || (running < MAX_RUNNING.ofNamespace + extra && allRunning < MAX_RUNNING.all + extra)

function createSlots(): Capacity {
  let used = 0
  function change(namespace: Namespace, by: number): void {
    used += by
    namespace.usedSlots += by
  }
  return {
    holdMs: SLOW_MS,
    hasRoom(namespace, allRunning) {
      if (namespace.recentStarts >= MAX_STARTS || !mayRunMore(namespace, allRunning)) return false
      if (namespace.running === 0) return used < SLOTS.all
      return used < SLOTS.all - SLOTS.reserved && namespace.usedSlots < SLOTS.ofNamespace
    },
    take: (namespace) => change(namespace, 1),
    release: (namespace) => change(namespace, -1),
  }
}

function createExtraSlots(): Capacity {
  const holders = new Set<Namespace>()
  return {
    holdMs: EXTRA.holdMs,
    hasRoom: (namespace, allRunning) =>
      holders.size < EXTRA.slots &&
      !holders.has(namespace) &&
      namespace.recentStarts < MAX_STARTS + EXTRA.starts &&
      mayRunMore(namespace, allRunning, EXTRA.running),
    take: (namespace) => void holders.add(namespace),
    release: (namespace) => void holders.delete(namespace),
  }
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
