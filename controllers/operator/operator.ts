/** The operator, `mintonce operator`: watches AccountSets and their Secrets, and schedules their reconciliations. */

import type { Fetch } from '../../src/core/deps.ts'
import { ACCOUNT_SET_LABEL } from '../../src/core/labels.ts'
import { isFresh } from '../../src/core/time-limit.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import { backOff } from '../core/back-off.ts'
import { accountSetsPath, secretsPath } from '../k8s/paths.ts'
import { startInformer } from '../runtime/informer.ts'
import { createQueue } from '../runtime/queue.ts'
import { type AccountSecret, summarizeSecret } from './kubernetes/account-secret.ts'
import { type Cause, causeOfSecret, causeOfSpec, requestOf } from './kubernetes/causes.ts'
import { summarizeSet } from './kubernetes/cluster.ts'
import { isNamespaceDeleted } from './kubernetes/namespace.ts'
import { createSetCache, keyOf, type SetCache } from './kubernetes/set-cache.ts'
import { afterStartup, withListTurns } from './kubernetes/without-watches.ts'
import { createDatabaseCache } from './reconcile/database-cache.ts'
import { createDeletions } from './reconcile/deletion.ts'
import { ownerOf } from './reconcile/desired-state.ts'
import { createEndDateTimers } from './reconcile/end-date-timers.ts'
import type { FindNeighbor } from './reconcile/neighbors.ts'
import { type Snapshot, trackQuiet } from './reconcile/quiet.ts'
import { type Memory, type Outcome, reconcileAccountSet } from './reconcile/reconcile.ts'
import type { OperatorServices } from './reconcile/services.ts'
import { type DeletedSecrets, nextDeletedSecrets } from './reconcile/unapplied-revocations.ts'

export interface OperatorOptions extends OperatorServices {
  /** Calls the Kubernetes API, for the watches. */
  readonly fetch: Fetch
  /** The namespaces to watch. An empty list means all namespaces. */
  readonly namespaces: readonly string[]
  readonly signal: AbortSignal
}

/** The operator keeps a summary of each object in memory, so it serves only this many in one namespace. */
const MAX_SETS = 500
/**
 * The most Secrets that are cached for one namespace. An AccountSet whose Secrets do not fit lists them in each
 * reconciliation.
 */
const MAX_SECRETS = 5000

const RETRY_MS = { first: 200, longest: 10_000 }
const MIN_SESSION_POLL_MS = 2000

/** The operator's in-memory state for one AccountSet. It is unrelated to an entry of the spec. */
interface TrackedSet extends Memory {
  /** The passwords whose sessions a Login is waiting for (`Outcome.overlap`, empty if none), and since when. */
  overlap: { readonly name: string; readonly since: number }
  /** Tells the running reconciliation that another one is waiting. */
  outdated?: AbortController
  /** Tells the running reconciliation that the waiting one may have to lock a user. */
  revocationWaiting?: AbortController
  reconciling?: Promise<unknown>
  deletedSecrets?: DeletedSecrets | undefined
}

/** With `onQueued`, a reconciliation that waits long for a database connection gives its slot to another AccountSet. */
function createEntry(
  services: OperatorServices,
  readWatched: () => Pick<Snapshot, 'set' | 'secrets'>,
  onQueued: () => void,
): TrackedSet {
  const isQuietSince = trackQuiet(() => ({
    ...readWatched(),
    scheduler: entry.scheduler,
    adminSecretVersion: entry.databaseCache.adminSecretVersion(),
    now: services.now(),
  }))
  const databaseCache = createDatabaseCache({
    ...services,
    openDatabase: (endpoint) => services.openDatabase({ ...endpoint, onQueued, isQuietSince }),
  })
  const entry: TrackedSet = { databaseCache, retries: 0, overlap: { name: '', since: 0 } }
  return entry
}

/**
 * The delay until the next reconciliation: the resync, or less for team members, a retry or an overlap. In an overlap, a
 * Login waits for sessions to end. Reconciliations count them, less often the longer the wait has lasted.
 */
function nextDelay(
  { retries, overlap }: TrackedSet,
  outcome: Outcome,
  now: number,
  resyncMs: number,
): number {
  const delays = [outcome.resyncDelay ?? resyncMs, outcome.peopleDelay ?? resyncMs]
  if (retries > 0) delays.push(backOff(RETRY_MS, retries))
  if (overlap.name) delays.push(Math.max((now - overlap.since) / 10, MIN_SESSION_POLL_MS))
  return Math.min(...delays)
}

const setKeyOf = ({ namespace, set }: AccountSecret): string => `${namespace}/${set ?? ''}`

