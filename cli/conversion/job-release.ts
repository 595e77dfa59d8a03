/**
 * The work of `mintonce convert job` on one release. `job.ts` calls `pollRelease` until it stops returning `waiting`. A
 * release has "switched" once it is Ready on a chart version other than the one that the hook recorded (`switched.ts`).
 */
import type { Failure } from '../../src/core/failure.ts'
import { ok, type Result } from '../../src/core/result.ts'
import { readApplication } from '../../src/credentials/secret/application.ts'
import { resolveDeclared } from '../../src/definitions/resolve.ts'
import type { HelmRelease } from '../../src/k8s/objects.ts'
import { readLegacySecrets } from '../../src/platform/accounts/legacy.ts'
import type { ReleaseName } from '../../src/platform/sync/sync.ts'
import { readAdmins } from './admin-secret.ts'
import {
  type ConvertedTarget,
  clearSecrets,
  clearValues,
  describeRemainingPlaintext,
} from './clear-plaintext.ts'
import { convertRelease } from './convert-release.ts'
import type { ConvertedKind } from './definitions.ts'
import { passwordsInValues } from './find-plaintext.ts'
import { chartVersionOf, type RecordedRelease } from './recorded-release.ts'
import { pendingNameOf } from './rotate/pending.ts'
import { rotate, unrotatedUsers } from './rotate/rotate.ts'
import { sideEffectNotes } from './rotate/rotator.ts'
import { dropStaleMark, isMarked, isSuspendedElsewhere, resume } from './rotate/suspension.ts'
import type { ReleaseReport } from './run.ts'
import { isTransient, type JobServices, MAX_ATTEMPTS } from './services.ts'
import { quoteName, type Skip, skip, skipRelease } from './skip-causes.ts'
import { type ChartTrust, findReasonToSkip, hasSwitched, notSwitched } from './switched.ts'

/** A recorded release, and what the job remembers about it from one poll to the next. */
export interface Task extends ReleaseName {
  readonly recorded: RecordedRelease
  /** When to stop waiting and retrying, in milliseconds since the epoch. Set by the first poll. */
  deadline?: number
  /** What was done while waiting for the chart to switch. */
  beforeSwitch?: JobReport
  failures: number
}

export interface PollOptions {
  readonly kinds: readonly ConvertedKind[]
  /** The username to record in the history. */
  readonly by: string
  /** The release that the administrator has named, and so vouches for. */
  readonly release?: string | undefined
  readonly dryRun: boolean
  readonly timeoutMs: number
  /** Stops waiting, but does not cancel a call in progress. */
  readonly signal: AbortSignal
}

/** What the job did to a release, or would do in a dry run. */
export interface JobReport extends ReleaseReport {
  /** How many plaintext passwords were removed from the values. */
  readonly passwords: number
  /** The keys that were deleted from the legacy Secrets. */
  readonly keys: readonly string[]
  readonly deletedSecrets: readonly string[]
  readonly isSecretDeleted: boolean
  /** Usernames of platform accounts that have a new password. */
  readonly rotated: readonly string[]
  /** Usernames of platform accounts that have no rotator. */
  readonly notRotated: readonly string[]
  /** The release no longer exists. */
  readonly isGone: boolean
}

export interface FinishedRelease {
  readonly report: JobReport
  /** The subject of Events. Absent when the release is gone or could not be read. */
  readonly regarding?: HelmRelease
  /** This run did not get to convert the accounts, so what the hook skipped still stands. */
  readonly keepsHookSkips?: boolean
}

/**
 * Converts a release's accounts and, once its chart has switched, clears and rotates the old passwords. Safe to
 * interrupt at any point and run again. A dry run never waits. Fails only if our credentials are rejected.
 */
export async function pollRelease(
  services: JobServices,
  task: Task,
  options: PollOptions,
): Promise<Result<FinishedRelease | 'waiting'>> {
  const now = services.deps.now()
  task.deadline ??= now + options.timeoutMs
  const mayWait = !options.dryRun && now < task.deadline
  const result = await attempt(services, task, options, mayWait)
  if (result.ok || result.failure.reason === 'kube_unauthenticated') return result
  const { failure } = result
  task.failures += 1
  const isRetryable = isTransient(failure) || failure.reason === 'kube_conflict'
  if (mayWait && isRetryable && task.failures < MAX_ATTEMPTS) return ok('waiting')
  const report = withSkip(task.beforeSwitch ?? emptyReport(task), skipOf(failure, task))
  return ok({ report, keepsHookSkips: task.beforeSwitch === undefined })
}

