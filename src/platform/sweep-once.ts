/** Runs one sweep for `mintonce sweep` or the worker's cron trigger. Ticks over HTTP use `hints/follow.ts` instead. */
import type { Later } from '../core/deps.ts'
import { ok, type Result } from '../core/result.ts'
import type { PlatformServices } from './services.ts'
import { type SyncParts, sweepAnchorsWith, syncServicesWith } from './services.ts'
import { type SweepReport, sweep } from './sync/sweep.ts'
import type { AnchorSweepReport } from './trust-anchor/sweep.ts'

interface Options {
  /** Receives the work of sending Events. */
  readonly later: Later
  readonly signal?: AbortSignal
}

export interface Swept {
  readonly sweep: SweepReport
  /** The report on the published CAs. Undefined if trust anchors are off. */
  readonly anchors: AnchorSweepReport | undefined
}

/** Sweeps account Secrets and CAs for a CronJob or cron trigger. Both run even if one fails. Returns the first failure. */
export async function sweepOnce(
  services: SyncParts & Pick<PlatformServices, 'self' | 'anchors'>,
  { later, ...options }: Options,
): Promise<Result<Swept>> {
  const self = await services.self()
  if (!self.ok) return self
  const swept = await sweep(syncServicesWith(services, later), { by: self.value, ...options })
  const anchors = await sweepAnchorsWith(services, later, options)
  if (!anchors.ok) services.deps.log('warn', 'anchor_sweep_failed', { failure: anchors.failure.reason })
  if (!swept.ok) return swept
  return anchors.ok ? ok({ sweep: swept.value, anchors: anchors.value }) : anchors
}
