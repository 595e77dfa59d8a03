/** `spec.waitSeconds`: delays the response to a mint or revoke request until the engine has applied the change. */
import type { Deps } from '../../core/deps.ts'
import { createQuota } from '../../core/quota.ts'
import { createAlarm, whenAborted } from '../../core/time-limit.ts'
import type { Applied, Checked, Engines } from '../../engines/applied.ts'
import type { Stored } from '../../engines/engine.ts'
import type { Kube } from '../../k8s/kube.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import { changes } from '../../k8s/watch.ts'
import { ACCOUNT_SELECTOR, readCredential } from './view.ts'
import { FREQUENT, SPARING } from './wait-pace.ts'

interface Options extends Pick<Deps, 'now'>, Partial<Pick<Deps, 'metrics'>> {
  readonly kube: Pick<Kube, 'getSecret' | 'watchSecrets'>
  readonly engines: Engines
  readonly maxWaits: number
  readonly canShareWatches: boolean
}

/** The last report of the engine. */
export type WaitResult = Pick<Checked<object>, 'applied' | 'obstacle' | 'report'>

/**
 * Waits until the engine has applied a write, and returns its last report. Never rejects, because the password must
 * reach the user. The calling code must fire `signal` at `until`, and also when the wait has ended.
 */
export type Wait = (
  written: StoredSecret,
  caller: { readonly user: string; readonly until: number; readonly signal: AbortSignal },
) => Promise<WaitResult>

interface Written extends Stored {
  /**
   * Whether the write is the revocation of a slot, which the next job may take at once. The operator finishes a
   * revocation before it sets a later password, so the wait follows whatever the Secret holds.
   */
  readonly isRelease: boolean
}

/**
 * The intervals at which waits reread their Secrets, with and without a watch, and the minimum. Together, all waits
 * make about one such read per interval.
 */
const REREAD_MS = { watched: 1000, unwatched: 200, least: 25 }

const condition = (status: Applied['status'], reason: Applied['reason'], message: string): Applied => ({
  type: 'Applied',
  status,
  reason,
  message,
})
const PENDING = condition('False', 'Pending', 'the engine has not confirmed the password yet')
const SUPERSEDED = condition('False', 'Superseded', 'the password has been replaced or removed since')
const EXPIRED = condition('False', 'Superseded', 'the password has expired, because its end date has passed')
const BUSY = condition(
  'Unknown',
  'Busy',
  "too many calls are waiting: do not repeat this one, but read the Credential's condition Applied",
)
const UNLISTED = condition('Unknown', 'NotReported', 'the Secret no longer declares an account')