/** Implements `FindNeighbor` with the watched AccountSets. An absent one counts as `missing` only while its watch works. */
function findNeighbor(
  owner: string,
  sets: SetCache,
  entries: ReadonlyMap<string, TrackedSet>,
  informerOf: (namespace: string) => { readonly isComplete: () => boolean } | undefined,
): ReturnType<FindNeighbor> {
  // An owner is [CLUSTER/]NAMESPACE/NAME.
  const [namespace = '', name] = owner.split('/').slice(-2)
  const key = `${namespace}/${name}`
  const informer = informerOf(namespace)
  if (informer === undefined) return 'unserved'
  const set = sets.get(key)
  if (set === undefined) return informer.isComplete() ? 'missing' : 'unknown'
  return ownerOf(set) === owner ? (entries.get(key)?.lastServer ?? 'unknown') : 'missing'
}

/** Serves AccountSets, at most `MAX_SETS` per namespace, until `signal` fires. */
export function startOperator(options: OperatorOptions) {
  const { resyncMs, now, signal } = options
  const sets = createSetCache()
  const secrets = createSecretIndex()
  const entries = new Map<string, TrackedSet>()
  /**
   * The keys of the AccountSets for which a team's or a member's Secret did not fit in the cache (`MAX_SECRETS`). A key is
   * never removed, because the watch does not report an unchanged Secret again once there is room for it.
   */
  const overLimit = new Set<string>()
  const wake = createWaker(entries, (key, isUrgent) => queue.add(key, isUrgent))

  const isReady = (): boolean => informers.every(({ isConnected }) => isConnected())

  const setEndDateTimer = createEndDateTimers(options, (key) => wake(key, 'revocation'))

  const watchedSecrets = (key: string) => (isReady() ? secrets.of(key) : undefined)

  const getSecrets = (key: string) => (overLimit.has(key) ? undefined : watchedSecrets(key))

  function entryOf(key: string): TrackedSet {
    const readWatched = () => ({ set: sets.get(key), secrets: getSecrets(key) })
    return entries.get(key) ?? createEntry(options, readWatched, () => queue.releaseSlot(key))
  }

  const findWatched = (key: string) => ({
    set: sets.get(key),
    memory: entries.get(key),
    secrets: secrets.of(key),
  })
  const deletions = createDeletions({ ...options, maxPerNamespace: MAX_SETS, findWatched })

  /** Reconciles one AccountSet and returns the delay until its next reconciliation. */
  async function serve(key: string, onListed?: () => void): Promise<number | undefined> {
    const set = sets.get(key)
    if (!set) return undefined
    const entry = entryOf(key)
    entries.set(key, entry)
    const followsRevocation = entry.revocationWaiting?.signal.aborted === true
    entry.outdated = new AbortController()
    entry.revocationWaiting = new AbortController()
    const watched = {
      set,
      secrets: watchedSecrets(key),
      lacksPeople: overLimit.has(key),
      outdated: entry.outdated.signal,
      revocationWaiting: entry.revocationWaiting.signal,
      followsRevocation,
      onListed,
      findNeighbor: (owner: string) => findNeighbor(owner, sets, entries, informerOf),
    }
    const reconciling = reconcileAccountSet(options, watched, entry)
    entry.reconciling = reconciling.then(() => undefined)
    const outcome = await reconciling
    if (outcome.set) sets.advance(set, outcome.set)
    if (outcome.isPartial) queue.discountStart(key)
    if (outcome.overlap !== entry.overlap.name) entry.overlap = { name: outcome.overlap, since: now() }
    return nextDelay(entry, outcome, now(), resyncMs)
  }

  function onSet(set: AccountSet, isDeleted: boolean): void {
    const key = keyOf(set)
    const before = sets.get(key)
    // After a new list, a deletion may show only as another UID.
    if (before && (isDeleted || before.metadata.uid !== set.metadata.uid)) {
      entries.get(key)?.outdated?.abort()
      deletions.begin(before, entryOf(key))
      entries.delete(key)
    }
    sets.update(set, isDeleted)
    // A status change needs no reconciliation. Two operators would otherwise keep triggering each other.
    if (!isDeleted && before && requestOf(before) === requestOf(set)) return
    setEndDateTimer(key, sets.get(key))
    wake(key, causeOfSpec(before, set))
  }

  function onSecret(secret: AccountSecret, isDeleted: boolean): void {
    const before = secrets.update(secret, isDeleted)
    const key = setKeyOf(secret)
    const [set, entry] = [sets.get(key), entries.get(key)]
    if (!set) return
    if (entry) entry.deletedSecrets = nextDeletedSecrets(entry.deletedSecrets, set, secret, isDeleted)
    wake(key, causeOfSecret(before, isDeleted ? undefined : secret))
  }

  /**
   * Handles a Secret that does not fit in the cache. It counts as absent, which makes the reconciliation list the
   * Secrets.
   */
  function onExcessSecret(secret: AccountSecret): void {
    if (secret.team !== undefined) overLimit.add(setKeyOf(secret))
    onSecret(secret, true)
  }

  const { informers, informerOf } = startWatches(options, { onSet, onSecret, onExcessSecret })
  const queue = createQueue(afterStartup(withListTurns(serve, isReady), informers, signal), signal)

  return {
    sets: (): readonly AccountSet[] => sets.all(),
    countRepairs: (set: AccountSet): number => entries.get(keyOf(set))?.repairLog?.total ?? 0,
    findAdminPasswordTime: (set: AccountSet) => entries.get(keyOf(set))?.databaseCache.passwordTime(),
    isReady,
    async finish(): Promise<void> {
      await Promise.all([queue.finishRunning(), deletions.finish()])
      await Promise.all([...entries.values()].map(({ databaseCache }) => databaseCache.close()))
    },
  }
}

