import type { Later } from '../core/deps.ts'
import { ok, type Result } from '../core/result.ts'
import type { SyncServices } from '../credentials/sync.ts'
import type { KubeEvent } from '../k8s/objects.ts'
import type { AnchorServices } from '../trust-anchor/services.ts'
import type { AnchorSweepReport } from '../trust-anchor/sweep.ts'
import type { Services } from './services.ts'

/** All of it but for where Events go. */
export type SyncParts = Omit<SyncServices, 'emit'>

/** The same where there is no request: `later` is given the work that nobody waits for. */
export const syncServicesWith = (services: SyncParts, later: Later): SyncServices => ({
  kube: services.kube,
  definitions: services.definitions,
  deps: services.deps,
  emit: immediateEmitter(services, later),
  graceMs: services.graceMs,
})

type Parts = Pick<SyncParts, 'kube' | 'deps'>

/** Events never hold up or fail the answer: they are sent when it has gone. */
export const deferredEmitter =
  (services: Parts, later: Later) =>
  (event: KubeEvent): void => {
    const at = services.deps.now()
    later(() => send(services, event, at))
  }

/** The same while something long goes on: they are sent as they come, and not all at once when it is over. */
const immediateEmitter =
  (services: Parts, later: Later) =>
  (event: KubeEvent): void => {
    const sent = send(services, event, services.deps.now())
    // Handled by `later`, which may look at it late.
    sent.catch(() => undefined)
    later(() => sent)
  }

async function send({ kube, deps }: Parts, event: KubeEvent, at: number): Promise<void> {
  const created = await kube.createEvent(event, at)
  if (!created.ok) deps.log('warn', 'event_lost', { lost: event.reason, reason: created.failure.reason })
}

type AnchorParts = Pick<SyncParts, 'kube' | 'definitions' | 'deps'> & Pick<Services, 'anchors'>

/** What CAs are published with; undefined where none are. `later` is given the work that nobody waits for. */
export function anchorServicesWith(services: AnchorParts, later: Later): AnchorServices | undefined {
  const { kube, definitions, deps, anchors: legs } = services
  if (legs === undefined) return undefined
  return { kube, definitions, deps, emit: immediateEmitter(services, later), legs }
}

/** Looks at every declaration of a CA. Undefined where none are published. Fails as `sweepAnchors` does. */
export async function sweepAnchorsWith(
  services: AnchorParts,
  later: Later,
  options: { readonly signal?: AbortSignal },
): Promise<Result<AnchorSweepReport | undefined>> {
  const anchors = anchorServicesWith(services, later)
  if (anchors === undefined) return ok(undefined)
  // Certificates are parsed by code that a mint never needs.
  const { sweepAnchors } = await import('../trust-anchor/sweep.ts')
  return sweepAnchors(anchors, options)
}
