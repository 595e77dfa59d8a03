import type { Failure } from '../core/failure.ts'
import type { HelmRelease } from '../k8s/objects.ts'
import { type Skip, skip } from './causes.ts'
import { isTransient } from './convert-release.ts'
import {
  type JobRelease,
  type JobReport,
  NOTHING,
  type Pass,
  type PassOptions,
  type PassServices,
  passRelease,
} from './job-release.ts'
import type { JobResult } from './job-run.ts'
import { pendingNameOf } from './rotate/pending.ts'
import { isOurs, lift } from './rotate/suspension.ts'
import { aboutOf, notSwitched } from './switched.ts'

export type PollServices = PassServices

export interface Poll {
  readonly of: JobRelease
  /** Milliseconds since the epoch. Set by the first poll. */
  readonly deadline?: number
  /** What was done before the chart switched. */
  readonly report?: JobReport
  /** The number of polls that failed. */
  readonly tries: number
}

export interface Looked extends JobResult, JobReport {}

type Next =
  | { readonly is: 'again'; readonly poll: Poll }
  | { readonly is: 'looked'; readonly looked: Looked; readonly release: HelmRelease | undefined }
  /** The signal has fired. */
  | { readonly is: 'ended' }
  /** Our credentials were refused, which affects every release. */
  | { readonly is: 'fatal'; readonly failure: Failure }

/** Limits the transient failures of one release. */
const MAX_TRIES = 4

/**
 * Polls a release once. Returns `again` while it is waiting and its deadline has not passed. A dry run never
 * waits.
 */
export async function pollRelease(
  services: PollServices,
  poll: Poll,
  options: Omit<PassOptions, 'isFirst'>,
): Promise<Next> {
  const { of, deadline = services.deps.now() + options.timeoutMs } = poll
  const isLast = options.dryRun || services.deps.now() >= deadline
  const passed = await passRelease(services, of, { ...options, isFirst: poll.report === undefined })
  if (passed.ok) return nextOf(services, { ...poll, deadline }, passed.value, { ...options, isLast })
  const { failure } = passed
  if (failure.reason === 'kube_unauthenticated') return { is: 'fatal', failure }
  const tries = poll.tries + 1
  const isRetryable = isTransient(failure) || failure.reason === 'kube_conflict'
  if (isRetryable && tries < MAX_TRIES && !isLast) return { is: 'again', poll: { ...poll, deadline, tries } }
  const report = poll.report ?? NOTHING
  const skips = [...report.skips, skipOf(failure, of)]
  return lookedAt({ ...report, skips }, { isConverted: poll.report !== undefined })
}

type PollOptions = Omit<PassOptions, 'isFirst'> & { readonly isLast: boolean }

async function nextOf(
  services: PollServices,
  poll: Poll,
  pass: Pass,
  { isLast, dryRun }: PollOptions,
): Promise<Next> {
  switch (pass.is) {
    case 'ended':
      return { is: 'ended' }
    case 'gone':
      return withoutRelease(services, poll.of, 'that is gone')
    case 'replaced':
      return replaced(services, poll.of, pass.release)
    case 'waiting': {
      const report = pass.report ?? poll.report ?? NOTHING
      if (!isLast) return { is: 'again', poll: { ...poll, report } }
      await resume(services, pass.release, dryRun)
      const skips = [...report.skips, notSwitched(pass.release, poll.of.recorded)]
      return lookedAt({ ...report, skips }, { isConverted: true, release: pass.release })
    }
    case 'passed': {
      const { release, report } = pass
      if (report.skips.length > 0) await resume(services, release, dryRun)
      const isConverted = report.skips.every(({ cause }) => cause !== 'DefinitionMissing')
      return lookedAt(report, { isConverted, release })
    }
  }
}

/** The hook has not seen the new release, so the job must not touch it. */
async function replaced(services: PollServices, of: JobRelease, release: HelmRelease): Promise<Next> {
  const next = await withoutRelease(services, of, 'that another one has replaced')
  const isGone = next.is === 'looked' && next.looked.is === 'gone'
  const skips = [skip('ReleaseReplaced', aboutOf(release))]
  return isGone ? lookedAt({ ...NOTHING, skips }, { isConverted: true, release }) : next
}

/**
 * Reports a pending password that a deleted release left behind: it may be the engine's only one. The engine
 * can outlive its release, because Flux does not uninstall a suspended release (helm-controller,
 * `reconcileDelete`), and another release may reuse the volumes.
 */
async function withoutRelease(
  { kube, platformNamespace }: PollServices,
  of: JobRelease,
  which: string,
): Promise<Next> {
  const { uid } = of.recorded
  const { namespace, release: name } = of
  const pending = pendingNameOf(uid)
  const read = await kube.getSecret(platformNamespace, pending)
  if (read.ok && read.value === undefined) return gone()
  // The name comes first, because the record truncates long messages.
  const about = `Secret ${pending} of a release ${JSON.stringify(name)} ${which}`
  const left = read.ok ? skip('RotationAbandoned', about) : skipOf(read.failure, of)
  const release: HelmRelease = { metadata: { namespace, name, uid }, spec: {} }
  return lookedAt({ ...NOTHING, skips: [left] }, { isConverted: true, release })
}

/** Lifts a suspension that an earlier run left behind. Best effort. */
async function resume(services: PollServices, release: HelmRelease, dryRun: boolean): Promise<void> {
  const { namespace = '', name } = release.metadata
  if (!dryRun && isOurs(release)) await lift(services, { namespace, release: name })
}

const gone = (): Next => ({
  is: 'looked',
  looked: { ...NOTHING, is: 'gone', isConverted: true },
  release: undefined,
})

const lookedAt = (
  report: JobReport,
  { isConverted, release }: { readonly isConverted: boolean; readonly release?: HelmRelease },
): Next => ({ is: 'looked', looked: { ...report, is: 'looked', isConverted }, release })

/** Names the call and the reason, without quoting the API server. */
function skipOf(failure: Failure, { release }: JobRelease): Skip {
  const call = 'call' in failure ? failure.call : ''
  const why = call === '' ? failure.reason : `${failure.reason} (${call})`
  const about = `release ${JSON.stringify(release)}`
  if (call.includes('exec')) return skip('RotationFailed', about, why)
  return skip(/^(get|list) /.test(call) ? 'ReadFailed' : 'WriteRefused', about, why)
}
