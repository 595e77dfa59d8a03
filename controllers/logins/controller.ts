/** The Login controller (`mintonce deliver`). This file decides when each Login is reconciled. */
import type { KubernetesObject } from '@kubernetes/client-node'
import type { Fetch } from '../../src/core/deps.ts'
import { abortable, isFresh, whenAborted } from '../../src/core/time-limit.ts'
import { accountNames, fullName, type Login, secretName } from '../../src/k8s/crds/login.ts'
import { backOff } from '../core/back-off.ts'
import { loginsPath, secretsPath } from '../k8s/paths.ts'
import { startInformer } from '../runtime/informer.ts'
import { createQueue } from '../runtime/queue.ts'
import { createAccountWatches } from './account-watches.ts'
import { createCluster } from './cluster.ts'
import { pollRevokedOutages } from './health/revoked-outages.ts'
import { summarize } from './login-summary.ts'
import { createLargeObjectLimiter } from './reconcile/large-objects.ts'
import { type LoginServices, type Memory, reconcileLogin } from './reconcile/reconcile.ts'
import { createSelectiveResync, type ResyncEntry } from './resync.ts'
import { LOGIN_LABEL } from './secret/secret.ts'
import { REASONS, type State } from './status.ts'

export interface LoginControllerOptions extends Omit<LoginServices, 'cluster'> {
  /** Calls the Kubernetes API. */
  readonly fetch: Fetch
  /** The namespaces whose Logins the controller serves. Empty means all. */
  readonly namespaces: readonly string[]
  /**
   * The API group in which to watch Credentials. Undefined if that would keep the mint service from scaling to zero: the
   * controller then watches the account Secrets.
   */
  readonly watchedGroup: string | undefined
  /** How often every Login is checked, regardless of watch events. */
  readonly resyncMs: number
  /** If true, a resync checks only the consumers of a healthy Login that has nothing due, as long as the watches work. */
  readonly skipsIdleLogins?: boolean
  readonly signal: AbortSignal
}

/** Everything that the controller keeps in memory about one Login. */
interface TrackedLogin extends Memory, ResyncEntry {
  /** The reason that the last reconciliation reported, and since when it has been unchanged. */
  lastState?: { readonly reason: State['reason']; readonly since: number }
  /** After a failure, only a change to the Login's spec triggers a reconciliation before this time. */
  retryAt?: number
  /** The next reconciliation was triggered by more than its timer, so it must not reuse the cached accounts. */
  isWoken?: boolean
  /** When one of the Login's account Secrets last changed. Cleared once the engine has applied the change. */
  accountChangedAt?: number | undefined
}

const POLL_MS = { shortest: 100, blocked: 1000, longest: 30_000 }
const RETRY_MS = { first: 200, longest: 60_000 }

/** The most Logins served in one namespace. There is a limit because a summary of each Login is kept in memory. */
const MAX_LOGINS = 2000
/** How many successful restart dry runs are remembered for one namespace. */
const MAX_DRY_RUNS = 10_000

export const isLoginReady = (state: State | undefined): boolean =>
  state?.reason === 'Delivered' || state?.isReady === true

/** Shared by the long-running controller and `--once`: tracks the Logins and reconciles them within the memory limits. */
function createReconciler(options: LoginControllerOptions) {
  const entries = new Map<string, TrackedLogin>()
  const entriesIn = (namespace: string) =>
    [...entries.values()].filter(({ login }) => login.metadata.namespace === namespace)
  const secretsIn = (namespace: string) => entriesIn(namespace).map(({ login }) => secretName(login))
  const cluster = createCluster(options.fetch, { secretsIn, signal: options.signal })
  const whenThereIsRoom = createLargeObjectLimiter(cluster)

  let serial = 0
  function track(login: Login): void {
    entries.set(fullName(login.metadata), { login, serial })
    serial += 1
  }

  /**
   * Limits the workload names kept between reconciliations. `restarted` is needed only until the rotation is complete.
   * `restartable` caches the successful dry runs, which are simply repeated if it is dropped.
   */
  function trim(entry: TrackedLogin, state: State | undefined): void {
    if (state?.reason === 'Delivered') delete entry.restarted
    const sizes = entriesIn(entry.login.metadata.namespace).map(({ restartable }) => restartable?.size ?? 0)
    if (sizes.reduce((sum, size) => sum + size, 0) > MAX_DRY_RUNS) delete entry.restartable
  }

  async function reconcileEntry(entry: TrackedLogin): Promise<State | undefined> {
    const isOnlyTimer = !entry.isWoken
    entry.isWoken = false
    entry.idleConsumers = undefined
    const state = await whenThereIsRoom(entry.login.metadata.namespace, (limited) =>
      reconcileLogin({ ...options, cluster: limited }, entry.login, entry, { isOnlyTimer }),
    )
    trim(entry, state)
    return state
  }

  return { entries, cluster, track, reconcileEntry }
}

/** The namespaces to list or watch. A single `undefined` stands for the whole cluster. */
const scopes = (namespaces: readonly string[]) => (namespaces.length > 0 ? namespaces : [undefined])

