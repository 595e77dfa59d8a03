/**
 * Translates a watch on Secrets into a watch on Credentials. The Applied condition can change while the Secret does
 * not. It is tracked separately and sent with the unchanged resourceVersion of the Secret.
 */
import type { Failure } from '../../core/failure.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { parseTimestamp } from '../../core/text.ts'
import { createAlarm } from '../../core/time-limit.ts'
import type { Applied, Engines } from '../../engines/applied.ts'
import type { Kube, KubeListOptions, WatchEvent } from '../../k8s/kube.ts'
import { listAll } from '../../k8s/list-all.ts'
import type { ObjectMeta, StoredSecret } from '../../k8s/objects.ts'
import { type CredentialView, completeView, readCredential, type StoredCredential } from './view.ts'
import { isUnsettled } from './wait.ts'

export type CredentialEvent =
  | { readonly type: 'ADDED' | 'MODIFIED' | 'DELETED'; readonly view: CredentialView }
  | { readonly type: 'BOOKMARK'; readonly resourceVersion: string; readonly endsInitialEvents?: true }
  | { readonly type: 'ERROR'; readonly failure: Failure }

interface WatchOptions {
  readonly selectors?: Pick<KubeListOptions, 'labelSelector' | 'fieldSelector'>
  readonly namespace: string | undefined
  /** The version that the caller has seen. Undefined: start now. */
  readonly after: string | undefined
  readonly sendsInitialEvents: boolean
  /** A person reads the events, so avoid repeating rows. */
  readonly isQuiet: boolean
  /** Without bookmarks, a repeated event moves the caller's position back, so repeat fewer. */
  readonly allowsBookmarks: boolean
  /** Accounts for the memory that this watch holds. False when the caller's watches hold too much. */
  readonly reserve: (bytes: number) => boolean
  readonly signal: AbortSignal
}

interface WatchServices {
  readonly kube: Pick<Kube, 'listSecrets' | 'watchSecrets' | 'serverNow'>
  readonly engines: Engines
}

/** `applied` is what the caller was told. It is missing while the Secret's own event is still to come. */
type TrackedCredential = StoredCredential & { readonly bytes: number; readonly applied?: Applied }

type SecretEvent = WatchEvent<StoredSecret>

const TICK_MS = 1000
/** Settled credentials are also checked periodically: a Cluster can start to read a Secret at any time. */
const TICKS_FOR_ALL = 15
const SHARED_MS = 500
/**
 * A quiet watch accepts increasingly old shared reads. That saves calls where the mint service is not permitted to
 * watch an operator.
 */
const OLDER_EACH_TICK_MS = 250
const RECENT_MS = 10_000

