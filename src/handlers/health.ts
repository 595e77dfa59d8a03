/** The handlers of the liveness probe, the readiness probe and `/version`. They require no authentication. */
import type { Context } from 'hono'
import { createShare } from '../core/concurrency.ts'
import type { Kube } from '../k8s/kube.ts'
import { json, text } from './answer.ts'
import type { Env } from './context.ts'
import type { Services } from './services.ts'

/**
 * How long a probe waits for the shared call to the Kubernetes API. It exceeds the default timeout of the call itself.
 */
const PING_MS = 10_000

export const livez = (): Response => text('ok')

/** Handles `/readyz`. The service is ready when the runtime has loaded what it needs and the Kubernetes API responds. */
export function readyz({ kube, waitsFor, deps: { now, keepAlive } }: Services) {
  // Probes are exempt from the request limit, so concurrent ones share one call.
  const share = createShare<Awaited<ReturnType<Kube['ping']>>>({ now, keepAlive, timeoutMs: PING_MS })
  return async (c: Context<Env>): Promise<Response> => {
    const missing = waitsFor()
    if (missing !== undefined) return text(`not ready: ${missing}\n`, 503)
    const ping = await share(() => kube.ping({}), c.get('signal'))
    if (ping === undefined) return text('not ready: the Kubernetes API did not answer\n', 503)
    // An overloaded API server rejects every replica alike, and removing them all would also stop revocations.
    if (ping.ok || ping.failure.reason === 'kube_overloaded') return text('ok')
    const { failure } = ping
    const why = failure.reason === 'kube_unreachable' ? ` (${failure.why})` : ''
    return text(`not ready: the Kubernetes API: ${failure.reason}${why}\n`, 503)
  }
}

export const version = (services: Services) => (): Response =>
  json({ name: 'mintonce', version: services.version })
