/**
 * `mintonce convert hook`. A conversion moves existing releases from charts that store plaintext passwords in legacy
 * Secrets to charts that read account Secrets. The hook runs before that "switch" of charts, and the job (`job.ts`)
 * finishes the work after it. They share their progress through "the record", a set of ConfigMaps (`conversion-record.ts`).
 */
import { forEachLimited } from '../../src/core/concurrency.ts'
import type { Failure } from '../../src/core/failure.ts'
import { isSameJson } from '../../src/core/json.ts'
import { type Failed, ok, type Result } from '../../src/core/result.ts'
import { toTimestamp } from '../../src/core/text.ts'
import {
  APPLICATION_GROUP,
  canHaveReleases,
  GROUP_LABEL,
  KIND_LABEL,
  readApplication,
} from '../../src/credentials/secret/application.ts'
import type { Kube, KubeListOptions } from '../../src/k8s/kube.ts'
import { listAll } from '../../src/k8s/list-all.ts'
import { isDataKey } from '../../src/k8s/names.ts'
import type { HelmRelease } from '../../src/k8s/objects.ts'
import { readLegacySecrets } from '../../src/platform/accounts/legacy.ts'
import { readExistingSecret } from '../../src/platform/sync/existing-secrets.ts'
import { listConvertibleAccounts, type ReleaseToConvert } from './accounts.ts'
import { changeConversionRecord, type EntryChange, readConversionRecord } from './conversion-record.ts'
import { type Converted, convertRelease, countAccounts } from './convert-release.ts'
import type { ConvertedKind } from './definitions.ts'
import { legacyPassword, passwordsInValues } from './find-plaintext.ts'
import { stateOf, type WriteTarget } from './migrated-secret.ts'
import {
  chartVersionOf,
  keyOfRelease,
  type RecordedRelease,
  shortSkips,
  withSkips,
} from './recorded-release.ts'
import {
  failedTo,
  logRelease,
  NOT_STARTED,
  type ReleaseReport,
  type RunFailure,
  type RunOptions,
  type RunResult,
  sendEvents,
} from './run.ts'
import { type ConvertServices, isTransient, MAX_ATTEMPTS } from './services.ts'
import { isHookCause, skipRelease } from './skip-causes.ts'
import { hasTenantLabel } from './switched.ts'

export interface HookOptions extends RunOptions {
  readonly kinds: readonly ConvertedKind[]
}

interface HookReport extends ReleaseReport {
  /** The job had already finished this release, so it was left alone. */
  readonly isDone: boolean
}

export type HookResult = RunResult<HookReport>

interface HookTarget extends WriteTarget {
  readonly key: string
  /**
   * The release's entry in the record. Undefined if the record has no entry, or only that of an earlier release with
   * this name.
   */
  readonly recorded: RecordedRelease | undefined
}

/**
 * The first step of a conversion, run before the charts change. Records each release's chart version, and
 * writes account Secrets from the existing passwords. A release that cannot be fully converted is reported in
 * the log, the record and an Event, and does not stop the others. Safe to run again.
 */
export async function hook(
  services: ConvertServices,
  options: HookOptions,
): Promise<HookResult | RunFailure> {
  const { signal, dryRun } = options
  const cannot = (what: string, { failure }: Failed) =>
    signal.aborted ? NOT_STARTED : failedTo(what, failure)
  const self = await services.kube.whoAmI({ signal })
  if (!self.ok) return cannot('ask who we are', self)
  const listed = await listReleases(services.kube, options)
  if (!listed.ok) return cannot('list HelmReleases', listed)
  const record = await readConversionRecord(services, { signal })
  if (!record.ok) return cannot('read the record', record)
  if (record.value.unreadable.length > 0) return { is: 'unreadable', keys: record.value.unreadable }
  const targets = listed.value.map((target): HookTarget => {
    const { namespace = '', name, uid } = target.release.metadata
    const key = keyOfRelease(namespace, name)
    const entry = record.value.releases.get(key)
    return { ...target, by: self.value, dryRun, key, recorded: entry?.uid === uid ? entry : undefined }
  })

  const recorded = dryRun ? ok(undefined) : await recordVersions(services, targets, options)
  if (!recorded.ok) return cannot('write the record', recorded)
  const { reports, fatal } = await convertAll(services, targets, options)
  const saved = dryRun ? ok(undefined) : await recordSkips(services, reports)
  if (!saved.ok) return failedTo('write the record', saved.failure)
  if (fatal !== undefined) return failedTo('read and write account Secrets', fatal)
  const releases = targets.flatMap((target) => reports.get(target) ?? [])
  return { is: signal.aborted ? 'interrupted' : 'finished', releases, total: targets.length }
}