export function createWait({ kube, engines, now, metrics, maxWaits, canShareWatches }: Options): Wait {
  const quota = createQuota({ count: maxWaits, bytes: 0 }, now)
  metrics?.trackOpen('waits', quota.count)
  const watchSecret = shareSecretWatches(kube)
  const pace = canShareWatches ? FREQUENT : SPARING

  /**
   * Tracks the current version of the written Secret, because operators report its version, which also changes with its
   * metadata.
   */
  function track(written: Written, onChange: () => void, signal: AbortSignal) {
    let stored: Stored | undefined = written
    function update(secret: StoredSecret | undefined): void {
      if (!stored) return
      if (secret && !isNewer(secret, stored)) return
      stored = secret && readCredential(secret)?.stored
      onChange()
    }
    const watch = canShareWatches ? watchSecret(written, update, signal) : { isLive: false, version: 0n }
    let readAt = watch.version > BigInt(written.resourceVersion) ? 0 : now()
    const interval = () =>
      watch.isLive ? quota.count() * REREAD_MS.watched : (quota.count() - 1) * REREAD_MS.unwatched
    return {
      watch,
      /**
       * Returns the current state of the Secret. Undefined once the value has been replaced, unless the write released
       * a slot or one revocation follows another.
       */
      async current(maxAgeMs = Math.max(interval(), REREAD_MS.least)): Promise<Stored | undefined> {
        if (now() - readAt >= maxAgeMs) {
          const secret = await kube.getSecret(written.namespace, written.secretName, { signal })
          readAt = now()
          if (secret.ok) update(secret.value)
        }
        const isStillRevoked = written.isRevoked && stored?.isRevoked
        return written.isRelease || isStillRevoked || stored?.value === written.value ? stored : undefined
      },
    }
  }

  /**
   * Checks the engine once, and decides whether the wait is over. A failure ends it only if it is final, because any
   * other may be about the previous value.
   */
  async function check(stored: Stored | undefined, maxAgeMs: number) {
    const [checked] = await engines.check(stored ? [{ stored }] : [], maxAgeMs)
    if (!checked) return { applied: SUPERSEDED, isOver: true }
    const { applied, obstacle, report, isFinal } = checked
    if (report?.expiredAt) return { applied: EXPIRED, isOver: true }
    return { applied, obstacle, report, isOver: isFinal || !isUnsettled(applied) }
  }

  async function* conditions(
    written: Written,
    until: number,
    signal: AbortSignal,
  ): AsyncGenerator<WaitResult> {
    const alarm = createAlarm()
    const secret = track(written, alarm.ring, signal)
    engines.follow(written.namespace, alarm.ring, signal)
    for (let index = 0; !signal.aborted; index += 1) {
      const round = () => ({ index, waits: quota.count(), leftMs: until - now() })
      let seen = await check(await secret.current(), pace.maxAgeMs(round()))
      const isApplied = seen.applied.status === 'True'
      // Shared reads can predate this write. A success is checked again unless it came from a watch.
      if (seen.isOver && !(isApplied && secret.watch.isLive))
        seen = await check(await secret.current(0), isApplied ? pace.pauseMs(round()) : 0)
      yield seen
      if (seen.isOver) return
      await alarm.sleep(pace.pauseMs(round()))
    }
  }

  return async (secret, { user, until, signal }) => {
    const credential = readCredential(secret)
    if (!credential) return { applied: UNLISTED }
    const { view, stored } = credential
    const written = { ...stored, isRelease: view.spec.slot !== undefined && stored.isRevoked === true }
    if (signal.aborted) return { applied: PENDING }
    const slot = quota.acquire(user, until)
    if (!slot) return { applied: BUSY }
    let last: WaitResult = { applied: PENDING }
    const follow = async () => {
      for await (last of conditions(written, until, signal));
    }
    await Promise.race([follow(), whenAborted(signal)]).catch(() => undefined)
    slot.release()
    return last
  }
}

const isNewer = ({ metadata }: StoredSecret, { resourceVersion }: Stored): boolean =>
  BigInt(metadata.resourceVersion) > BigInt(resourceVersion)

interface SecretWatch {
  isLive: boolean
  /** The version of its last event. A wait whose write is older may have missed a change. */
  version: bigint
  readonly stop: AbortController
  /** The callback of each wait, keyed by what it has written. */
  readonly listeners: Map<Stored, (secret: StoredSecret | undefined) => void>
}

/**
 * Shares one watch of the account Secrets for each namespace with a waiting request. It starts from the version of a
 * write, so no list is required.
 */
function shareSecretWatches(kube: Options['kube']) {
  const watches = new Map<string, SecretWatch>()

  async function run(watch: SecretWatch, { namespace, resourceVersion }: Stored): Promise<void> {
    const { signal } = watch.stop
    const events = await kube.watchSecrets(namespace, {
      labelSelector: ACCOUNT_SELECTOR,
      resourceVersion,
      signal,
    })
    if (!events.ok) return
    watch.isLive = true
    for await (const { object, isDeleted } of changes(events)) {
      watch.version = BigInt(object.metadata.resourceVersion)
      for (const [written, onChange] of watch.listeners) {
        if (object.metadata.name === written.secretName && isNewer(object, written))
          onChange(isDeleted ? undefined : object)
      }
    }
    // The API server closes every watch eventually. The next wait starts another.
    watch.isLive = false
    if (watches.get(namespace) === watch) watches.delete(namespace)
  }

  return (
    written: Stored,
    onChange: (secret: StoredSecret | undefined) => void,
    signal: AbortSignal,
  ): SecretWatch => {
    const { namespace } = written
    const watch = watches.get(namespace) ?? {
      isLive: false,
      version: BigInt(written.resourceVersion),
      stop: new AbortController(),
      listeners: new Map(),
    }
    if (!watches.has(namespace)) void run(watch, written)
    watches.set(namespace, watch)
    watch.listeners.set(written, onChange)
    signal.addEventListener('abort', () => {
      watch.listeners.delete(written)
      if (watch.listeners.size > 0) return
      watch.stop.abort()
      if (watches.get(namespace) === watch) watches.delete(namespace)
    })
    return watch
  }
}

/** Whether the condition may change soon, so that it is worth checking again. */
export const isUnsettled = ({ reason }: Applied): boolean =>
  reason === 'Pending' || reason === 'Failed' || reason === 'AccountSetMissing' || reason === 'Unreadable'
