/** The Login controller's probes and metrics. docs/reference/metrics.md lists the metrics. */
import type { Hono } from 'hono'
import { secondsBetween } from '../../src/core/deps.ts'
import { findCondition, type Login, readyCondition } from '../../src/k8s/crds/login.ts'
import { createProbes } from '../runtime/probes.ts'
import { hasOutage } from './health/health.ts'
import { overlapEnd } from './plan/retirement.ts'
import type { MintCause } from './plan/step.ts'
import { findScheduleProblem, nextScheduled } from './schedule.ts'

/** How long a Login may be unready before it counts as stuck. By default, a rollout may take ten minutes. */
const STUCK_SECONDS = 900

interface MetricsSource {
  readonly logins: () => readonly Login[]
  readonly isReady: () => boolean
}

export function createLoginMetrics(now: () => number) {
  const probes = createProbes()
  const deliveries = probes.counter({
    name: 'mintonce_login_rotations_total',
    help: 'Passwords that this process has delivered.',
    labelNames: ['cause'],
  })
  // Without a first sample, Prometheus would miss the first increase.
  for (const cause of ['first', 'request', 'schedule', 'accounts', 'repair', 'restore'] satisfies MintCause[])
    deliveries.inc({ cause }, 0)
  const age = probes.gauge({
    name: 'mintonce_login_password_age_seconds',
    help: 'Time since the password of a Login was delivered.',
    labelNames: ['namespace', 'login'],
  })
  const overdue = probes.gauge({
    name: 'mintonce_login_rotation_overdue_seconds',
    help: 'Time since the schedule of a Login should have replaced its password, and 0 if that is not due yet.',
    labelNames: ['namespace', 'login'],
  })
  const stuck = probes.gauge({
    name: 'mintonce_login_stuck',
    help: '1 for each Login that needs manual intervention or has not been ready for 15 minutes.',
    labelNames: ['namespace', 'login', 'reason'],
  })

  const blocked = probes.gauge({
    name: 'mintonce_login_rotation_blocked',
    help: '1 if a rotation would lock the application out, and 0 otherwise. The reason is that of the condition Rotatable.',
    labelNames: ['namespace', 'login', 'reason'],
  })
  const degraded = probes.gauge({
    name: 'mintonce_login_degraded',
    help: '1 if the Login is Degraded, because of an outage or a warning, and 0 otherwise.',
    labelNames: ['namespace', 'login'],
  })
  const outage = probes.gauge({
    name: 'mintonce_login_outage',
    help: '1 if the Login is Degraded with the reason PodsLockedOut or WorkloadDown, and 0 otherwise.',
    labelNames: ['namespace', 'login'],
  })
  const readiness = {
    name: 'mintonce_login_helper_ready',
    help: '1 while the Login controller can watch Logins and their Secrets, and 0 otherwise.',
  }

  /** When a scrape last saw each Login in its overlap, by uid. */
  const overlapSeenAt = new Map<string, number>()

  /**
   * Whether the Login has the condition Stalled, or has been unready for too long. A Login is normally unready during its
   * overlap, which may last for days, so the time counts from the end of the overlap, or from when a fault interrupted it.
   */
  function isStuck(login: Login): boolean {
    const ready = readyCondition(login)
    if (ready?.status !== 'False' || ready.reason === 'Overlapping') return false
    if (findCondition(login, 'Stalled')) return true
    const endsAt = findOverlapEnd(login)
    const overlappedAt = endsAt <= now() ? endsAt : (overlapSeenAt.get(login.metadata.uid) ?? 0)
    const since = Math.max(Date.parse(ready.lastTransitionTime), overlappedAt)
    return secondsBetween(since, now()) > STUCK_SECONDS
  }

  function measure(login: Login): void {
    const labels = { namespace: login.metadata.namespace, login: login.metadata.name }
    const { lastRotationTime } = login.status ?? {}
    if (lastRotationTime) age.set(labels, secondsBetween(Date.parse(lastRotationTime), now()))
    const dueAt = findDueTime(login)
    if (dueAt !== undefined) overdue.set(labels, secondsBetween(dueAt, now()))

    const reason = readyCondition(login)?.reason ?? ''
    if (reason === 'Overlapping') overlapSeenAt.set(login.metadata.uid, now())
    if (isStuck(login)) stuck.set({ ...labels, reason }, 1)

    const rotatable = findCondition(login, 'Rotatable')
    blocked.set(
      { ...labels, reason: rotatable?.reason ?? 'NotChecked' },
      Number(rotatable?.status === 'False'),
    )
    degraded.set(labels, Number(findCondition(login, 'Degraded')?.status === 'True'))
    outage.set(labels, Number(hasOutage(login)))
  }

  function measureAll(logins: readonly Login[]): void {
    const uids = new Set(logins.map(({ metadata }) => metadata.uid))
    for (const uid of overlapSeenAt.keys()) if (!uids.has(uid)) overlapSeenAt.delete(uid)
    for (const login of logins) measure(login)
  }

  const createApp = ({ logins, isReady }: MetricsSource): Hono =>
    probes.createApp({ measure: () => measureAll(logins()), isReady, readiness, kinds: 'Logins' })

  return { createApp, onDelivery: (cause: MintCause) => deliveries.inc({ cause }) }
}

/**
 * Caches `findDueTime`, which is too slow to repeat at every scrape. A changed Login is a new object, and thus a new key.
 */
const dueTimes = new WeakMap<Login, number | undefined>()

/** The first scheduled time after the last delivery. A suspended schedule counts too, because the password keeps aging. */
function findDueTime(login: Login): number | undefined {
  if (dueTimes.has(login)) return dueTimes.get(login)
  const rotation = { ...login.spec.rotation, suspend: false }
  const deliveredAt = Date.parse(login.status?.lastRotationTime ?? '')
  const isUnknown = Number.isNaN(deliveredAt) || findScheduleProblem(rotation) !== undefined
  const dueAt = isUnknown ? undefined : nextScheduled(rotation, deliveredAt)
  dueTimes.set(login, dueAt)
  return dueAt
}

/**
 * The end of the overlap: the fixed time for which a Login with `restart: false` keeps the old password working after a
 * delivery. 0 for any other Login, and before the first delivery.
 */
function findOverlapEnd(login: Login): number {
  const at = login.status?.lastRotationTime
  return login.spec.restart === false && at ? overlapEnd(login, { at }) : 0
}
