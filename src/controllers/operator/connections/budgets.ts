/**
 * Limits how many connections to one server are in use. There are three budgets, because the owner of a database can
 * make the work inside it slow, and a resync can bring hundreds of routine checks.
 */

export const CONNECTIONS_PER_BUDGET = 4

/**
 * The kinds of work, the most urgent first. Those that may be slow leave one connection of their budget to the brief
 * ones, so that a revocation can lock its user while other work waits for replicas, sessions or grants.
 */
const KINDS = {
  /** The first step of a revocation. */
  lock: { budget: 'urgent', leavesOneFree: false },
  /** A single query that precedes a sweep. */
  lookup: { budget: 'urgent', leavesOneFree: false },
  revocation: { budget: 'urgent', leavesOneFree: true },
  password: { budget: 'urgent', leavesOneFree: true },
  /** A revocation that an earlier sweep could not finish. */
  retry: { budget: 'urgent', leavesOneFree: true },
  check: { budget: 'routine', leavesOneFree: false },
  /** A single query inside a database, for which a sweep waits. */
  inspection: { budget: 'databases', leavesOneFree: false },
  preparation: { budget: 'databases', leavesOneFree: true },
} as const

/** A revocation can stay blocked for hours, and its retries must leave a connection for new work. */
const MAX_RETRIES_AT_ONCE = 2

export type WorkKind = keyof typeof KINDS

const BY_URGENCY = Object.keys(KINDS) as readonly WorkKind[]

export const compareUrgency = (a: WorkKind, b: WorkKind): number =>
  BY_URGENCY.indexOf(a) - BY_URGENCY.indexOf(b)

export interface Ticket {
  readonly kind: WorkKind
  readonly namespace: string
  /** Fires when a revocation may be queued behind this work. If it is still waiting, it then counts as one. */
  readonly outdated?: AbortSignal | undefined
}

interface Turn {
  kind: WorkKind
  readonly namespace: string
  readonly start: () => void
}

export type Budgets = ReturnType<typeof createBudgets>

export function createBudgets() {
  const running = new Set<Turn>()
  let waiting: readonly Turn[] = []

  function hasRoom(kind: WorkKind): boolean {
    const { budget, leavesOneFree } = KINDS[kind]
    const inUse = [...running].map((turn) => KINDS[turn.kind]).filter((each) => each.budget === budget)
    if (inUse.length >= CONNECTIONS_PER_BUDGET) return false
    if (kind === 'retry' && inUse.filter((each) => each === KINDS.retry).length >= MAX_RETRIES_AT_ONCE)
      return false
    return !leavesOneFree || inUse.filter((each) => each.leavesOneFree).length < CONNECTIONS_PER_BUDGET - 1
  }

  /** Serves namespaces in turn: the rest of this one's work moves to the end of the line. */
  function start(turn: Turn): void {
    const others = waiting.filter((each) => each !== turn)
    const isSibling = ({ kind, namespace }: Turn) => kind === turn.kind && namespace === turn.namespace
    waiting = [...others.filter((each) => !isSibling(each)), ...others.filter(isSibling)]
    running.add(turn)
    turn.start()
  }

  function startWaiting(): void {
    for (const kind of BY_URGENCY) {
      const findNext = () => waiting.find((turn) => turn.kind === kind)
      for (let next = findNext(); next && hasRoom(kind); next = findNext()) start(next)
    }
  }

  /** `work` may use one connection at a time. It is told what it has been admitted as. */
  async function run<T>(
    { kind, namespace, outdated }: Ticket,
    work: (kind: WorkKind) => Promise<T>,
  ): Promise<T> {
    const started = Promise.withResolvers<void>()
    const turn: Turn = { kind, namespace, start: started.resolve }
    function promote(): void {
      if (running.has(turn)) return
      turn.kind = 'revocation'
      startWaiting()
    }
    waiting = [...waiting, turn]
    startWaiting()
    if (outdated?.aborted) promote()
    outdated?.addEventListener('abort', promote)
    try {
      await started.promise
      return await work(turn.kind)
    } finally {
      outdated?.removeEventListener('abort', promote)
      running.delete(turn)
      startWaiting()
    }
  }

  return { hasRoom, run }
}
