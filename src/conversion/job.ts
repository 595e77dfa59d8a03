import type { Failure } from '../core/failure.ts'
import { ok } from '../core/result.ts'
import type { Skip } from './causes.ts'
import type { ConvertedKind } from './definitions.ts'
import { kindsOfRecord } from './definitions.ts'
import type { JobbedRelease, JobOptions, JobServices } from './job-options.ts'
import type { JobRelease } from './job-release.ts'
import { runAll } from './job-run.ts'
import { recordKeyOf, releaseOfKey } from './record.ts'
import { type ConversionRecord, readRecord } from './record-store.ts'

export type JobOutcome =
  | {
      readonly is: 'finished' | 'interrupted'
      readonly releases: readonly JobbedRelease[]
      /** Releases that this run had to process. */
      readonly total: number
      /** Releases that an earlier run finished. */
      readonly doneBefore: number
      /** Unfinished releases in other namespaces. */
      readonly elsewhere: number
      /** All skips in the record, including those of other namespaces. */
      readonly skipped: readonly RecordedSkipOf[]
    }
  /** A failure that affects every release. `what` names the step. Earlier writes remain. */
  | { readonly is: 'failed'; readonly what: string; readonly failure: Failure }
  /** The record has corrupt entries under these keys. */
  | { readonly is: 'unreadable'; readonly keys: readonly string[] }

interface RecordedSkipOf extends Skip {
  readonly namespace: string
  readonly release: string
}

const failed = (what: string, failure: Failure): JobOutcome => ({ is: 'failed', what, failure })

/** A failure after the signal fired counts as an interruption. */
const failedToStart = (what: string, failure: Failure, signal: AbortSignal | undefined): JobOutcome =>
  signal?.aborted
    ? { is: 'interrupted', releases: [], total: 0, doneBefore: 0, elsewhere: 0, skipped: [] }
    : failed(what, failure)

/**
 * The second step of a conversion. Waits for each recorded release to switch to a new chart version, removes
 * the remaining plaintext, and rotates the platform passwords that tenants could read. A release that cannot
 * be finished is reported in the log, the record and an Event, and does not stop the others. Safe to run
 * again.
 */
export async function job(services: JobServices, options: JobOptions): Promise<JobOutcome> {
  const { signal, dryRun } = options
  const call = signal === undefined ? {} : { signal }
  const self = await services.kube.whoAmI(call)
  if (!self.ok) return failedToStart('ask who we are', self.failure, signal)
  const known = await readRecord(services, call)
  if (!known.ok) return failedToStart('read the record', known.failure, signal)
  const { releases: recorded, unreadable } = known.value
  if (unreadable.length > 0) return { is: 'unreadable', keys: unreadable }
  const inCluster = await services.kube.listDefinitions(call)
  if (!inCluster.ok) return failedToStart('list the definitions', inCluster.failure, signal)
  const chosen = chosenOf(recorded, options.namespace)
  const todo = chosen.filter(isOpen)
  const elsewhere = chosenOf(recorded, undefined).filter(isOpen).length - todo.length
  const recordedKinds = new Set(todo.map((each) => each.recorded.kind))
  const kinds = kindsOfRecord(recordedKinds, options.files, inCluster.value, options.hosts)
  if (!kinds.ok) return failed('read the definitions', kinds.failure)

  const run = await runAll(services, withKinds(todo, kinds.value), { ...options, by: self.value })
  if (run.fatal !== undefined) return failed(run.fatal.what, run.fatal.failure)
  const skipped = dryRun ? ok(skippedIn(run.releases)) : await recordedSkips(services, run.releases)
  if (!skipped.ok) return failed('read the record', skipped.failure)
  return {
    is: signal?.aborted ? 'interrupted' : 'finished',
    releases: run.releases,
    total: todo.length,
    doneBefore: chosen.length - todo.length,
    elsewhere,
    skipped: skipped.value,
  }
}

type Chosen = Omit<JobRelease, 'kind'>

function chosenOf(recorded: ConversionRecord['releases'], namespace: string | undefined): readonly Chosen[] {
  return [...recorded].flatMap(([key, entry]) => {
    const of = releaseOfKey(key)
    const isChosen = of !== undefined && (namespace === undefined || of.namespace === namespace)
    return isChosen ? [{ key, ...of, recorded: entry }] : []
  })
}

const isOpen = ({ recorded: { done, notRotated } }: Chosen): boolean =>
  done === undefined || notRotated !== undefined

const withKinds = (
  chosen: readonly Chosen[],
  kinds: ReadonlyMap<string, ConvertedKind>,
): readonly JobRelease[] => chosen.map((each) => ({ ...each, kind: kinds.get(each.recorded.kind) }))

const skippedIn = (releases: readonly JobbedRelease[]): readonly RecordedSkipOf[] =>
  releases.flatMap(({ namespace, release, skips }) =>
    skips.map(({ cause, message }) => ({ namespace, release, cause, message })),
  )

/**
 * Lists the record's skips, with this run's full messages in place of the truncated ones. Ignores the signal,
 * because the exit code depends on the result.
 */
async function recordedSkips(services: JobServices, releases: readonly JobbedRelease[]) {
  const read = await readRecord(services)
  if (!read.ok) return read
  const looked = new Map(releases.map((each) => [recordKeyOf(each.namespace, each.release), each.skips]))
  return ok(
    [...read.value.releases].flatMap(([key, { skipped = [] }]) => {
      const of = releaseOfKey(key) ?? { namespace: '', release: key }
      const now = looked.get(key) ?? []
      const isSaid = ({ cause }: Skip) => now.some((each) => each.cause === cause)
      // Another run may have finished the release by now.
      const all = skipped.some(isSaid) ? [...now, ...skipped.filter((each) => !isSaid(each))] : skipped
      return all.map(({ cause, message }): RecordedSkipOf => ({ ...of, cause, message }))
    }),
  )
}
