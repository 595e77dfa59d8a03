/**
 * `mintonce convert job`, which finishes the conversion that `hook.ts` has started. It polls the unfinished releases in
 * the record (`conversion-record.ts`), and saves their results there. `job-release.ts` does the work on each release.
 */
import { forEachLimited } from '../../src/core/concurrency.ts'
import { type Failed, ok, type Result } from '../../src/core/result.ts'
import { toTimestamp } from '../../src/core/text.ts'
import { isFresh } from '../../src/core/time-limit.ts'
import type { Webhooks } from '../../src/definitions/webhook.ts'
import type { Kube } from '../../src/k8s/kube.ts'
import { changeConversionRecord, type EntryChange, readConversionRecord } from './conversion-record.ts'
import { countAccounts } from './convert-release.ts'
import { type FileDefinition, resolveRecordedKinds } from './definitions.ts'
import {
  type FinishedRelease,
  type JobReport,
  type PollOptions,
  pollRelease,
  type Task,
} from './job-release.ts'
import { keyOfRelease, type RecordedRelease, releaseOfKey, withSkips } from './recorded-release.ts'
import {
  failedTo,
  logRelease,
  NOT_STARTED,
  type ReleaseSkip,
  type RunFailure,
  type RunOptions,
  type RunResult,
  sendEvents,
  skipsOf,
} from './run.ts'
import type { JobServices } from './services.ts'
import { isHookCause } from './skip-causes.ts'

export interface JobOptions extends RunOptions, Pick<PollOptions, 'release'> {
  /** The definitions from files. A kind without a file uses the cluster's definition. */
  readonly files: readonly FileDefinition[]
  readonly hosts: Webhooks['hosts']
  /** How long one release may wait for its chart, and then for its rotation. */
  readonly timeoutMs: number
}

export interface JobResult extends RunResult<JobReport> {
  /** Releases that an earlier run finished. */
  readonly doneBefore: number
  /** Unfinished releases that the options do not select. */
  readonly elsewhere: number
  /** All skips in the record, including those of other namespaces. */
  readonly skipped: readonly ReleaseSkip[]
}

/**
 * The second step of a conversion. Waits for each recorded release to switch to a new chart version, removes
 * the remaining plaintext, and rotates the platform passwords that tenants could read. A release that cannot
 * be finished is reported in the log, the record and an Event, and does not stop the others. Safe to run
 * again.
 */
export async function runConversionJob(
  services: JobServices,
  options: JobOptions,
): Promise<JobResult | RunFailure> {
  const { signal, dryRun, namespace, release } = options
  const cannot = (what: string, { failure }: Failed) =>
    signal.aborted ? { ...NOT_STARTED, doneBefore: 0, elsewhere: 0, skipped: [] } : failedTo(what, failure)
  const self = await services.kube.whoAmI({ signal })
  if (!self.ok) return cannot('ask who we are', self)
  const record = await readConversionRecord(services, { signal })
  if (!record.ok) return cannot('read the record', record)
  if (record.value.unreadable.length > 0) return { is: 'unreadable', keys: record.value.unreadable }
  const inCluster = await services.kube.listDefinitions({ signal })
  if (!inCluster.ok) return cannot('list the definitions', inCluster)

  const all = [...record.value.releases].map(([key, recorded]) => ({ ...releaseOfKey(key), recorded }))
  const chosen = all.filter(
    (each) => each.namespace === (namespace ?? each.namespace) && each.release === (release ?? each.release),
  )
  const todo = chosen.filter(isOpen)
  const recordedKinds = new Set(todo.map(({ recorded }) => recorded.kind))
  const kinds = resolveRecordedKinds(recordedKinds, options.files, inCluster.value, options.hosts)
  if (!kinds.ok) return failedTo('read the definitions', kinds.failure)

  const tasks = todo.map((each): Task => ({ ...each, failures: 0 }))
  const polling = { ...options, by: self.value, kinds: kinds.value }
  const { releases, fatal } = await pollAll(withCachedDefinitions(services), tasks, polling)
  if (fatal !== undefined) return fatal
  const skipped = dryRun ? ok(skipsOf(releases)) : await recordedSkips(services, releases)
  if (!skipped.ok) return failedTo('read the record', skipped.failure)
  return {
    is: signal.aborted ? 'interrupted' : 'finished',
    releases,
    total: todo.length,
    doneBefore: chosen.length - todo.length,
    elsewhere: all.filter(isOpen).length - todo.length,
    skipped: skipped.value,
  }
}

/** Whether the job still has to process a release: it is not done, or has platform passwords that were not rotated. */
const isOpen = ({ recorded }: Pick<Task, 'recorded'>): boolean =>
  recorded.done === undefined || recorded.notRotated !== undefined

/**
 * Returns the pause between two rounds of polls. It limits the average to 50 polls a second, however many releases are
 * waiting.
 */
