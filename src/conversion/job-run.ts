import type { Failure } from '../core/failure.ts'
import { inTurns } from '../core/in-turns.ts'
import type { Result } from '../core/result.ts'
import { toTimestamp } from '../core/text.ts'
import type { Kube } from '../k8s/kube.ts'
import { isHookCause, type Skip } from './causes.ts'
import type { JobbedRelease, JobOptions, JobServices } from './job-options.ts'
import { type Looked, type Poll, type PollServices, pollRelease } from './job-poll.ts'
import type { JobRelease, PassServices } from './job-release.ts'
import { tellResult } from './job-tell.ts'
import { type RecordedRelease, withSkips } from './record.ts'
import { changeRecord, type EntryChange } from './record-store.ts'

interface Run {
  readonly releases: readonly JobbedRelease[]
  readonly fatal: Fatal | undefined
}

interface Fatal {
  readonly what: string
  readonly failure: Failure
}

interface RunOptions extends JobOptions {
  /** The username to record in the history. */
  readonly by: string
}

/** Averages at most 50 reads a second, however many releases are waiting. */
const pollMs = (releases: number): number => Math.max(5_000, 20 * releases)
/** Results are batched, because etcd keeps a copy of the whole record for each write. */
const RECORDED_AT_ONCE = 25

/** Polls the releases in rounds, so that one whose chart never switches does not hold up the others. */
export async function runAll(
  services: JobServices,
  releases: readonly JobRelease[],
  options: RunOptions,
): Promise<Run> {
  const stop = new AbortController()
  const signal = options.signal === undefined ? stop.signal : AbortSignal.any([options.signal, stop.signal])
  const ledger = createLedger(services, options, releases.length)
  const polling: PollServices = { ...services, definitions: recentDefinitions(services) }
  let fatal: Fatal | undefined
  const end = (problem: Fatal | undefined) => {
    fatal ??= problem
    if (fatal !== undefined) stop.abort()
  }

  let left: readonly Poll[] = releases.map((of) => ({ of, tries: 0 }))
  while (left.length > 0 && !signal.aborted) {
    const again: Poll[] = []
    const each = async (poll: Poll) => {
      const next = await pollRelease(polling, poll, { ...options, signal })
      if (next.is === 'again') again.push(next.poll)
      if (next.is === 'fatal') end({ what: 'call the Kubernetes API', failure: next.failure })
      if (next.is !== 'looked') return
      await tellResult(services, poll.of, next, options.dryRun)
      end(await ledger.add(poll.of, next.looked))
    }
    await inTurns(left, options.concurrency, each, signal)
    end(await ledger.write())
    left = again
    if (left.length > 0 && !signal.aborted) await services.wait(pollMs(left.length), signal)
  }
  return { releases: releases.flatMap((of) => ledger.find(of) ?? []), fatal }
}

/** Records results in batches. If the run is killed, the next one repeats the unrecorded releases. */
function createLedger(services: JobServices, { dryRun, onProgress }: RunOptions, total: number) {
  const done = new Map<JobRelease, JobbedRelease>()
  const unwritten: { readonly of: JobRelease; readonly result: Looked }[] = []
  const write = async (): Promise<Fatal | undefined> => {
    const batch = unwritten.splice(0)
    if (batch.length === 0 || dryRun) return undefined
    // Ignores the signal, so that an interrupted run still saves its results.
    const written = await recordResults(services, batch)
    return written.ok ? undefined : { what: 'write the record', failure: written.failure }
  }
  return {
    write,
    find: (of: JobRelease) => done.get(of),
    add: async (of: JobRelease, result: Looked): Promise<Fatal | undefined> => {
      const { namespace, release, recorded } = of
      done.set(of, { namespace, release, kind: recorded.kind, ...result })
      unwritten.push({ of, result })
      const written = unwritten.length < RECORDED_AT_ONCE ? undefined : await write()
      onProgress?.(done.size, total)
      return written
    },
  }
}

const DEFINITIONS_AGE_MS = 15_000

/** Caches the definitions briefly: they are large, but they change with the charts. */
function recentDefinitions({ kube, deps }: JobServices): PassServices['definitions'] {
  let kept: { readonly at: number; readonly listed: ReturnType<Kube['listDefinitions']> } | undefined
  return async () => {
    if (kept === undefined || deps.now() - kept.at > DEFINITIONS_AGE_MS) {
      kept = { at: deps.now(), listed: kube.listDefinitions() }
    }
    const listed = await kept.listed
    if (!listed.ok) kept = undefined
    return listed
  }
}

export interface JobResult {
  /** `gone`: the release no longer exists. */
  readonly is: 'looked' | 'gone'
  readonly skips: readonly Skip[]
  readonly notRotated: readonly string[]
  /** The accounts were converted again, so these skips replace the hook's. */
  readonly isConverted: boolean
}

function recordResults(
  services: JobServices,
  results: readonly { readonly of: JobRelease; readonly result: JobResult }[],
): Promise<Result<undefined>> {
  const at = toTimestamp(services.deps.now())
  const changes = new Map<string, EntryChange>()
  for (const { of, result } of results) {
    // Another release of this name may have been recorded in the meantime.
    changes.set(of.key, (current) =>
      current?.uid === of.recorded.uid ? entryOf(current, result, at) : current,
    )
  }
  return changeRecord(services, changes)
}

function entryOf(current: RecordedRelease, result: JobResult, at: string): RecordedRelease | undefined {
  const { is, skips, notRotated, isConverted } = result
  if (is === 'gone') return undefined
  const { done: _done, notRotated: _before, skipped = [], ...rest } = current
  const kept = isConverted ? [] : skipped.filter(({ cause }) => isHookCause(cause))
  const entry = withSkips(rest, skips, at, kept)
  return {
    ...entry,
    ...(entry.skipped === undefined ? { done: current.done ?? at } : {}),
    ...(notRotated.length === 0 ? {} : { notRotated }),
  }
}
