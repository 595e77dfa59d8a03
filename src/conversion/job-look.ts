import type { Failure } from '../core/failure.ts'
import type { HelmRelease } from '../k8s/objects.ts'
import { type Skip, skip } from './causes.ts'
import { isPassing } from './convert-release.ts'
import type { JobResult } from './job-record.ts'
import {
  type Jobbed,
  type JobRelease,
  NOTHING,
  type Pass,
  type PassOptions,
  type PassServices,
  passRelease,
} from './job-release.ts'
import { pendingNameOf } from './rotate/pending.ts'
import { isOurs, lift } from './rotate/suspension.ts'
import { aboutOf, notSwitched } from './switched.ts'

export type LookServices = PassServices

export interface Look {
  readonly of: JobRelease
  /** Milliseconds since the epoch. Set by the first poll. */
  readonly deadline?: number
  /** What was done before the chart switched. */
  readonly jobbed?: Jobbed
  /** The number of polls that failed. */
  readonly tries: number
}

export interface Looked extends JobResult, Jobbed {}

type Next =
  | { readonly is: 'again'; readonly look: Look }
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
export async function lookAt(
  services: LookServices,
  look: Look,
  options: Omit<PassOptions, 'isFirst'>,
): Promise<Next> {
  const { of, deadline = services.deps.now() + options.timeoutMs } = look
  const isLast = options.dryRun || services.deps.now() >= deadline
  const passed = await passRelease(services, of, { ...options, isFirst: look.jobbed === undefined })
  if (passed.ok) return nextOf(services, { ...look, deadline }, passed.value, { ...options, isLast })
  const { failure } = passed
  if (failure.reason === 'kube_unauthenticated') return { is: 'fatal', failure }
  const tries = look.tries + 1
  const mayPass = isPassing(failure) || failure.reason === 'kube_conflict'
  if (mayPass && tries < MAX_TRIES && !isLast) return { is: 'again', look: { ...look, deadline, tries } }
  const jobbed = look.jobbed ?? NOTHING
  const skips = [...jobbed.skips, skipOf(failure, of)]
  return lookedAt({ ...jobbed, skips }, { isConverted: look.jobbed !== undefined })
}

type LookOptions = Omit<PassOptions, 'isFirst'> & { readonly isLast: boolean }

async function nextOf(
  services: LookServices,
  look: Look,
  pass: Pass,
  { isLast, dryRun }: LookOptions,
): Promise<Next> {
  switch (pass.is) {
    case 'ended':
      return { is: 'ended' }
    case 'gone':
      return withoutRelease(services, look.of, 'that is gone')
    case 'replaced':
      return replaced(services, look.of, pass.release)
    case 'waiting': {
      const jobbed = pass.jobbed ?? look.jobbed ?? NOTHING
      if (!isLast) return { is: 'again', look: { ...look, jobbed } }
      await resume(services, pass.release, dryRun)
      const skips = [...jobbed.skips, notSwitched(pass.release, look.of.recorded)]
      return lookedAt({ ...jobbed, skips }, { isConverted: true, release: pass.release })
    }
    case 'passed': {
      const { release, jobbed } = pass
      if (jobbed.skips.length > 0) await resume(services, release, dryRun)
      const isConverted = jobbed.skips.every(({ cause }) => cause !== 'DefinitionMissing')
      return lookedAt(jobbed, { isConverted, release })
    }
  }
}

/** The hook has not seen the new release, so the job must not touch it. */
async function replaced(services: LookServices, of: JobRelease, release: HelmRelease): Promise<Next> {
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
  { kube, platformNamespace }: LookServices,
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
async function resume(services: LookServices, release: HelmRelease, dryRun: boolean): Promise<void> {
  const { namespace = '', name } = release.metadata
  if (!dryRun && isOurs(release)) await lift(services, { namespace, release: name })
}

const gone = (): Next => ({
  is: 'looked',
  looked: { ...NOTHING, is: 'gone', isConverted: true },
  release: undefined,
})

const lookedAt = (
  jobbed: Jobbed,
  { isConverted, release }: { readonly isConverted: boolean; readonly release?: HelmRelease },
): Next => ({ is: 'looked', looked: { ...jobbed, is: 'looked', isConverted }, release })

/** Names the call and the reason, without quoting the API server. */
function skipOf(failure: Failure, { release }: JobRelease): Skip {
  const call = 'call' in failure ? failure.call : ''
  const why = call === '' ? failure.reason : `${failure.reason} (${call})`
  const about = `release ${JSON.stringify(release)}`
  if (call.includes('exec')) return skip('RotationFailed', about, why)
  return skip(/^(get|list) /.test(call) ? 'ReadFailed' : 'WriteRefused', about, why)
}