const pollMs = (releases: number): number => Math.max(5_000, 20 * releases)
/**
 * The number of unsaved results at which the record is written, before the round ends. If the run is killed, the next
 * one repeats the unrecorded releases.
 */
const BATCH_SIZE = 25

/** Polls the releases in rounds, so that one whose chart never switches does not hold up the others. */
async function pollAll(services: JobServices, tasks: readonly Task[], options: JobOptions & PollOptions) {
  const { dryRun, concurrency, onProgress } = options
  const stop = new AbortController()
  const signal = AbortSignal.any([options.signal, stop.signal])
  const reports = new Map<Task, JobReport>()
  const unsaved: [string, EntryChange][] = []
  let fatal: RunFailure | undefined

  const giveUp = (what: string, { failure }: Failed) => {
    fatal ??= failedTo(what, failure)
    stop.abort()
  }
  // Ignores the signal, so that an interrupted run still saves its results.
  const save = async () => {
    const saved = await changeConversionRecord(services, new Map(unsaved.splice(0)))
    if (!saved.ok) giveUp('write the record', saved)
  }
  const poll = async (task: Task) => {
    const polled = await pollRelease(services, task, { ...options, signal })
    if (!polled.ok) return giveUp('call the Kubernetes API', polled)
    if (polled.value === 'waiting') return
    const { report, regarding } = polled.value
    logRelease(services, report, { ...countsOf(report), dryRun })
    if (!dryRun) {
      if (regarding !== undefined) await sendEvents(services, regarding, report)
      const change = entryChange(task.recorded, polled.value, toTimestamp(services.kube.serverNow()))
      unsaved.push([keyOfRelease(task.namespace, task.release), change])
    }
    if (unsaved.length >= BATCH_SIZE) await save()
    reports.set(task, report)
    onProgress?.(reports.size, tasks.length)
  }

  let waiting = tasks
  while (waiting.length > 0 && !signal.aborted) {
    await forEachLimited(waiting, concurrency, poll, signal)
    await save()
    waiting = waiting.filter((task) => !reports.has(task))
    if (waiting.length > 0 && !signal.aborted) await services.wait(pollMs(waiting.length), signal)
  }
  return { releases: tasks.flatMap((task) => reports.get(task) ?? []), fatal }
}

function countsOf(report: JobReport) {
  const { isGone, passwords, keys, isSecretDeleted, rotated, skips } = report
  const converted = countAccounts(report, 'converted', 'replaced')
  return isGone ? { isGone } : { converted, passwords, keys, isSecretDeleted, rotated, skipped: skips.length }
}

function entryChange(
  { uid }: RecordedRelease,
  { report, keepsHookSkips }: FinishedRelease,
  at: string,
): EntryChange {
  const { isGone, skips, notRotated } = report
  return (current) => {
    // Another release of this name may have been recorded in the meantime.
    if (current?.uid !== uid) return current
    if (isGone) return undefined
    const { done = at, notRotated: _, skipped = [], ...rest } = current
    const kept = keepsHookSkips ? skipped.filter(({ cause }) => isHookCause(cause)) : []
    const entry = withSkips(rest, skips, at, kept)
    return { ...entry, ...(!entry.skipped && { done }), ...(notRotated.length > 0 && { notRotated }) }
  }
}

const DEFINITIONS_AGE_MS = 15_000

/** Caches the definitions briefly: they are large, but they change with the charts. */
function withCachedDefinitions(services: JobServices): JobServices {
  const { kube, deps } = services
  let cache: { readonly at: number; readonly listed: ReturnType<Kube['listDefinitions']> } | undefined
  const listDefinitions = async () => {
    if (cache === undefined || !isFresh(cache.at, DEFINITIONS_AGE_MS, deps.now())) {
      cache = { at: deps.now(), listed: kube.listDefinitions() }
    }
    const listed = await cache.listed
    if (!listed.ok) cache = undefined
    return listed
  }
  return { ...services, kube: { ...kube, listDefinitions } }
}

/**
 * Lists the record's skips, with this run's full messages in place of the truncated ones. Ignores the signal,
 * because the exit code depends on the result.
 */
async function recordedSkips(
  services: JobServices,
  reports: readonly JobReport[],
): Promise<Result<readonly ReleaseSkip[]>> {
  const record = await readConversionRecord(services)
  if (!record.ok) return record
  const reported = new Map(reports.map((each) => [keyOfRelease(each.namespace, each.release), each.skips]))
  const releases = [...record.value.releases].map(([key, { skipped = [] }]) => {
    const full = reported.get(key) ?? []
    const others = skipped.filter(({ cause }) => !full.some((each) => each.cause === cause))
    // If the record has none of our causes, another run has processed the release since.
    return { ...releaseOfKey(key), skips: others.length < skipped.length ? [...full, ...others] : others }
  })
  return ok(skipsOf(releases))
}