async function attempt(
  services: JobServices,
  task: Task,
  options: PollOptions,
  mayWait: boolean,
): Promise<Result<FinishedRelease | 'waiting'>> {
  const read = await services.kube.getHelmRelease(task.namespace, task.release)
  if (!read.ok) return read
  if (read.value?.metadata.uid !== task.recorded.uid) return reportGone(services, task, read.value)
  if (read.value.metadata.deletionTimestamp !== undefined) return reportGone(services, task)
  const unmarked = options.dryRun ? ok(read.value) : await dropStaleMark(services, read.value)
  if (!unmarked.ok) return unmarked
  const release = unmarked.value

  const result = await convert(services, task, release, options, mayWait)
  if (!result.ok) return result
  if (result.value === 'waiting') return ok('waiting')
  if (result.value === 'gone') return reportGone(services, task)
  const { skips } = result.value
  // Lifts a suspension that an earlier run left behind. Best effort.
  if (skips.length > 0 && !options.dryRun && isMarked(release)) await resume(services, release)
  const keepsHookSkips = skips.some(({ cause }) => cause === 'DefinitionMissing')
  return ok({ report: result.value, regarding: release, keepsHookSkips })
}

type Progress = Result<JobReport | 'waiting' | 'gone'>

async function convert(
  services: JobServices,
  task: Task,
  release: HelmRelease,
  options: PollOptions,
  mayWait: boolean,
): Promise<Progress> {
  const { recorded } = task
  const empty = emptyReport(task, chartVersionOf(release))
  const kind = options.kinds.find((each) => each.kind === recorded.kind)
  const application = readApplication(release)
  if (kind === undefined || application === undefined) {
    return ok(withSkip(empty, skipRelease('DefinitionMissing', task.release, recorded.kind)))
  }
  const isSuspended = isSuspendedElsewhere(release)
  const mustWait = !isSuspended && !hasSwitched(release, recorded)
  const wait = (report: JobReport): Progress => {
    task.beforeSwitch = report
    return ok(mayWait ? 'waiting' : withSkip(report, notSwitched(release, recorded)))
  }
  if (mustWait && task.beforeSwitch !== undefined) return wait(task.beforeSwitch)

  // Convert once before the switch too: the new chart may delete the legacy passwords.
  const target = { ...kind, release, application, by: options.by, dryRun: options.dryRun }
  const conversion = await convertRelease(services, target)
  if (!conversion.ok) return conversion
  const report = { ...empty, ...conversion.value.report }
  if (mustWait) return wait(report)
  if (isSuspended) return ok(withSkip(report, skipRelease('SuspendedElsewhere', task.release)))
  const declared = await resolveDeclared(kind.rules, release)
  const converted = new Set(report.accounts.map(({ username }) => username))
  const { checked } = conversion.value
  // An earlier run has already accepted the chart of a release that it has finished, or has begun to rotate.
  const trustsVersion = options.release === task.release || recorded.done !== undefined || isMarked(release)
  const switched = { ...target, declared, converted, checked, recorded, trustsVersion }
  return clearAndRotate(services, switched, report, options)
}

