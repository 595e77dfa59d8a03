import { ok, type Result } from '../core/result.ts'
import { applicationOf } from '../credentials/application.ts'
import { resolveDeclared } from '../definitions/resolve.ts'
import type { HelmRelease, StoredSecret } from '../k8s/objects.ts'
import { type Skip, skip } from './causes.ts'
import { clearSecret, clearValues } from './clear-plaintext.ts'
import { type Conversion, convertRelease } from './convert-release.ts'
import type { ConvertedKind } from './definitions.ts'
import { type Known, keysLeft, notesOfKept, withoutPasswords } from './find-plaintext.ts'
import { readLegacySecret } from './legacy-secret.ts'
import { notesOfRotated, platformAccounts, rotatePlatform } from './platform-passwords.ts'
import type { RecordedRelease } from './record.ts'
import { chartVersionOf } from './record.ts'
import type { Converted, Convertible } from './releases.ts'
import type { RotationServices } from './rotate/rotator.ts'
import { dropStaleMark, isOurs, isSuspendedElsewhere } from './rotate/suspension.ts'
import { aboutOf, hasSwitched, type ReadableServices, recheckHeld, stillReadable } from './switched.ts'

export interface PassServices extends RotationServices, ReadableServices {
  readonly conversionKube: RotationServices['conversionKube'] & ReadableServices['conversionKube']
}

export interface JobRelease {
  readonly key: string
  readonly namespace: string
  readonly release: string
  readonly recorded: RecordedRelease
  /** Undefined when no definition has a credentials block for the kind. */
  readonly kind: ConvertedKind | undefined
}

export interface PassOptions {
  /** The username to record in the history. */
  readonly by: string
  readonly dryRun: boolean
  /** The time allowed for the rotation. */
  readonly timeoutMs: number
  /** This run has not converted the release's accounts yet. */
  readonly isFirst: boolean
  /** Stops waiting, but does not cancel a call in progress. */
  readonly signal?: AbortSignal
}

/** What the job did to a release, or would do in a dry run. */
export interface JobReport extends Converted {
  /** The current version, not the recorded one. */
  readonly chartVersion: string
  /** How many plaintext passwords were removed from the values. */
  readonly passwords: number
  /** The keys that were deleted from the legacy Secret. */
  readonly keys: readonly string[]
  readonly isSecretDeleted: boolean
  /** Usernames of platform accounts that have a new password. */
  readonly rotated: readonly string[]
  /** Usernames of platform accounts that have no rotator. */
  readonly notRotated: readonly string[]
}

export type Pass =
  /** Finished, apart from any skips. */
  | { readonly is: 'passed'; readonly release: HelmRelease; readonly report: JobReport }
  /** The chart has not switched. Only the first pass has a report. */
  | { readonly is: 'waiting'; readonly release: HelmRelease; readonly report: JobReport | undefined }
  | { readonly is: 'gone' }
  /** The recorded release is gone, and another one has its name. */
  | { readonly is: 'replaced'; readonly release: HelmRelease }
  /** The signal has fired. */
  | { readonly is: 'ended' }

/**
 * Converts a release's accounts and, once its chart has switched, clears and rotates the old passwords. Safe
 * to interrupt at any point and run again.
 */
export async function passRelease(
  services: PassServices,
  of: JobRelease,
  options: PassOptions,
): Promise<Result<Pass>> {
  const read = await services.kube.getHelmRelease(of.namespace, of.release)
  if (!read.ok) return read
  if (read.value === undefined) return ok({ is: 'gone' })
  if (read.value.metadata.uid !== of.recorded.uid) {
    return ok({ is: 'replaced', release: read.value })
  }
  if (read.value.metadata.deletionTimestamp !== undefined) return ok({ is: 'gone' })
  const unmarked = options.dryRun ? ok(read.value) : await dropStaleMark(services, read.value)
  return unmarked.ok ? passFound(services, of, unmarked.value, options) : unmarked
}

async function passFound(
  services: PassServices,
  of: JobRelease,
  release: HelmRelease,
  options: PassOptions,
): Promise<Result<Pass>> {
  const { by, dryRun } = options
  const nothing: JobReport = { ...NOTHING, chartVersion: chartVersionOf(release) }
  const application = applicationOf(release)
  if (of.kind === undefined || application === undefined) {
    const skips = [skip('DefinitionMissing', aboutOf(release), of.recorded.kind)]
    return ok({ is: 'passed', release, report: { ...nothing, skips } })
  }
  const isSwitched = hasSwitched(release, of.recorded)
  const waits = !isSwitched && !isSuspendedElsewhere(release)
  if (waits && !options.isFirst) return ok({ is: 'waiting', release, report: undefined })
  // Do not wait for the switch: the new chart may delete the legacy passwords.
  const convertible: Convertible = { release, application, ...of.kind }
  const conversion = await convertRelease(services, convertible, { by, dryRun })
  if (!conversion.ok) return conversion
  const report: JobReport = { ...nothing, ...conversion.value.converted }
  if (waits) return ok({ is: 'waiting', release, report })
  if (isSuspendedElsewhere(release)) {
    return ok(passed(release, report, skip('SuspendedElsewhere', aboutOf(release))))
  }
  const { checked } = conversion.value
  return settle(services, { ...convertible, recorded: of.recorded, checked }, report, options)
}