/** The delay until the next reconciliation. Undefined if the Login needs no timer. */
function nextDelay(entry: TrackedLogin, state: State, now: number, longestMs: number): number | undefined {
  const delay = delayOfState(entry, state, now, longestMs)
  if (state.recheckAt === undefined) return delay
  return Math.min(Math.max(state.recheckAt - now, 0), delay ?? Number.POSITIVE_INFINITY)
}

/**
 * Returns the delay that a state calls for, and records in `entry` when its reason first appeared. The longer a wait has
 * lasted, the less often it is polled.
 */
function delayOfState(
  entry: TrackedLogin,
  { reason, until }: State,
  now: number,
  longestMs: number,
): number | undefined {
  if (entry.lastState?.reason !== reason) entry.lastState = { reason, since: now }
  if (reason === 'CallFailed') return backOff(RETRY_MS, entry.failures ?? 1)
  if (until !== undefined) return Math.max(until - now, 0)
  if (reason === 'Delivered' || reason === 'Invalid' || reason === 'Revoked') return undefined
  const shortest = reason === 'WaitingForEngine' ? POLL_MS.shortest : POLL_MS.blocked
  return Math.min(Math.max((now - entry.lastState.since) / 10, shortest), longestMs)
}

/**
 * Returns the delay until the Credentials are read again after an account Secret has changed, or infinity if no change is
 * pending. A revocation locks the application out only when the engine applies it, which a watch of the Secrets does not
 * show. The delay grows, so that the mint service can scale to zero while an engine is down.
 */
function findFollowUpDelay(entry: TrackedLogin, now: number): number {
  // If the Login was woken during its reconciliation, the accounts may have been read before the change.
  const isSettled = !entry.hasUnappliedAccount && !entry.failures && !entry.isWoken
  if (isSettled) entry.accountChangedAt = undefined
  if (entry.accountChangedAt === undefined) return Number.POSITIVE_INFINITY
  return Math.max((now - entry.accountChangedAt) / 2, POLL_MS.blocked)
}

/** Caches the accounts that each Login uses: those in its spec, and those with a password in its status. */
const accountsOfLogins = new WeakMap<Login, ReadonlySet<string>>()

function usesAccount(login: Login, account: string): boolean {
  const { active, retiring = [] } = login.status ?? {}
  const accounts =
    accountsOfLogins.get(login) ?? new Set([accountNames(login), active ?? [], retiring].flat().map(fullName))
  accountsOfLogins.set(login, accounts)
  return accounts.has(account)
}

