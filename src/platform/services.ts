/**
 * The dependencies of the platform features, which `src/services.ts` builds, and the subsets that a sync and CA
 * publishing need. The subsets are built for each request or run, with its `later`, which takes background work.
 */
import type { AuthenticateSender } from '../auth/event-sender.ts'
import type { Later } from '../core/deps.ts'
import { ok, type Result } from '../core/result.ts'
import type { DefinitionLookup } from '../definitions/lookup.ts'
import { immediateEmitter } from '../handlers/emit.ts'
import type { Services } from '../handlers/services.ts'
import type { SyncServices } from './sync/sync.ts'
import type { SyncAllOptions } from './sync/sync-all.ts'
import type { AnchorsReport } from './trust-anchor/reconcile-all.ts'
import type { AnchorServices, AnchorSettings } from './trust-anchor/services.ts'

/** The dependencies of the platform routes and commands. */
export interface PlatformServices extends Services {
  readonly definitions: DefinitionLookup
  /** How long an undeclared account keeps its Secret, in milliseconds. */
  readonly graceMs: number
  /** The mint service's own username, for a credential's history. */
  readonly self: () => Promise<Result<string>>
  /** Syncs all releases. */
  readonly syncAll: (services: SyncServices, options: SyncAllOptions) => Promise<Result<unknown>>
  /** The enabled ways to declare a CA. Undefined if trust anchors are off. */
  readonly anchors: AnchorSettings | undefined
  /** Authenticates the sender of an event or a tick. Undefined if no senders are configured. */
  readonly eventSender: AuthenticateSender | undefined
  /** The keys that Flux may sign notifications with. Empty if the hook is disabled. */
  readonly fluxKeys: readonly string[]
}

export type SyncParts = Omit<SyncServices, 'emit'>

/** What a sync needs. `later` receives the work of sending Events. */
export const syncServicesWith = (services: SyncParts, later: Later): SyncServices => ({
  kube: services.kube,
  definitions: services.definitions,
  deps: services.deps,
  emit: immediateEmitter(services, later),
  graceMs: services.graceMs,
})

type AnchorParts = Pick<SyncParts, 'kube' | 'definitions' | 'deps'> & Pick<PlatformServices, 'anchors'>

/** What publishing a CA needs. Undefined if trust anchors are off. */
export function anchorServicesWith(services: AnchorParts, later: Later): AnchorServices | undefined {
  const { kube, definitions, deps, anchors: settings } = services
  if (settings === undefined) return undefined
  return { kube, definitions, deps, emit: immediateEmitter(services, later), settings }
}

/** Reconciles every declared CA. Returns undefined if trust anchors are off. */
export async function reconcileAllAnchorsWith(
  services: AnchorParts,
  later: Later,
  options: { readonly signal?: AbortSignal },
): Promise<Result<AnchorsReport | undefined>> {
  const anchors = anchorServicesWith(services, later)
  if (anchors === undefined) return ok(undefined)
  // Loaded on demand, because minting never parses certificates.
  const { reconcileAllAnchors } = await import('./trust-anchor/reconcile-all.ts')
  return reconcileAllAnchors(anchors, options)
}