export const NOTHING = {
  chartVersion: '',
  accounts: [],
  skips: [],
  notes: [],
  passwords: 0,
  keys: [],
  isSecretDeleted: false,
  rotated: [],
  notRotated: [],
} as const satisfies JobReport

const passed = (release: HelmRelease, report: JobReport, ...skips: readonly Skip[]): Pass => ({
  is: 'passed',
  release,
  report: { ...report, skips: [...report.skips, ...skips] },
})

/** Removes plaintext passwords, and rotates the platform passwords that tenants could read. */
async function settle(
  services: PassServices,
  of: Convertible & Pick<JobRelease, 'recorded'> & Pick<Conversion, 'checked'>,
  report: JobReport,
  options: PassOptions,
): Promise<Result<Pass>> {
  const { release, rules } = of
  const before = await readLegacySecret(services, of, {})
  if (!before.ok) return before
  const open = await stillReadable(services, before.value, release)
  if (!open.ok) return open
  if (open.value !== undefined) return ok(passed(release, report, open.value))
  const declared = await resolveDeclared(rules, release)
  const known = { ...of, kind: of.application.kind, declared, converted: namesIn(report) }
  return options.dryRun
    ? ok(planned(known, before.value, report))
    : clear(services, known, { report, before: before.value }, options)
}

const namesIn = ({ accounts }: JobReport): ReadonlySet<string> =>
  new Set(accounts.map(({ username }) => username))

type KnownRelease = Known & Convertible & Pick<JobRelease, 'recorded'>

const withRotated = (report: JobReport, kind: string, rotated: readonly string[]): JobReport => ({
  ...report,
  rotated,
  notes: [...report.notes, ...notesOfRotated(kind, rotated)],
})

function planned(known: KnownRelease, secret: StoredSecret | undefined, report: JobReport): Pass {
  const { keys = [], isAll = false } = secret === undefined ? {} : keysLeft(secret, known)
  const { due, notRotated } = platformAccounts(isAll ? undefined : secret, known)
  const plan = {
    ...report,
    notes: [...report.notes, ...notesOfKept(known, secret)],
    passwords: withoutPasswords(known.rules, known.release, known.converted).length,
    keys,
    isSecretDeleted: isAll,
    notRotated,
  }
  return passed(known.release, withRotated(plan, known.kind, due))
}

async function clear(
  services: PassServices,
  known: KnownRelease,
  { report, before }: { readonly report: JobReport; readonly before: StoredSecret | undefined },
  options: PassOptions,
): Promise<Result<Pass>> {
  const { release, rules } = known
  const passwords = await clearValues(services, known, release)
  if (!passwords.ok) return passwords
  if (passwords.value === undefined) return ok({ is: 'gone' })
  const cleared = await clearSecret(services, before, (secret) => keysLeft(secret, known))
  if (!cleared.ok) return cleared
  const { keys, isDeleted, secret } = cleared.value
  const { rotatable, notRotated } = platformAccounts(secret, known)
  const notes = [...report.notes, ...notesOfKept(known, secret)]
  const done = { ...report, notes, passwords: passwords.value, keys, isSecretDeleted: isDeleted, notRotated }
  if (rotatable.length === 0 && !isOurs(release)) return ok(passed(release, done))
  const { signal, timeoutMs } = options
  const patience = { deadline: services.deps.now() + timeoutMs, ...(signal && { signal }) }
  const checked = { recorded: known.recorded, secretName: rules.legacy.secretName(release.metadata.name) }
  const recheck = (held: HelmRelease) => recheckHeld(services, held, checked)
  const rotated = await rotatePlatform(services, { ...known, recheck }, rotatable, patience)
  if (!rotated.ok) return rotated
  switch (rotated.value.is) {
    case 'rotated':
      return ok(passed(release, withRotated(done, known.kind, rotated.value.usernames)))
    case 'skipped':
      return ok(passed(release, done, rotated.value.skip))
    default:
      return ok({ is: rotated.value.is })
  }
}
