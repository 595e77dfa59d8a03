/**
 * Translates a watch on Secrets into a watch on Credentials. The Applied condition can change while the Secret does
 * not. It is tracked separately and sent with the unchanged resourceVersion of the Secret.
 */
import { fail, ok, type Result } from '../../core/result.ts'
import { parseTimestamp } from '../../core/text.ts'
import type { Engines } from '../../engines/applied.ts'
import type { Kube, KubeListOptions, Page, WatchEvent } from '../../k8s/kube.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import { PAGE_SIZE } from './pages.ts'
import { readCredential } from './view.ts'
import { isUnsettled } from './wait.ts'
import {
  type CheckedCredential,
  type CredentialEvent,
  recheckConditions,
  SHARED_MS,
  translateChange,
  type WatchContext,
} from './watch-events.ts'
import { createInbox } from './watch-inbox.ts'
import { createTracker, type TrackedCredential } from './watch-tracker.ts'

interface WatchOptions {
  readonly selectors?: Pick<KubeListOptions, 'labelSelector' | 'fieldSelector'>
  readonly namespace: string | undefined
  /** The version that the caller has seen, or undefined to start from now. */
  readonly after: string | undefined
  readonly sendsInitialEvents: boolean
  /** Whether to avoid repeating rows, because a person reads the events. */
  readonly isQuiet: boolean
  /**
   * Whether the caller accepts bookmarks. Without them, fewer events are repeated, because each moves the caller's
   * position back.
   */
  readonly allowsBookmarks: boolean
  /** Accounts for the memory that this watch holds. False when the caller's watches hold too much. */
  readonly reserve: (bytes: number) => boolean
  readonly signal: AbortSignal
}

interface WatchServices {
  readonly kube: Pick<Kube, 'getSecret' | 'listSecrets' | 'watchSecrets' | 'serverNow'> & {
    /** Whether the watch on Secrets is forbidden, and therefore reports no change. */
    readonly isIdle?: () => boolean
  }
  readonly engines: Engines
}

type SecretEvent = WatchEvent<StoredSecret>
type ListPosition = Omit<Page<never>, 'items'>

/** One open watch. */
interface Watch extends WatchContext {
  readonly kube: WatchServices['kube']
  readonly options: WatchOptions
  /** Adds a page of the initial list to the tracker. */
  readonly trackPage: (next?: string) => Promise<Result<ListPosition>>
  /** The caller's position: the version of the last event from the API server. */
  seen: string
}

/**
 * The number of ticks between two checks of all Credentials, including settled ones: a Cluster can start to read a
 * Secret at any time.
 */
const TICKS_FOR_ALL = 15
/**
 * How much older a shared read may be with each tick since the last change of a Secret. That saves calls where the mint
 * service is not permitted to watch an operator.
 */
const OLDER_EACH_TICK_MS = 250
const RECENT_MS = 10_000

const FULL = { reason: 'overloaded' } as const

/**
 * Starts a watch on Credentials. The events end when `signal` fires, when the API server closes its watch, or after an
 * ERROR.
 */
export async function watchCredentials(
  { kube, engines }: WatchServices,
  options: WatchOptions,
): Promise<Result<AsyncGenerator<CredentialEvent>>> {
  const { namespace, after, selectors, signal } = options
  const selection = { ...selectors, signal }
  const tracker = createTracker(options.reserve)

  async function trackPage(next?: string): Promise<Result<ListPosition>> {
    const page = await kube.listSecrets(namespace, {
      ...selection,
      limit: PAGE_SIZE,
      ...(next && { continue: next }),
    })
    if (!page.ok) return page
    const { items, ...position } = page.value
    for (const secret of items) tracker.set(secret.metadata, readCredential(secret))
    return tracker.isFull() ? fail(FULL) : ok(position)
  }

  const first = await trackPage()
  if (!first.ok) return first
  const list = first.value
  const watch = { kube, engines, tracker, signal, options, trackPage, seen: after ?? list.resourceVersion }
  const changes = await kube.watchSecrets(namespace, { ...selection, resourceVersion: watch.seen })
  if (!changes.ok) return changes

  const inbox = createInbox<SecretEvent>(signal)
  engines.follow(namespace, inbox.announceEngineChange, signal)

  async function* events(secrets: AsyncIterator<SecretEvent>): AsyncGenerator<CredentialEvent> {
    const listed = yield* sendListed(watch, list.continue)
    if (!listed.ok) return yield { type: 'ERROR', failure: listed.failure }
    yield* sendChanges(watch, inbox.merge(secrets), list.resourceVersion)
  }
  return ok(events(changes.value))
}