/** The events end when `signal` fires, when the API server closes its watch, or after an ERROR. */
export async function watchCredentials(
  { kube, engines }: WatchServices,
  options: WatchOptions,
): Promise<Result<AsyncGenerator<CredentialEvent>>> {
  const { namespace, after, sendsInitialEvents, isQuiet, allowsBookmarks, reserve } = options
  const { selectors, signal } = options
  const selection = { ...selectors, signal }
  const tracker = createTracker(reserve)
  let listedAt = ''
  const list = async (page: KubeListOptions): ReturnType<Kube['listSecrets']> => {
    const listed = tracker.isFull() ? fail(FULL) : await kube.listSecrets(namespace, page)
    if (listed.ok) listedAt = listed.value.resourceVersion
    return listed
  }
  const listed = await listAll(list, selection, (secret) =>
    tracker.set(secret.metadata, readCredential(secret)),
  )
  if (!listed.ok) return listed
  let seen = after ?? listedAt
  const changes = await kube.watchSecrets(namespace, { ...selection, resourceVersion: seen })
  if (!changes.ok) return changes

  const inbox = createInbox<SecretEvent>(signal)
  engines.follow(namespace, inbox.announceEngineChange, signal)

  /** Sends the Credentials with a new condition. Their versions are old, so a bookmark then restores the caller's position. */
  async function* recheck(
    credentials: readonly TrackedCredential[],
    type: 'ADDED' | 'MODIFIED',
    shouldSend: (now: Required<TrackedCredential>) => boolean,
    maxAgeMs = SHARED_MS,
  ): AsyncGenerator<CredentialEvent> {
    const checked = await engines.check(credentials, maxAgeMs)
    const changed = checked.filter(shouldSend)
    for (const each of checked) tracker.markSent(each)
    for (const each of changed) yield { type, view: completeView(each, kube.serverNow()) }
    if (type === 'ADDED') yield { type: 'BOOKMARK', resourceVersion: seen, endsInitialEvents: true }
    else if (changed.length > 0) yield { type: 'BOOKMARK', resourceVersion: seen }
  }

  /** The engine may have answered between the caller's list and this watch, and no version records that. */
  function mayBeMissed({ applied, stored }: Required<TrackedCredential>): boolean {
    if (after === undefined || (applied.status === 'Unknown' && !allowsBookmarks)) return false
    return !isQuiet || kube.serverNow() - (parseTimestamp(stored.at) ?? 0) < RECENT_MS
  }

  let ticks = 0
  let changedAtTick = 0
  function recheckDue(cause: 'tick' | 'news'): AsyncGenerator<CredentialEvent> {
    if (cause === 'tick') ticks += 1
    const isAllDue = cause === 'tick' && ticks % TICKS_FOR_ALL === 0
    const due = tracker.all().filter(({ applied }) => applied && (isAllDue || isUnsettled(applied)))
    const olderMs = isAllDue ? 0 : (ticks - changedAtTick) * OLDER_EACH_TICK_MS
    return recheck(due, 'MODIFIED', tracker.differs, SHARED_MS + olderMs)
  }

  async function translate(change: SecretEvent): Promise<CredentialEvent | undefined> {
    if (change.type === 'ERROR') return change
    const { metadata } = change.object
    seen = metadata.resourceVersion
    if (change.type === 'BOOKMARK') return { type: 'BOOKMARK', resourceVersion: seen }
    changedAtTick = ticks
    const before = tracker.get(metadata)
    const current = sharedCredentialIn(change.object)
    const isReplayed = BigInt(seen) <= BigInt(listedAt)
    tracker.set(metadata, change.type === 'DELETED' ? undefined : current)
    const updated = tracker.get(metadata)
    const [checked] = await engines.check(updated ? [updated] : [], SHARED_MS)
    if (checked) {
      tracker.markSent(checked)
      return {
        type: before || isReplayed ? change.type : 'ADDED',
        view: completeView(checked, kube.serverNow()),
      }
    }
    const { view } = current ?? before ?? {}
    if (view)
      return { type: 'DELETED', view: { ...view, metadata: { ...view.metadata, resourceVersion: seen } } }
    // It may have been a Credential when the caller listed. Only a new list can tell.
    return isReplayed && change.type === 'MODIFIED'
      ? { type: 'ERROR', failure: { reason: 'kube_expired' } }
      : undefined
  }

  async function* events(secrets: AsyncIterator<SecretEvent>): AsyncGenerator<CredentialEvent> {
    const isCurrent = ({ stored }: TrackedCredential) => BigInt(stored.resourceVersion) <= BigInt(seen)
    yield* sendsInitialEvents
      ? recheck(tracker.all(), 'ADDED', () => true)
      : recheck(tracker.all().filter(isCurrent), 'MODIFIED', mayBeMissed)
    for await (const next of inbox.merge(secrets)) {
      if (next === 'tick' || next === 'news') {
        yield* recheckDue(next)
      } else {
        const event = await translate(next)
        if (event) yield event
        if (event?.type === 'ERROR') return
      }
      if (tracker.isFull()) return yield { type: 'ERROR', failure: FULL }
    }
  }
  return tracker.isFull() ? fail(FULL) : ok(events(changes.value))
}

/** Watches get the same object for the same event, so they can hold one Credential between them. */
const shared = new WeakMap<StoredSecret, StoredCredential | undefined>()

function sharedCredentialIn(secret: StoredSecret): StoredCredential | undefined {
  if (!shared.has(secret)) shared.set(secret, readCredential(secret))
  return shared.get(secret)
}

const FULL = { reason: 'overloaded' } as const

/** The Credentials in one watch. */
function createTracker(reserve: WatchOptions['reserve']) {
  const entries = new Map<string, TrackedCredential>()
  const keyOf = ({ namespace, name }: ObjectMeta) => `${namespace}/${name}`
  const keyIn = ({ stored }: TrackedCredential) =>
    keyOf({ namespace: stored.namespace, name: stored.secretName })
  let isFull = false
  return {
    isFull: () => isFull,
    all: () => [...entries.values()],
    get: (secret: ObjectMeta) => entries.get(keyOf(secret)),
    set(secret: ObjectMeta, credential: StoredCredential | undefined): undefined {
      const key = keyOf(secret)
      const bytes = credential ? JSON.stringify(credential).length : 0
      const more = bytes - (entries.get(key)?.bytes ?? 0)
      if (!reserve(more)) isFull = true
      if (credential) entries.set(key, { ...credential, bytes })
      else entries.delete(key)
    },
    markSent: (credential: TrackedCredential) => entries.set(keyIn(credential), credential),
    differs: (credential: TrackedCredential) =>
      entries.get(keyIn(credential))?.applied?.message !== credential.applied?.message,
  }
}

/** Merges items with a tick every second and with news. `Promise.race` would leak one reaction per tick while no item comes. */
function createInbox<T>(signal: AbortSignal) {
  const ready = new Set<IteratorResult<T> | 'tick' | 'news'>()
  const alarm = createAlarm()
  const push = (item: IteratorResult<T> | 'tick' | 'news') => {
    ready.add(item)
    alarm.ring()
  }
  async function* merge(items: AsyncIterator<T>): AsyncGenerator<T | 'tick' | 'news'> {
    const timer = setInterval(push, TICK_MS, 'tick')
    void items.next().then(push)
    try {
      while (!signal.aborted) {
        await alarm.sleep(TICK_MS)
        for (const next of ready) {
          ready.delete(next)
          if (typeof next === 'string') yield next
          else if (next.done) return
          else {
            yield next.value
            void items.next().then(push)
          }
        }
      }
    } finally {
      clearInterval(timer)
      void items.return?.()
    }
  }
  return { merge, announceEngineChange: () => push('news') }
}
