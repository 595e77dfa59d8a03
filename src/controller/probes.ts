/** A controller's /livez, /readyz and /metrics. */
import { Hono } from 'hono'
import { collectDefaultMetrics, type Registry } from 'prom-client'

interface Options {
  readonly registry: Registry
  /** Sets the gauges before each scrape. */
  readonly measure: () => void
  /** Whether the watches work. */
  readonly isReady: () => boolean
  /** The kind that the controller serves, in the plural. */
  readonly kinds: string
}

export function createProbes({ registry, measure, isReady, kinds }: Options): Hono {
  collectDefaultMetrics({ register: registry })
  return new Hono()
    .get('/livez', (c) => c.text('ok'))
    .get('/readyz', (c) =>
      isReady() ? c.text('ok') : c.text(`cannot watch ${kinds} or Secrets: see the log`, 503),
    )
    .get('/metrics', async (c) => {
      measure()
      return c.body(await registry.metrics(), 200, { 'Content-Type': registry.contentType })
    })
}
