/** Shared by the hook and the job: options, failure handling and per-release reporting. */

import type { Failure } from '../../src/core/failure.ts'
import type { Json } from '../../src/core/json.ts'
import { firstFew } from '../../src/core/lists.ts'
import type { HelmRelease } from '../../src/k8s/objects.ts'
import { regardingRelease } from '../../src/platform/accounts/regarding.ts'
import type { ReleaseName } from '../../src/platform/sync/sync.ts'
import type { Converted } from './convert-release.ts'
import type { ConvertServices } from './services.ts'
import { hintOf, NOT_ROTATED_HINT, quoteName, type Skip } from './skip-causes.ts'

export interface RunOptions {
  /** The namespace to convert. Undefined means all namespaces. */
  readonly namespace: string | undefined
  readonly dryRun: boolean
  readonly concurrency: number
  /** Stops the run. Work in progress finishes, and nothing new starts. */
  readonly signal: AbortSignal
  readonly onProgress?: (done: number, total: number) => void
}

export interface ReleaseReport extends ReleaseName, Converted {
  readonly kind: string
  /** The current chart version, not the recorded one. */
  readonly chartVersion: string
}

export interface RunResult<Report extends ReleaseReport> {
  readonly is: 'finished' | 'interrupted'
  readonly releases: readonly Report[]
  /** How many releases this run had to process. */
  readonly total: number
}

export type RunFailure =
  /** A failure that affects every release. `what` names the step. Earlier writes remain. */
  | { readonly is: 'failed'; readonly what: string; readonly failure: Failure }
  /** The record has corrupt entries under these keys. */
  | { readonly is: 'unreadable'; readonly keys: readonly string[] }

export const failedTo = (what: string, failure: Failure): RunFailure => ({ is: 'failed', what, failure })

/** The result when the signal cuts off one of a run's first calls. */
export const NOT_STARTED = { is: 'interrupted', releases: [], total: 0 } as const

export type ReleaseSkip = ReleaseName & Skip

export const skipsOf = (reports: readonly (ReleaseName & Pick<Converted, 'skips'>)[]): ReleaseSkip[] =>
  reports.flatMap(({ namespace, release, skips }) =>
    skips.map(({ cause, message }) => ({ namespace, release, cause, message })),
  )

export type Findings = ReleaseReport & { readonly notRotated?: readonly string[] }

export function logRelease({ deps: { log } }: ConvertServices, report: Findings, counts: Json): void {
  const { namespace, release, kind, notes, skips, notRotated = [] } = report
  const about = { namespace, release, kind }
  log('info', 'conversion_release', { ...about, ...counts })
  for (const note of notes) log('warn', 'conversion_note', { ...about, note })
  for (const each of skips) log('warn', 'conversion_skipped', { ...about, ...each, hint: hintOf(each.cause) })
  for (const username of notRotated) log('warn', 'conversion_not_rotated', { ...about, username })
}

const SKIPS_PER_EVENT = 3

/** Sends one Event for each cause. Does not retry: the next run reports the same state again. */
export async function sendEvents(
  { kube, deps }: ConvertServices,
  release: HelmRelease,
  { skips, notRotated = [] }: Findings,
): Promise<void> {
  const regarding = regardingRelease(release)
  const warn = async (reason: string, note: string) => {
    const event = {
      type: 'Warning',
      reason,
      action: 'Convert',
      note,
      isDeduplicated: true,
      regarding,
    } as const
    const sent = await kube.createEvent(event, deps.now())
    if (!sent.ok) deps.log('warn', 'event_lost', { reason, failure: sent.failure.reason })
  }
  for (const [cause, same] of Map.groupBy(skips, (each) => each.cause)) {
    const messages = same.map(({ message }) => message)
    await warn(
      'ConversionSkipped',
      `${cause}: ${firstFew(messages, SKIPS_PER_EVENT).join('; ')}; ${hintOf(cause)}`,
    )
  }
  if (notRotated.length === 0) return
  const users = notRotated.map(quoteName).join(', ')
  await warn('NotRotated', `mintonce cannot rotate the password of ${users}; ${NOT_ROTATED_HINT}`)
}
