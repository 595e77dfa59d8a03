/**
 * Runs one *full sync* for `mintonce sweep` or the worker's cron trigger. Ticks over HTTP use `hints/follow.ts` instead.
 * The manual and the log call it a sweep, which in the code is the operator's pass over its users.
 */
import type { Later } from '../core/deps.ts'
import { ok, type Result } from '../core/result.ts'
import type { PlatformServices } from './services.ts'
import { reconcileAllAnchorsWith, type SyncParts, syncServicesWith } from './services.ts'
import { type SyncAllReport, syncAll } from './sync/sync-all.ts'
import type { AnchorsReport } from './trust-anchor/reconcile-all.ts'

interface Options {
  /** Receives the work of sending Events. */
  readonly later: Later
  readonly signal?: AbortSignal
}

/** The JSON that `mintonce sweep` prints. */
export interface FullSyncReport {
  readonly sweep: SyncAllReport
  /** The report on the published CAs. Undefined if trust anchors are off. */
  readonly anchors: AnchorsReport | undefined
}

/** Syncs all account Secrets and publishes all CAs. Both run even if one fails. Returns the first failure. */
export async function fullSync(
  services: SyncParts & Pick<PlatformServices, 'self' | 'anchors'>,
  { later, ...options }: Options,
): Promise<Result<FullSyncReport>> {
  const self = await services.self()
  if (!self.ok) return self
  const synced = await syncAll(syncServicesWith(services, later), { by: self.value, ...options })
  const anchors = await reconcileAllAnchorsWith(services, later, options)
  if (!anchors.ok) services.deps.log('warn', 'anchor_sweep_failed', { failure: anchors.failure.reason })
  if (!synced.ok) return synced
  return anchors.ok ? ok({ sweep: synced.value, anchors: anchors.value }) : anchors
}
