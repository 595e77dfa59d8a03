/** A controller's /livez, /readyz and /metrics. */
import { Hono } from 'hono'
import { Counter, collectDefaultMetrics, Gauge, Registry } from 'prom-client'

interface Metric<Label extends string> {
  readonly name: string
  readonly help: string
  readonly labelNames?: readonly Label[]
}

interface Options {
  /** Sets the gauges before each scrape. All gauges are reset first, so that a deleted object leaves no sample. */
  readonly measure: () => void
  /** Whether the watches work. */
  readonly isReady: () => boolean
  /** The gauge that shows `isReady`. */
  readonly readiness: Metric<never>
  /** The kind that the controller serves, in the plural. */
  readonly kinds: string
}

export function createProbes() {
  const registry = new Registry()
  const registers = [registry]
  const gauges: Gauge[] = []

  const counter = <Label extends string>(metric: Metric<Label>) => new Counter({ ...metric, registers })

  function gauge<Label extends string>(metric: Metric<Label>): Gauge<Label> {
    const created = new Gauge({ ...metric, registers })
    gauges.push(created)
    return created
  }

  /** Builds the app that serves the three routes. Call it only once, because it registers metrics. */
  function createApp({ measure, isReady, readiness, kinds }: Options): Hono {
    const watching = gauge(readiness)
    collectDefaultMetrics({ register: registry })
    return new Hono()
      .get('/livez', (c) => c.text('ok'))
      .get('/readyz', (c) =>
        isReady() ? c.text('ok') : c.text(`cannot watch ${kinds} or Secrets: see the log`, 503),
      )
      .get('/metrics', async (c) => {
        for (const each of gauges) each.reset()
        measure()
        watching.set(Number(isReady()))
        return c.body(await registry.metrics(), 200, { 'Content-Type': registry.contentType })
      })
  }

  return { counter, gauge, createApp }
}
