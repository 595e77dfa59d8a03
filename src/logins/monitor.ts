/** The helper's probes and metrics. docs/metrics.md lists the metrics. */
import { Hono } from 'hono'
import { Counter, collectDefaultMetrics, Gauge, Registry } from 'prom-client'
import { secondsBetween } from '../core/deps.ts'
import { type Login, readyCondition } from './login.ts'
import type { MintCause } from './step.ts'

/** Longer than a rollout may take by default, which is ten minutes. */
const STUCK_SECONDS = 900

interface Source {
  readonly logins: () => readonly Login[]
  readonly isReady: () => boolean
}

export function createMonitor(now: () => number) {
  const registry = new Registry()
  const registers = [registry]
  const deliveries = new Counter({
    name: 'mintonce_login_rotations_total',
    help: 'Passwords that this process has delivered.',
    labelNames: ['cause'],
    registers,
  })
  // Without a first sample, Prometheus would miss the first increase.
  for (const cause of ['first', 'request', 'schedule', 'accounts', 'repair'] satisfies MintCause[])
    deliveries.inc({ cause }, 0)
  const age = new Gauge({
    name: 'mintonce_login_password_age_seconds',
    help: 'Time since the password of a Login was delivered.',
    labelNames: ['namespace', 'login'],
    registers,
  })
  const stuck = new Gauge({
    name: 'mintonce_login_stuck',
    help: '1 for each Login that needs a person, or has not been ready for 15 minutes.',
    labelNames: ['namespace', 'login', 'reason'],
    registers,
  })

  function measure(login: Login): void {
    const labels = { namespace: login.metadata.namespace, login: login.metadata.name }
    const secondsSince = (time: string) => secondsBetween(Date.parse(time), now())
    const { lastRotationTime, conditions = [] } = login.status ?? {}
    if (lastRotationTime) age.set(labels, secondsSince(lastRotationTime))
    const ready = readyCondition(login)
    if (ready?.status !== 'False') return
    if (
      conditions.some(({ type }) => type === 'Stalled') ||
      secondsSince(ready.lastTransitionTime) > STUCK_SECONDS
    )
      stuck.set({ ...labels, reason: ready.reason }, 1)
  }

  function createApp({ logins, isReady }: Source): Hono {
    collectDefaultMetrics({ register: registry })
    return new Hono()
      .get('/livez', (c) => c.text('ok'))
      .get('/readyz', (c) =>
        isReady() ? c.text('ok') : c.text('cannot watch Logins or Secrets: see the log', 503),
      )
      .get('/metrics', async (c) => {
        for (const gauge of [age, stuck]) gauge.reset()
        for (const login of logins()) measure(login)
        return c.body(await registry.metrics(), 200, { 'Content-Type': registry.contentType })
      })
  }

  return { createApp, onDelivery: (cause: MintCause) => deliveries.inc({ cause }) }
}
