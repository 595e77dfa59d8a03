/** `spec.waitSeconds`: delays the response to a mint or revoke request until the engine has applied the change. */
import type { Deps } from '../../core/deps.ts'
import { createQuota } from '../../core/quota.ts'
import { createAlarm, whenAborted } from '../../core/time-limit.ts'
import type { Applied, Checked, Engines } from '../../engines/applied.ts'
import type { Stored } from '../../engines/engine.ts'
import type { Kube } from '../../k8s/kube.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import { readCredential } from './view.ts'
import { FREQUENT, SPARING } from './wait-pace.ts'
import { isNewer, type Lifetime, shareWatches } from './wait-watches.ts'

interface Options extends Pick<Deps, 'now'>, Partial<Pick<Deps, 'metrics'>> {
  readonly kube: Pick<Kube, 'getSecret' | 'watchSecrets'>
  readonly engines: Engines
  readonly maxWaits: number
  readonly canShareWatches: boolean
}

/** The last report of the engine. */
export type WaitResult = Pick<Checked<object>, 'applied' | 'blocker' | 'report'>

/**
 * Waits until the engine has applied a write, and returns its last report. Never rejects, because the password must
 * reach the user. The calling code must fire `signal` at `until`, and also when the wait has ended.
 */
export type Wait = (written: StoredSecret, caller: Caller) => Promise<WaitResult>

interface Caller extends Lifetime {
  readonly user: string
  readonly until: number
}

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
  const listen = shareWatches({ kube, engines, now })
  const pace = canShareWatches ? FREQUENT : SPARING

  /**
   * Tracks the current version of the written Secret, because operators report its version, which also changes with its
   * metadata. Calls `onChange` when the Secret or an engine's object changes.
   */
  function track(written: Written, onChange: () => void, lifetime: Lifetime) {
    const { signal } = lifetime
    let stored: Stored | undefined = written
    function update(secret: StoredSecret | undefined): void {
      if (!stored) return
      if (secret && !isNewer(secret, stored)) return
      stored = secret && readCredential(secret)?.stored
      onChange()
    }
    const listener = { written, onSecret: update, onEngineChange: onChange }
    const watch = canShareWatches ? listen(listener, lifetime) : { isLive: false, version: 0n }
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
    const { applied, blocker, report, isFinal } = checked
    if (report?.expiredAt) return { applied: EXPIRED, isOver: true }
    return { applied, blocker, report, isOver: isFinal || !isUnsettled(applied) }
  }

  async function* conditions(written: Written, caller: Caller): AsyncGenerator<WaitResult> {
    const { until, signal } = caller
    const alarm = createAlarm()
    const secret = track(written, alarm.ring, caller)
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

  return async (secret, caller) => {
    const { user, until, signal } = caller
    const credential = readCredential(secret)
    if (!credential) return { applied: UNLISTED }
    const { view, stored } = credential
    const written = { ...stored, isRelease: view.spec.slot !== undefined && stored.isRevoked === true }
    if (signal.aborted) return { applied: PENDING }
    const slot = quota.acquire(user, until)
    if (!slot) return { applied: BUSY }
    let last: WaitResult = { applied: PENDING }
    const follow = async () => {
      for await (last of conditions(written, caller));
    }
    await Promise.race([follow(), whenAborted(signal)]).catch(() => undefined)
    slot.release()
    return last
  }
}

/** Whether the condition may change soon, so that it is worth checking again. */
export const isUnsettled = ({ reason }: Applied): boolean =>
  reason === 'Pending' || reason === 'Failed' || reason === 'AccountSetMissing' || reason === 'Unreadable'