/** Serves at most `MAX_LOGINS` Logins in each namespace, until `signal` fires. */
export function startLoginController(options: LoginControllerOptions) {
  const { namespaces, watchedGroup, resyncMs, now, log, signal } = options
  const { entries, cluster, track, reconcileEntry } = createReconciler(options)
  const queue = createQueue(async (key) => {
    const entry = entries.get(key)
    if (!entry) return undefined
    if (entry.retryAt && now() < entry.retryAt) return entry.retryAt - now()
    const { login } = entry
    const { generation } = login.metadata
    // A follow-up must not rely on the accounts that the last reconciliation has remembered.
    if (entry.accountChangedAt !== undefined) entry.isWoken = true
    const state = await reconcileEntry(entry)
    watchAccounts(entry, state)
    const delay = state && nextDelay(entry, state, now(), watchedGroup ? POLL_MS.longest : resyncMs)
    entry.delivered = state?.reason === 'Delivered' ? { login, dueAt: now() + (delay ?? 0) } : undefined
    // If the spec has changed during the failed reconciliation, do not delay the next one.
    const isBackingOff = state?.reason === 'CallFailed' && generation === entry.login.metadata.generation
    entry.retryAt = isBackingOff ? now() + (delay ?? 0) : 0
    const shortest = Math.min(delay ?? resyncMs, findFollowUpDelay(entry, now()))
    // Longer delays are left to the resync. This also avoids the 24-day limit of Node's timers.
    return shortest < resyncMs ? shortest : undefined
  }, signal)
  /** Queues a reconciliation of the Login with this `NAMESPACE/NAME`. A Login with a held password is always urgent. */
  const wake = (key: string | undefined, isUrgent = false) => {
    const entry = entries.get(key ?? '')
    if (!key || !entry) return
    entry.isWoken = true
    queue.add(key, isUrgent || entry.held !== undefined)
  }
  const accountWatches = createAccountWatches(options, {
    onCredential: wake,
    onSecret(account, isUrgent) {
      for (const [key, entry] of entries) {
        if (!usesAccount(entry.login, account)) continue
        entry.accountChangedAt = now()
        wake(key, isUrgent)
      }
    },
  })

  /** Starts the watch that covers the Login's accounts, unless it is already running. */
  function watchAccounts({ held, login }: TrackedLogin, state: State | undefined): void {
    if (namespaces.length === 0) accountWatches.watch(undefined)
    // A Login can name any namespace, so a watch starts there only after an account has consented. A held password or a
    // ready Login proves that.
    else if (held || isLoginReady(state)) accountWatches.watch((held ?? accountNames(login)[0])?.namespace)
  }

  function onLogin(login: Login, isDeleted: boolean): void {
    const key = fullName(login.metadata)
    const entry = entries.get(key)
    if (isDeleted) {
      entries.delete(key)
    } else if (entry && entry.login.metadata.uid === login.metadata.uid) {
      const hasNewSpec = entry.login.metadata.generation !== login.metadata.generation
      entry.login = login
      // A status update does not need another reconciliation.
      if (!hasNewSpec) return
      entry.retryAt = 0
      wake(key)
    } else {
      track(login)
      wake(key)
    }
  }

  const warnedAt = new Map<string, number>()
  function onExcessLogin({ metadata }: Login): void {
    if (isFresh(warnedAt.get(metadata.namespace), resyncMs, now())) return
    warnedAt.set(metadata.namespace, now())
    const error = `the Login controller serves only ${MAX_LOGINS} Logins in one namespace: delete some, or move them to another namespace`
    log('warn', 'pass_failed', { login: fullName(metadata), error })
  }

  const informers = scopes(namespaces).flatMap((namespace) => [
    startInformer(options, {
      path: loginsPath(namespace),
      keep: summarize,
      maxPerNamespace: MAX_LOGINS,
      onChange: onLogin,
      onExcess: onExcessLogin,
    }),
    startInformer(options, {
      path: secretsPath(namespace),
      labelSelector: LOGIN_LABEL,
      isMetadataOnly: true,
      keep: summarizeSecret,
      maxPerNamespace: MAX_LOGINS,
      onChange: ({ login }) => wake(login),
      onExcess: ({ login }) => wake(login),
    }),
  ])

  const isReady = () => informers.every(({ isConnected }) => isConnected()) && !accountWatches.isOverloaded()
  const resyncSelectively = createSelectiveResync({ ...options, cluster, wake })
  const resync = setInterval(() => {
    const isWatching = isReady() && accountWatches.areComplete()
    if (options.skipsIdleLogins && isWatching) void resyncSelectively(entries.values())
    // Resync all Logins at once, so that a mint service on Knative can scale to zero in between.
    else for (const key of entries.keys()) wake(key)
  }, resyncMs)
  signal.addEventListener('abort', () => clearInterval(resync))
  const logins = (): readonly Login[] => [...entries.values()].map(({ login }) => login)
  pollRevokedOutages({ cluster, logins, wake, signal })
  return { logins, isReady, finishRunning: queue.finishRunning }
}

const summarizeSecret = ({ metadata }: KubernetesObject) => ({
  version: metadata?.resourceVersion,
  login: `${metadata?.namespace}/${metadata?.labels?.[LOGIN_LABEL]}`,
})

/** `--once` gives up on a Login after this many failed reconciliations in a row, unless it has a held password. */
const TRIES = 5

/** Whether `--once` should reconcile the Login again instead of accepting this state as its result. */
function isWorthWaiting({ held, failures = 0, stalledSince }: TrackedLogin, state: State): boolean {
  const { reason } = state
  if (reason === 'CallFailed') return failures < TRIES || held !== undefined
  // A stalled workload is reported only after a grace period, so the process must keep running until then.
  if (stalledSince !== undefined) return true
  if (isLoginReady(state)) return false
  // Wait even for a blocked Login if it has a held password, which would be lost when this process exits.
  return REASONS[reason] === 'waiting' || (REASONS[reason] === 'blocked' && held !== undefined)
}

/** `--once`: reconciles each Login until it is ready, blocked, stalled or keeps failing, or `signal` fires. */
export async function runOnce(
  options: LoginControllerOptions,
): Promise<ReadonlyMap<string, State | undefined>> {
  const { namespaces, now, signal } = options
  // Open watches would keep the process alive.
  const watches = abortable(signal)
  const { entries, cluster, track, reconcileEntry } = createReconciler({ ...options, signal: watches.signal })
  const logins = (await Promise.all(scopes(namespaces).map(cluster.listLogins))).flat()
  for (const login of logins) track(login)
  const states = new Map<string, State | undefined>([...entries.keys()].map((key) => [key, undefined]))
  const { promise: allDone, resolve } = Promise.withResolvers<void>()

  const queue = createQueue(async (key) => {
    const entry = entries.get(key)
    const state = entry && (await reconcileEntry(entry))
    if (!state) states.delete(key)
    else states.set(key, state)
    if (entry && state && isWorthWaiting(entry, state)) {
      const delay = nextDelay(entry, state, now(), POLL_MS.blocked) ?? POLL_MS.longest
      return Math.min(delay, POLL_MS.longest)
    }
    entries.delete(key)
    if (entries.size === 0) resolve()
    return undefined
  }, signal)
  for (const key of entries.keys()) queue.add(key)
  if (entries.size > 0 && !signal.aborted)
    await Promise.race([allDone, whenAborted(signal).catch(queue.finishRunning)])
  watches.abort()
  return states
}