interface Listeners {
  readonly onSet: (set: AccountSet, isDeleted: boolean) => void
  readonly onSecret: (secret: AccountSecret, isDeleted: boolean) => void
  readonly onExcessSecret: (secret: AccountSecret) => void
}

/** Watches the AccountSets and their Secrets. `informerOf` returns the informer for the AccountSets of a served namespace. */
function startWatches(options: OperatorOptions, { onSet, onSecret, onExcessSecret }: Listeners) {
  const { namespaces } = options
  const onExcessSet = createExcessWarning(options)
  const watches = (namespaces.length > 0 ? namespaces : [undefined]).map((namespace) => ({
    namespace,
    ofSets: startInformer(options, {
      path: accountSetsPath(namespace),
      ...(namespace && { isNamespaceDeleted: () => isNamespaceDeleted(options.fetch, namespace) }),
      keep: summarizeSet,
      maxPerNamespace: MAX_SETS,
      onChange: onSet,
      onExcess: onExcessSet,
    }),
    ofSecrets: startInformer(options, {
      path: secretsPath(namespace),
      labelSelector: ACCOUNT_SET_LABEL,
      keep: summarizeSecret,
      maxPerNamespace: MAX_SECRETS,
      onChange: onSecret,
      onExcess: onExcessSecret,
    }),
  }))
  const informers = watches.flatMap(({ ofSets, ofSecrets }) => [ofSets, ofSecrets])
  const informerOf = (name: string) => watches.find(({ namespace = name }) => namespace === name)?.ofSets
  return { informers, informerOf }
}

/**
 * Returns a function that queues a reconciliation in a microtask. The informer reports the old object just before the new
 * one, and a single reconciliation must start after both calls.
 */
function createWaker(
  entries: ReadonlyMap<string, TrackedSet>,
  add: (key: string, isUrgent?: boolean) => void,
) {
  /** The AccountSets that are about to be queued, and whether that is urgent: a Secret has changed, or an entry is gone. */
  const waking = new Map<string, boolean>()

  function enqueue(key: string): void {
    const isUrgent = waking.get(key)
    waking.delete(key)
    entries.get(key)?.outdated?.abort()
    add(key, isUrgent)
  }

  return (key: string, cause: Cause): void => {
    if (cause === 'revocation') entries.get(key)?.revocationWaiting?.abort()
    if (!waking.has(key)) queueMicrotask(() => enqueue(key))
    waking.set(key, cause !== 'spec' || waking.get(key) === true)
  }
}

/** Logs at most once in each resync interval that a namespace has too many AccountSets. */
function createExcessWarning({ resyncMs, now, log }: OperatorOptions) {
  let warnedAt: number | undefined
  return (set: AccountSet): void => {
    if (isFresh(warnedAt, resyncMs, now())) return
    warnedAt = now()
    const error = `the operator serves only ${MAX_SETS} AccountSets in one namespace: delete some, or move them to another namespace`
    log('warn', 'pass_failed', { accountSet: keyOf(set), error })
  }
}

/** The watched Secrets, by the key of their AccountSet. */
function createSecretIndex() {
  /** By NAMESPACE/CREDENTIAL. */
  const all = new Map<string, AccountSecret>()
  const bySet = new Map<string, Set<AccountSecret>>()

  function remove(secret: AccountSecret): void {
    const ofSet = bySet.get(setKeyOf(secret))
    ofSet?.delete(secret)
    if (ofSet?.size === 0) bySet.delete(setKeyOf(secret))
  }

  return {
    of: (key: string): readonly AccountSecret[] => [...(bySet.get(key) ?? [])],
    /** Stores or removes the Secret, and returns the summary that the index held before. */
    update(secret: AccountSecret, isDeleted: boolean): AccountSecret | undefined {
      // A labeled Secret has no `set` if its name does not end with `.account`.
      if (!secret.set) return undefined
      const name = `${secret.namespace}/${secret.credential}`
      const before = all.get(name)
      if (before) remove(before)
      all.delete(name)
      if (isDeleted) return before
      all.set(name, secret)
      bySet.set(setKeyOf(secret), (bySet.get(setKeyOf(secret)) ?? new Set()).add(secret))
      return before
    },
  }
}
