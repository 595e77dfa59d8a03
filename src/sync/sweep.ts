import type { Failure } from '../core/failure.ts'
import { inTurns } from '../core/in-turns.ts'
import { fail, ok, type Result } from '../core/result.ts'
import { APPLICATION_GROUP, applicationOf, GROUP_LABEL, KIND_LABEL } from '../credentials/application.ts'
import type { Definitions } from '../definitions/lookup.ts'
import { resolveDeclared } from '../definitions/resolve.ts'
import type { CredentialRules } from '../definitions/rules.ts'
import type { CallOptions, ListOptions } from '../k8s/kube.ts'
import { listAll } from '../k8s/list-all.ts'
import type { HelmRelease } from '../k8s/objects.ts'
import { type ListedSecrets, listAccountSecrets, releaseKey } from './listed.ts'
import { orphansIn, sweepOrphans } from './orphans.ts'
import { stepsOf } from './plan.ts'
import { type SyncReport, type SyncServices, type SyncTarget, sync } from './sync.ts'

/** What a sweep found and did, in numbers. */
export interface SweepReport {
  /** Releases examined. */
  readonly releases: number
  /** Releases that needed a sync. */
  readonly synced: number
  readonly created: number
  readonly adopted: number
  readonly marked: number
  readonly deleted: number
  /** Secrets of releases that are gone. */
  readonly orphansDeleted: number
  /** Problems that it must not fix. They are reported as Events. */
  readonly warnings: number
  /** Releases, Secrets and kinds that failed. Each is logged. */
  readonly failures: number
}

export interface SweepOptions {
  /** The author of new history entries. */
  readonly by: string
  readonly signal?: AbortSignal
  /** How many releases at a time. */
  readonly concurrency?: number
}

const CONCURRENCY = 8
/** A kind must be a valid label value, or no release can have it. */
const LABEL_VALUE = /^[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/

/**
 * Syncs all releases and removes orphaned account Secrets. It plans from paged lists, then syncs only the
 * releases that need it, with fresh reads. If a list fails, nothing is written. Kinds without valid rules are
 * left alone.
 */
export async function sweep(
  services: SyncServices,
  { by, signal, concurrency = CONCURRENCY }: SweepOptions,
): Promise<Result<SweepReport>> {
  const options = signal === undefined ? {} : { signal }
  const known = await services.definitions.read(options)
  if (!known.ok) return known
  const { served, skipped } = kindsOf(services, known.value)
  const secrets = await listAccountSecrets(services.kube, options)
  if (!secrets.ok) return secrets
  const seen = await lookAtReleases(services, served, secrets.value, options)
  if (!seen.ok) return seen
  const inNeed = seen.value.flatMap(({ target }) => target ?? [])
  // A Secret that an existing release may take over is not an orphan, even if the sync fails.
  const claimed = new Set(inNeed.map(({ namespace, release }) => releaseKey(namespace, release)))
  const orphans = orphansIn(secrets.value, {
    living: new Set(seen.value.map(({ uid }) => uid)),
    isServed: (kind) => served.has(kind),
    now: services.kube.serverNow(),
    graceMs: services.graceMs,
  }).filter(({ secret, release }) => !claimed.has(releaseKey(secret.metadata.namespace, release)))
  const synced = await syncAll(services, inNeed, { by, concurrency, ...options })
  const { deleted, ...swept } = await sweepOrphans(services, orphans, { concurrency, ...options })
  if (signal?.aborted) return fail({ reason: 'caller_gone' })
  const report: SweepReport = {
    releases: seen.value.length,
    ...synced,
    orphansDeleted: deleted,
    warnings: synced.warnings + swept.warnings,
    failures: synced.failures + swept.failures + skipped,
  }
  services.deps.log('info', 'sweep', { ...report, by })
  return ok(report)
}

type Served = ReadonlyMap<string, CredentialRules>

/** The kinds with valid rules, and the number with invalid ones. */
function kindsOf(
  { deps }: SyncServices,
  { kinds, rulesFor }: Definitions,
): { readonly served: Served; readonly skipped: number } {
  const served = new Map<string, CredentialRules>()
  let skipped = 0
  for (const kind of kinds) {
    const rules = rulesFor(kind)
    if (!rules.ok) {
      skipped += 1
      deps.log('warn', 'sweep_skipped', { kind, failure: rules.failure.reason })
    } else if (rules.value !== undefined && LABEL_VALUE.test(kind)) served.set(kind, rules.value)
  }
  return { served, skipped }
}

/** A listed release. It has a target if it needs a sync. */
interface Seen {
  readonly uid: string
  readonly target?: SyncTarget
}

async function lookAtReleases(
  services: SyncServices,
  served: Served,
  secrets: ListedSecrets,
  options: CallOptions,
): Promise<Result<readonly Seen[]>> {
  const seen: Seen[] = []
  const list = (page: ListOptions) => services.kube.listHelmReleases(undefined, page)
  for (const [kind, rules] of served) {
    const labelSelector = `${GROUP_LABEL}=${APPLICATION_GROUP},${KIND_LABEL}=${kind}`
    const listed = await listAll(list, { ...options, labelSelector }, (release) =>
      lookAt(services, rules, secrets, release),
    )
    if (!listed.ok) return listed
    seen.push(...listed.value)
  }
  return ok(seen)
}

async function lookAt(
  { kube, graceMs }: SyncServices,
  rules: CredentialRules,
  secrets: ListedSecrets,
  release: HelmRelease,
): Promise<Seen | undefined> {
  // Do not rely on the selector alone.
  if (applicationOf(release) === undefined) return undefined
  const { namespace = '', name, uid } = release.metadata
  const ofRelease = secrets.get(releaseKey(namespace, name)) ?? []
  const steps = await stepsOf({
    release,
    rules,
    declared: await resolveDeclared(rules, release),
    secrets: new Map(ofRelease.map(({ secret }) => [secret.metadata.name, secret])),
    now: kube.serverNow(),
    graceMs,
  })
  return steps.length === 0 ? { uid } : { uid, target: { namespace, release: name } }
}

type Synced = Omit<SweepReport, 'releases' | 'orphansDeleted'>

async function syncAll(
  services: SyncServices,
  targets: readonly SyncTarget[],
  { concurrency, ...options }: SweepOptions & { readonly concurrency: number },
): Promise<Synced> {
  const reports: SyncReport[] = []
  let failures = 0
  const failed = (target: SyncTarget, { reason }: Failure) => {
    failures += 1
    services.deps.log('warn', 'sweep_failed', { ...target, failure: reason })
  }
  const each = async (target: SyncTarget) => {
    const outcome = await sync(services, target, options)
    if (!outcome.ok) failed(target, outcome.failure)
    else if (outcome.value.is === 'synced') reports.push(outcome.value.report)
  }
  await inTurns(targets, concurrency, each, options.signal)
  const total = (count: (report: SyncReport) => number) =>
    reports.reduce((sum, report) => sum + count(report), 0)
  return {
    synced: reports.length,
    created: total(({ created }) => created.length),
    adopted: total(({ adopted }) => adopted.length),
    marked: total(({ marked }) => marked.length),
    deleted: total(({ deleted }) => deleted.length),
    warnings: total(({ warnings }) => warnings),
    failures,
  }
}
