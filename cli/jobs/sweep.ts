/** `mintonce sweep`: syncs all releases and publishes their CAs, once. */

import { type FullSyncReport, fullSync } from '../../src/platform/full-sync.ts'
import type { SyncAllReport } from '../../src/platform/sync/sync-all.ts'
import type { AnchorsReport } from '../../src/platform/trust-anchor/reconcile-all.ts'
import { formatColumns } from '../shared/columns.ts'
import { adviseOutsidePod, describeFailure, type JobOutput } from './output.ts'

interface SweepCommandOptions extends JobOutput {
  /** Whether the output goes to a terminal. A terminal gets a table; anything else gets one line of JSON. */
  readonly isTerminal: boolean
  /** Whether the pod's ServiceAccount is used instead of a kubeconfig. */
  readonly isPod: boolean
  readonly signal?: AbortSignal
}

/** Runs one full sync and waits for the Events to be written. Returns whether nothing failed. */
export async function runSweep(
  services: Parameters<typeof fullSync>[0],
  { print, printError, isTerminal, isPod, ...options }: SweepCommandOptions,
): Promise<boolean> {
  const later: Promise<unknown>[] = []
  const synced = await fullSync(services, { later: (work) => void later.push(work()), ...options })
  await Promise.all(later)
  if (!synced.ok) {
    printError(`the sweep failed: ${describeFailure(synced.failure)}`)
    if (isPod && synced.failure.reason === 'kube_unreachable') printError(adviseOutsidePod('sweep'))
    return false
  }
  print(isTerminal ? tableOfReport(synced.value) : JSON.stringify(synced.value))
  const failures = synced.value.sweep.failures + (synced.value.anchors?.failures ?? 0)
  if (failures > 0) printError(`${failures} failed: see the log lines above`)
  return failures === 0
}

const ROWS: readonly (readonly [keyof SyncAllReport, string])[] = [
  ['releases', 'releases of kinds with minted credentials'],
  ['synced', 'of them needed a change'],
  ['created', 'Secrets created'],
  ['adopted', 'adopted by their release'],
  ['marked', 'marked as undeclared'],
  ['deleted', 'deleted after their grace period'],
  ['orphansDeleted', 'deleted because their release is gone'],
  ['warnings', 'warnings: see the Events'],
  ['failures', 'failures'],
]

const ANCHOR_ROWS: readonly (readonly [keyof AnchorsReport, string])[] = [
  ['declarations', 'declarations of a CA'],
  ['ready', 'of them published'],
  ['written', 'that needed a write'],
  ['failures', 'failures to publish a CA'],
]

function tableOfReport({ sweep, anchors }: FullSyncReport): string {
  const rows = ROWS.map(([field, what]) => [String(sweep[field]), what])
  const more = anchors && ANCHOR_ROWS.map(([field, what]) => [String(anchors[field]), what])
  return formatColumns([...rows, ...(more ?? [])])
}
