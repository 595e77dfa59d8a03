/** Revokes expired passwords. A scan keeps no state, so any process can run one, and several can run at once. */
import { forEachLimited } from '../../core/concurrency.ts'
import type { Deps } from '../../core/deps.ts'
import { EXPIRY_AUTHOR } from '../../core/expired.ts'
import type { Failure } from '../../core/failure.ts'
import { messageOf } from '../../core/notice.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { isFresh, sleep, timeLimit } from '../../core/time-limit.ts'
import type { Kube } from '../../k8s/kube.ts'
import type { KubeEvent } from '../../k8s/objects.ts'
import type { Target } from '../account.ts'
import { type AccountSource, readAccount } from '../find/find-account.ts'
import { hasPassed, readExpiryTime } from '../secret/expiry-time.ts'
import { issue } from '../write/issue.ts'
import { createOverdueSearch } from './overdue.ts'

/** What starts a scan: this process's timer, a tick from outside, or nothing. */
export type ExpiryMode = 'timer' | 'tick' | 'off'

export interface Expiry {
  readonly mode: ExpiryMode
  /** Checks that a scan would find this account. Fails with `expiry_unavailable` if it would not. */
  readonly check: (target: Target, signal: AbortSignal) => Promise<Result<undefined>>
  /** Revokes every overdue password. `signal` prevents further revocations from starting. */
  readonly scan: (signal?: AbortSignal) => Promise<ScanResult>
}

interface ScanResult {
  readonly expired: number
  /** The failures of revocations and lists. The log names the affected Credentials and namespaces. */
  readonly failures: readonly Failure[]
}

interface ExpiryServices {
  readonly kube: Kube
  readonly platformAccounts: AccountSource
  readonly deps: Deps
  readonly mode: ExpiryMode
  readonly deadlineMs: number
}

const CONCURRENCY = 4
/** The minimum time between two warnings about the same failure. */
const QUIET_MS = 60_000

/** A failed list call, or the failed revocation of one password. */
type Failed = Partial<Target> & { readonly failure: Failure }

export function createExpiry(services: ExpiryServices): Expiry {
  const { kube, deps, mode } = services
  const { now, log, metrics } = deps
  const search = createOverdueSearch(kube, now)
  const warnedAt = new Map<string, number>()

  async function check(target: Target, signal: AbortSignal): Promise<Result<undefined>> {
    if (mode !== 'off') return search.covers(target, signal)
    const why = 'MINTONCE_EXPIRY is off: an administrator must set up a tick'
    return fail({ reason: 'expiry_unavailable', name: target.name, why })
  }

  /**
   * Logs each failure at most once in `QUIET_MS`. They are tracked separately, so that a persistent one does not hide a
   * new one.
   */
  function warn(failures: readonly Failed[]): void {
    for (const [key, at] of warnedAt) if (!isFresh(at, QUIET_MS, now())) warnedAt.delete(key)
    for (const failed of failures) {
      const key = `${failed.namespace}/${failed.name}/${failed.failure.reason}`
      if (warnedAt.has(key)) continue
      warnedAt.set(key, now())
      log('warn', 'expiry_failed', failed)
    }
  }

  async function scan(signal?: AbortSignal): Promise<ScanResult> {
    const overdue: Target[] = []
    const failed: Failed[] = []
    for (const [namespace, listed] of await search.find()) {
      if (!listed.ok) failed.push({ namespace, failure: listed.failure })
      else for (const target of listed.value) overdue.push(target)
    }
    const isComplete = failed.length === 0
    let expired = 0
    const end = async (target: Target) => {
      const ended = await expire(services, target)
      if (!ended.ok) failed.push({ ...target, failure: ended.failure })
      else if (ended.value) expired += 1
    }
    metrics.scanned({ overdue: overdue.length, isComplete, at: kube.serverNow() })
    await forEachLimited(fromRandomStart(overdue, deps), CONCURRENCY, end, signal)
    const notRevoked = failed.filter(({ name }) => name)
    metrics.scanned({ overdue: notRevoked.length, isComplete, at: kube.serverNow() })
    warn(failed)
    return { expired, failures: failed.map(({ failure }) => failure) }
  }

  return { mode, check, scan }
}

/**
 * Rotates the list to start at a random item. A hosted worker may have enough calls for only a few revocations, so the
 * ones that keep failing must not always run first.
 */
function fromRandomStart(targets: readonly Target[], { randomBytes }: Deps): readonly Target[] {
  const random = new DataView(randomBytes(4).buffer).getUint32(0)
  const first = random % (targets.length || 1)
  return [...targets.slice(first), ...targets.slice(0, first)]
}

/** Time for a restarting API server to load its RBAC rules. */
const RESTART_MS = 3000

/** Runs the scan for a tick. After a 403, it pauses and scans once more, because the next tick is a minute away. */
export async function scanForTick({ scan }: Pick<Expiry, 'scan'>): Promise<ScanResult> {
  const first = await scan()
  if (!first.failures.some(wasForbidden)) return first
  await sleep(RESTART_MS)
  const second = await scan()
  return { expired: first.expired + second.expired, failures: second.failures }
}

const wasForbidden = (failure: Failure): boolean =>
  (failure.reason === 'write_refused' ? failure.cause : failure).reason === 'kube_forbidden'

const MAX_ATTEMPTS = 3

/**
 * Revokes one overdue password with an ordinary revocation. It rereads the Secret and overwrites only the version whose
 * expiry time it saw. Returns false if another write has already invalidated the password.
 */
async function expire(services: ExpiryServices, target: Target, attempt = 1): Promise<Result<boolean>> {
  const { kube, deps, deadlineMs } = services
  const { signal, clear } = timeLimit(deadlineMs)
  try {
    const findAccount = await readAccount(services, target, { signal, isRevoke: true })
    const account = await findAccount()
    if (!account.ok) return account
    const { existing } = account.value
    const expiresAt = existing.is === 'absent' ? undefined : readExpiryTime(existing.secret)
    if (!hasPassed(expiresAt, kube.serverNow())) return ok(false)

    const events: KubeEvent[] = []
    const emit = (event: KubeEvent) => void events.push(event)
    const order = {
      operation: 'Revoke',
      preconditions: {},
      dryRun: false,
      by: EXPIRY_AUTHOR,
      signal,
    } as const
    const revoked = await issue({ kube, deps, emit }, target, account.value, {
      ...order,
      writeSignal: signal,
    })
    if (!revoked.ok) {
      const hasLostRace = revoked.failure.reason === 'credential_changed' && attempt < MAX_ATTEMPTS
      return hasLostRace ? expire(services, target, attempt + 1) : revoked
    }
    deps.log('info', 'expired', { ...target, expiresAt, warnings: revoked.value.warnings.map(messageOf) })
    await Promise.all(events.map((event) => kube.createEvent(event, deps.now())))
    return ok(true)
  } finally {
    clear()
  }
}