/**
 * Sends the events for the initial list. It sends each page before it reads the next one, so that whole Credentials
 * need not stay in memory.
 */
async function* sendListed(
  watch: Watch,
  nextPage: string | undefined,
): AsyncGenerator<CredentialEvent, Result<undefined>> {
  for (let next = nextPage; ;) {
    yield* watch.options.sendsInitialEvents ? sendInitial(watch) : sendMissed(watch)
    watch.tracker.dropOldViews()
    if (next === undefined) break
    const page = await watch.trackPage(next)
    if (!page.ok) return page
    next = page.value.continue
  }
  if (watch.options.sendsInitialEvents)
    yield { type: 'BOOKMARK', resourceVersion: watch.seen, endsInitialEvents: true }
  return ok(undefined)
}

async function* sendInitial(watch: Watch): AsyncGenerator<CredentialEvent> {
  const unsent = watch.tracker.filter(({ applied }) => !applied)
  for (const view of await recheckConditions(watch, unsent, () => true, SHARED_MS))
    yield { type: 'ADDED', view }
}

/**
 * Sends the conditions that the caller may have missed. The engine may have answered between the caller's list and this
 * watch, and no version records that.
 */
function sendMissed(watch: Watch): AsyncGenerator<CredentialEvent> {
  const { after, allowsBookmarks, isQuiet } = watch.options
  function mayBeMissed({ applied, stored }: CheckedCredential): boolean {
    if (after === undefined || (applied.status === 'Unknown' && !allowsBookmarks)) return false
    return !isQuiet || watch.kube.serverNow() - (parseTimestamp(stored.at) ?? 0) < RECENT_MS
  }
  const current = watch.tracker.filter(
    ({ applied, stored }) => !applied && BigInt(stored.resourceVersion) <= BigInt(watch.seen),
  )
  return sendConditions(watch, current, mayBeMissed, SHARED_MS)
}

/**
 * Rechecks the conditions, and sends those that `shouldSend` selects as MODIFIED events. Their versions are old, so a
 * bookmark then restores the caller's position.
 */
async function* sendConditions(
  watch: Watch,
  credentials: readonly TrackedCredential[],
  shouldSend: (credential: CheckedCredential) => boolean,
  maxAgeMs: number,
): AsyncGenerator<CredentialEvent> {
  const views = await recheckConditions(watch, credentials, shouldSend, maxAgeMs)
  for (const view of views) yield { type: 'MODIFIED', view }
  if (views.length > 0) yield { type: 'BOOKMARK', resourceVersion: watch.seen }
}

async function* sendChanges(
  watch: Watch,
  inbox: AsyncIterable<SecretEvent | 'tick' | 'news'>,
  listedAt: string,
): AsyncGenerator<CredentialEvent> {
  const { tracker } = watch
  const differs = ({ stored, applied }: CheckedCredential) => tracker.differs(stored, applied)
  let ticks = 0
  let changedAtTick = 0

  function recheckDue(cause: 'tick' | 'news'): AsyncGenerator<CredentialEvent> {
    if (cause === 'tick') ticks += 1
    const isAllDue = cause === 'tick' && ticks % TICKS_FOR_ALL === 0
    const due = tracker.filter(
      ({ applied, isPostponed }) =>
        applied !== undefined && (isAllDue || isUnsettled(applied) || (isPostponed && cause === 'tick')),
    )
    const olderMs = isAllDue ? 0 : (ticks - changedAtTick) * OLDER_EACH_TICK_MS
    return sendConditions(watch, due, differs, SHARED_MS + olderMs)
  }

  async function translate(event: SecretEvent): Promise<CredentialEvent | undefined> {
    if (event.type === 'ERROR') return event
    const { type, object } = event
    watch.seen = object.metadata.resourceVersion
    if (type === 'BOOKMARK') return { type, resourceVersion: watch.seen }
    changedAtTick = ticks
    return translateChange(watch, { type, object }, BigInt(watch.seen) <= BigInt(listedAt))
  }

  for await (const next of inbox) {
    if (next === 'tick' || next === 'news') {
      // An idle watch would judge Secrets that may have changed or gone since the list.
      if (!watch.kube.isIdle?.()) yield* recheckDue(next)
    } else {
      const event = await translate(next)
      if (event) yield event
      if (event?.type === 'ERROR') return
    }
    if (tracker.isFull()) return yield { type: 'ERROR', failure: FULL }
  }
}