/** Lists the releases of these kinds, except those that are being deleted. */
async function listReleases(
  kube: Kube,
  { kinds, namespace, signal }: HookOptions,
): Promise<Result<ReleaseToConvert[]>> {
  const targets: ReleaseToConvert[] = []
  const list = (page: KubeListOptions) => kube.listHelmReleases(namespace, page)
  for (const kind of kinds.filter((each) => canHaveReleases(each.kind))) {
    const labelSelector = `${GROUP_LABEL}=${APPLICATION_GROUP},${KIND_LABEL}=${kind.kind}`
    const listed = await listAll(list, { signal, labelSelector }, (release) => {
      const application = readApplication(release)
      if (application === undefined || release.metadata.deletionTimestamp !== undefined) return undefined
      // `managedFields` doubles the size of a release in memory.
      const { managedFields: _, ...metadata }: ManagedMetadata = release.metadata
      return { ...kind, application, release: { ...release, metadata } }
    })
    if (!listed.ok) return listed
    targets.push(...listed.value)
  }
  return ok(targets)
}

type ManagedMetadata = HelmRelease['metadata'] & { readonly managedFields?: unknown }

/**
 * Records each release's chart version, once. This must come before any other write, because the job needs it
 * to detect the switch. A release that is already on the new chart is not recorded, and any entry of an
 * earlier release of that name is removed.
 */
async function recordVersions(
  services: ConvertServices,
  targets: readonly HookTarget[],
  { concurrency, signal }: HookOptions,
): Promise<Result<undefined>> {
  const at = toTimestamp(services.kube.serverNow())
  // One invalid key would make the whole write fail.
  const todo = targets.filter(({ key, recorded }) => isDataKey(key) && !recorded?.chartVersion)
  const onNewChart = new Set<string>()
  let rejection: Failed | undefined
  const check = async (target: HookTarget) => {
    if (rejection !== undefined || target.recorded !== undefined) return
    // A release that cannot be read is recorded, to be safe.
    const isNew = await usesNewChart(services, target, signal)
    if (isNew.ok && isNew.value) onNewChart.add(target.key)
    if (!isNew.ok && isNew.failure.reason === 'kube_unauthenticated') rejection = isNew
  }
  await forEachLimited(todo, concurrency, check, signal)
  if (rejection !== undefined) return rejection

  const changes = new Map<string, EntryChange>()
  for (const { key, release, kind } of todo) {
    const { uid } = release.metadata
    const chartVersion = chartVersionOf(release)
    changes.set(key, (entry) => {
      if (onNewChart.has(key)) return entry?.uid === uid ? entry : undefined
      if (entry?.uid !== uid) return { uid, kind, chartVersion, at }
      return { ...entry, chartVersion: entry.chartVersion || chartVersion }
    })
  }
  return changeConversionRecord(services, changes, { signal })
}

/**
 * Whether every tenant account has an account Secret and no plaintext password. The job would wait in vain
 * for such a release to switch. False when in doubt: the release has no tenant accounts or no chart version.
 */
async function usesNewChart(
  services: ConvertServices,
  target: ReleaseToConvert,
  signal: AbortSignal,
): Promise<Result<boolean>> {
  const { release, rules } = target
  if (chartVersionOf(release) === '' || passwordsInValues(rules, release).length > 0) return ok(false)
  const { accounts, skips } = await listConvertibleAccounts(target)
  if (accounts.length === 0 || skips.length > 0) return ok(false)
  const legacy = await readLegacySecrets(services.kube, target, { signal })
  if (!legacy.ok) return legacy
  if (accounts.some(({ username }) => legacyPassword(target, legacy.value, username) !== '')) return ok(false)
  if (legacy.value.some(hasTenantLabel)) return ok(false)
  for (const account of accounts) {
    const existing = await readExistingSecret(services, target, account, { signal })
    if (!existing.ok) return existing
    // Seeds count, because an application created with the new chart starts with them.
    const { is } = stateOf(existing.value, account)
    if (is !== 'issued' && is !== 'seed') return ok(false)
  }
  return ok(true)
}

/**
 * Converts and reports each release. Returns the reports, and as `fatal` any failure that would repeat for every
 * release.
 */
