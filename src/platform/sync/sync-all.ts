/**
 * The full sync of account Secrets in all namespaces, which catches the changes that admission and hints have missed. A
 * tick (`../hints/follow.ts`) or `../full-sync.ts` starts it.
 */
import { forEachLimited } from '../../core/concurrency.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import {
  APPLICATION_GROUP,
  canHaveReleases,
  GROUP_LABEL,
  KIND_LABEL,
  readApplication,
} from '../../credentials/secret/application.ts'
import { ACCOUNT_SELECTOR } from '../../credentials/view/view.ts'
import type { Definitions } from '../../definitions/lookup.ts'
import { resolveDeclared } from '../../definitions/resolve.ts'
import type { CredentialRules } from '../../definitions/rules.ts'
import type { KubeCallOptions, KubeListOptions } from '../../k8s/kube.ts'
import { listAll } from '../../k8s/list-all.ts'
import { CONCURRENCY } from './concurrency.ts'
import { handleOrphan, isOrphan, type ListedSecret, toListed } from './orphans.ts'
import { planOf } from './plan.ts'
import { type ReleaseName, type SyncServices, sync } from './sync.ts'

/** What a full sync found and did, in numbers. */
export interface SyncAllReport {
  /** Releases examined. */
  readonly releases: number
  /** Releases that needed a sync. */
  readonly synced: number
  readonly created: number
  readonly adopted: number
  readonly marked: number
  readonly deleted: number
  /** Secrets that were deleted because their release is gone. */
  readonly orphansDeleted: number
  /** Problems that it must not fix. They are reported as Events. */
  readonly warnings: number
  /** Releases, Secrets and kinds that failed. Each is logged. */
  readonly failures: number
}

export interface SyncAllOptions extends KubeCallOptions {
  /** The author of new history entries. */
  readonly by: string
}

const WRITES = ['created', 'adopted', 'marked', 'deleted'] as const

/**
 * Syncs all releases and removes orphaned account Secrets. It plans from paged lists, then syncs only the
 * releases that need it, with fresh reads. If a list fails, nothing is written. Kinds without valid rules are
 * left alone.
 */
export async function syncAll(
  services: SyncServices,
  { by, ...options }: SyncAllOptions,
): Promise<Result<SyncAllReport>> {
  const { kube, deps } = services
  const definitions = await services.definitions.read(options)
  if (!definitions.ok) return definitions
  const { served, skipped } = kindsOf(services, definitions.value)
  const list = (page: KubeListOptions) => kube.listSecrets(undefined, page)
  const secrets = await listAll(list, { ...options, labelSelector: ACCOUNT_SELECTOR }, toListed)
  if (!secrets.ok) return secrets
  const releases = await planReleases(services, served, secrets.value, options)
  if (!releases.ok) return releases

  const targets = releases.value.flatMap(({ target }) => target ?? [])
  const uids = new Set(releases.value.map(({ uid }) => uid))
  // A Secret that an existing release may take over is not an orphan, even if the sync fails.
  const claimed = new Set(targets.map(({ namespace, release }) => `${namespace}/${release}`))
  const orphans = secrets.value.filter(
    (listed) => isOrphan(services, listed, uids, served) && !claimed.has(releaseKey(listed)),
  )

  const writes = { created: 0, adopted: 0, marked: 0, deleted: 0, orphansDeleted: 0 }
  const report = { releases: releases.value.length, synced: 0, ...writes, warnings: 0, failures: skipped }
  const syncRelease = async (target: ReleaseName) => {
    const outcome = await sync(services, target, { by, ...options })
    if (!outcome.ok) {
      report.failures += 1
      deps.log('warn', 'sweep_failed', { ...target, failure: outcome.failure.reason })
    } else if (outcome.value.is === 'synced') {
      report.synced += 1
      report.warnings += outcome.value.report.warnings
      for (const what of WRITES) report[what] += outcome.value.report[what].length
    }
  }
  const removeOrphan = async (orphan: ListedSecret) => {
    const counter = await handleOrphan(services, orphan, options)
    if (counter !== undefined) report[counter] += 1
  }
  await forEachLimited(targets, CONCURRENCY, syncRelease, options.signal)
  await forEachLimited(orphans, CONCURRENCY, removeOrphan, options.signal)
  if (options.signal?.aborted) return fail({ reason: 'caller_gone' })
  deps.log('info', 'sweep', { ...report, by })
  return ok(report)
}

const releaseKey = ({ secret, release }: ListedSecret): string => `${secret.metadata.namespace}/${release}`

/** The kinds with valid rules, and the number with invalid ones. */
function kindsOf({ deps }: SyncServices, { kinds, rulesFor }: Definitions) {
  const served = new Map<string, CredentialRules>()
  let skipped = 0
  for (const kind of kinds) {
    const rules = rulesFor(kind)
    if (!rules.ok) {
      skipped += 1
      const { failure } = rules
      const place = failure.reason === 'definition_wrong' && {
        definition: failure.definition,
        field: failure.field,
      }
      deps.log('warn', 'sweep_skipped', { kind, failure: failure.reason, ...place })
    } else if (rules.value !== undefined && canHaveReleases(kind)) served.set(kind, rules.value)
  }
  return { served, skipped }
}

/** Lists the releases of the served kinds. Each one that needs a sync has a target. */
async function planReleases(
  { kube, graceMs }: SyncServices,
  served: ReadonlyMap<string, CredentialRules>,
  allSecrets: readonly ListedSecret[],
  options: KubeCallOptions,
) {
  const byRelease = Map.groupBy(allSecrets, releaseKey)
  const list = (page: KubeListOptions) => kube.listHelmReleases(undefined, page)
  const releases: { readonly uid: string; readonly target?: ReleaseName }[] = []
  for (const [kind, rules] of served) {
    const labelSelector = `${GROUP_LABEL}=${APPLICATION_GROUP},${KIND_LABEL}=${kind}`
    const listed = await listAll(list, { ...options, labelSelector }, async (release) => {
      // Do not rely on the selector alone.
      const application = readApplication(release)
      if (application === undefined) return undefined
      const { namespace = '', name, uid } = release.metadata
      const own = byRelease.get(`${namespace}/${name}`) ?? []
      const secrets = new Map(own.map(({ secret }) => [secret.metadata.name, secret]))
      const declared = await resolveDeclared(rules, release)
      const now = kube.serverNow()
      const steps = planOf({ release, application, rules, declared, secrets, now, graceMs })
      return steps.length === 0 ? { uid } : { uid, target: { namespace, release: name } }
    })
    if (!listed.ok) return listed
    releases.push(...listed.value)
  }
  return ok(releases)
}
