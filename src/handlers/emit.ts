/**
 * Sends the Kubernetes Events of the mint service. An Event that cannot be created is logged as `event_lost`, and is
 * not retried. `later` keeps the process or worker alive until the Event is sent.
 */
import type { Deps, Later } from '../core/deps.ts'
import type { Kube } from '../k8s/kube.ts'
import type { KubeEvent } from '../k8s/objects.ts'

interface Parts {
  readonly kube: Pick<Kube, 'createEvent'>
  readonly deps: Pick<Deps, 'now' | 'log'>
}

/** Sends Events after the response, so that they never delay or fail it. */
export const deferredEmitter =
  (services: Parts, later: Later) =>
  (event: KubeEvent): void => {
    const at = services.deps.now()
    later(() => sendEvent(services, event, at))
  }

/** Sends Events as they occur, for work that lasts long and may be killed. */
export const immediateEmitter =
  (services: Parts, later: Later) =>
  (event: KubeEvent): void => {
    const sent = sendEvent(services, event, services.deps.now())
    // Avoids an unhandled rejection until `later` takes over.
    sent.catch(() => undefined)
    later(() => sent)
  }

export async function sendEvent({ kube, deps }: Parts, event: KubeEvent, at: number): Promise<void> {
  const created = await kube.createEvent(event, at)
  if (!created.ok) deps.log('warn', 'event_lost', { lost: event.reason, reason: created.failure.reason })
}