async function convertAll(services: ConvertServices, targets: readonly HookTarget[], options: HookOptions) {
  const { concurrency, signal, onProgress, dryRun } = options
  const { kube, blanketDenial } = watchDenials(services.kube)
  const reports = new Map<HookTarget, HookReport>()
  let fatal: Failure | undefined
  const convert = async (target: HookTarget) => {
    if (fatal !== undefined) return
    const { namespace = '', name: release } = target.release.metadata
    const isDone = target.recorded?.done !== undefined
    const converted = isDone ? ok(UNTOUCHED) : await convertWithRetries({ ...services, kube }, target)
    if (converted.ok) {
      const chartVersion = chartVersionOf(target.release)
      const report = { namespace, release, kind: target.kind, chartVersion, ...converted.value, isDone }
      reports.set(target, report)
      logRelease(services, report, {
        ...(isDone && { isDone }),
        converted: countAccounts(report, 'converted'),
        replaced: countAccounts(report, 'replaced'),
        unchanged: countAccounts(report, 'unchanged'),
        skipped: report.skips.length,
        dryRun,
      })
      if (!dryRun) await sendEvents(services, target.release, report)
    } else {
      fatal = converted.failure
      const secret = 'secret' in fatal ? { secret: fatal.secret } : {}
      services.deps.log('error', 'conversion_failed', { namespace, release, reason: fatal.reason, ...secret })
    }
    onProgress?.(reports.size, targets.length)
  }
  await forEachLimited(targets, concurrency, convert, signal)
  return { reports, fatal: fatal ?? blanketDenial() }
}

const UNTOUCHED: Converted = { accounts: [], skips: [], notes: [] }
const FIRST_WAIT_MS = 500

/**
 * Converts a release, with retries after transient failures. A failure that remains becomes a skip. Fails only if our
 * credentials are rejected, or an admission plugin alters what we write.
 */
async function convertWithRetries(services: ConvertServices, target: HookTarget): Promise<Result<Converted>> {
  for (let attempt = 1; ; attempt += 1) {
    const conversion = await convertRelease(services, target)
    if (conversion.ok) return ok(conversion.value.report)
    const { failure } = conversion
    if (failure.reason === 'kube_unauthenticated' || failure.reason === 'value_altered') return conversion
    if (!isTransient(failure) || attempt === MAX_ATTEMPTS) {
      const skips = [skipRelease('ReadFailed', target.release.metadata.name, failure.reason)]
      return ok({ ...UNTOUCHED, skips })
    }
    const seconds = failure.reason === 'kube_overloaded' ? failure.retryAfterSeconds : undefined
    await services.wait(seconds === undefined ? FIRST_WAIT_MS * 2 ** (attempt - 1) : seconds * 1000)
  }
}

/**
 * Wraps the Secret calls. `blanketDenial` returns a failure if every read, or every write, was forbidden.
 * That points to our RBAC or a platform policy, not to one tenant.
 */
function watchDenials(inner: Kube) {
  const seen: { read?: Failure | 'allowed'; write?: Failure | 'allowed' } = {}
  const watch = <T>(verb: keyof typeof seen, result: Result<T>): Result<T> => {
    const isForbidden = !result.ok && result.failure.reason === 'kube_forbidden'
    if (seen[verb] !== 'allowed') seen[verb] = isForbidden ? result.failure : 'allowed'
    return result
  }
  const kube: Kube = {
    ...inner,
    getSecret: async (...args) => watch('read', await inner.getSecret(...args)),
    createSecret: async (...args) => watch('write', await inner.createSecret(...args)),
    updateSecret: async (...args) => watch('write', await inner.updateSecret(...args)),
  }
  return { kube, blanketDenial: () => Object.values(seen).find((each) => each !== 'allowed') }
}

/**
 * Saves the skips in the record: replaces the hook's skips and keeps the job's. Ignores the signal, so that an
 * interrupted run saves them.
 */
function recordSkips(services: ConvertServices, reports: ReadonlyMap<HookTarget, HookReport>) {
  const at = toTimestamp(services.kube.serverNow())
  const changes = new Map<string, EntryChange>()
  for (const [{ key, release }, { skips, isDone }] of reports) {
    if (isDone) continue
    changes.set(key, (entry) => {
      if (entry?.uid !== release.metadata.uid) return entry
      const { skipped = [] } = entry
      const fromHook = skipped.flatMap(({ cause, message }) => (isHookCause(cause) ? { cause, message } : []))
      const fromJob = skipped.filter(({ cause }) => !isHookCause(cause))
      return isSameJson(fromHook, shortSkips(skips)) ? entry : withSkips(entry, skips, at, fromJob)
    })
  }
  return changeConversionRecord(services, changes)
}