/** Removes plaintext passwords, and rotates the platform passwords that tenants could read. */
async function clearAndRotate(
  services: JobServices,
  target: ConvertedTarget & ChartTrust & Pick<Task, 'recorded'>,
  converted: JobReport,
  { timeoutMs, signal }: PollOptions,
): Promise<Progress> {
  const legacy = await readLegacySecrets(services.kube, target)
  if (!legacy.ok) return legacy
  const admins = await readAdmins(services, target)
  if (!admins.ok) return admins
  const skip = await findReasonToSkip(services, target, [...legacy.value, ...admins.value.secrets])
  if (!skip.ok) return skip
  if (skip.value !== undefined) return ok(withSkip(converted, skip.value))

  const passwords = await clearValues(services, target)
  if (!passwords.ok) return passwords
  if (passwords.value === undefined) return ok('gone')
  const cleared = await clearSecrets(services, target, legacy.value)
  if (!cleared.ok) return cleared
  const { keys, deletedSecrets, remaining } = cleared.value
  const { due, notRotated } = unrotatedUsers(target, remaining)
  const notes = [...converted.notes, ...describeRemainingPlaintext(target, remaining)]
  const report = {
    ...converted,
    notes,
    passwords: passwords.value,
    keys,
    deletedSecrets,
    isSecretDeleted: deletedSecrets.length > 0,
    notRotated: [...notRotated, ...admins.value.notRotated],
  }
  // The chart would put such a password back over the rotated one. The `NameReserved` skip explains what to do.
  if (due.some((username) => hasReservedPassword(target, username))) return ok(report)

  const withRotated = (rotated: readonly string[]) =>
    ok({ ...report, rotated, notes: [...notes, ...sideEffectNotes(target.application.kind, rotated)] })
  if (target.dryRun) return withRotated(due)
  const rotation = await rotate(services, { ...target, deadline: services.deps.now() + timeoutMs, signal })
  if (!rotation.ok) return rotation
  if (rotation.value.is === 'rotated') return withRotated(rotation.value.usernames)
  if (rotation.value.is === 'skipped') return ok(withSkip(report, rotation.value.skip))
  return ok(rotation.value.is === 'gone' ? 'gone' : 'waiting')
}

/** Whether a tenant has set the password of a platform account in the values, as with `users.root.password`. */
function hasReservedPassword({ rules, release, declared }: ConvertedTarget, username: string): boolean {
  if (!declared.reserved?.includes(username)) return false
  // Without the schema, a password that the schema requires counts too.
  return passwordsInValues({ ...rules, schema: undefined }, release).some(
    (each) => each.username === username && each.password,
  )
}

/**
 * Reports a pending password that a deleted release left behind: it may be the engine's only one. The engine
 * can outlive its release, because Flux does not uninstall a suspended release (helm-controller,
 * `reconcileDelete`), and a successor of the same name may reuse the volumes.
 */
async function reportGone(
  { kube, platformNamespace }: JobServices,
  task: Task,
  successor?: HelmRelease,
): Promise<Result<FinishedRelease>> {
  const { namespace, release: name } = task
  const { uid } = task.recorded
  const skipped = (why: Skip, regarding: HelmRelease = { metadata: { namespace, name, uid }, spec: {} }) =>
    ok({ report: withSkip(emptyReport(task), why), regarding })
  const pending = await kube.getSecret(platformNamespace, pendingNameOf(uid))
  if (!pending.ok) return skipped(skipOf(pending.failure, task))
  if (pending.value !== undefined) {
    const fate = successor === undefined ? 'is gone' : 'another one has replaced'
    // The Secret's name comes first, because the record truncates long messages.
    const about = `Secret ${pendingNameOf(uid)} of a release ${quoteName(name)} that ${fate}`
    return skipped(skip('RotationAbandoned', about))
  }
  // The hook has not seen the successor, so the job must not touch it.
  if (successor !== undefined) return skipped(skipRelease('ReleaseReplaced', name), successor)
  return ok({ report: { ...emptyReport(task), isGone: true } })
}

/** Turns a failure into a skip that names the call and the reason, without quoting the API server. */
function skipOf(failure: Failure, { release }: Task): Skip {
  const call = 'call' in failure ? failure.call : ''
  const why = call === '' ? failure.reason : `${failure.reason} (${call})`
  if (call.includes('exec')) return skipRelease('RotationFailed', release, why)
  return skipRelease(/^(get|list) /.test(call) ? 'ReadFailed' : 'WriteRefused', release, why)
}

const withSkip = (report: JobReport, why: Skip): JobReport => ({ ...report, skips: [...report.skips, why] })

const emptyReport = ({ namespace, release, recorded }: Task, chartVersion = ''): JobReport => ({
  namespace,
  release,
  kind: recorded.kind,
  chartVersion,
  accounts: [],
  skips: [],
  notes: [],
  passwords: 0,
  keys: [],
  deletedSecrets: [],
  isSecretDeleted: false,
  rotated: [],
  notRotated: [],
  isGone: false,
})
