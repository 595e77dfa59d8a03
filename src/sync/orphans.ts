import { inTurns } from '../core/in-turns.ts'
import { textAt } from '../core/json.ts'
import { holderOf, isAdoptable, releaseUidIn, usernameIn } from '../credentials/account-secret.ts'
import { KIND_LABEL } from '../credentials/application.ts'
import { mayBeKnown, readRecord } from '../credentials/record.ts'
import type { StoredSecret } from '../k8s/objects.ts'
import type { ListedSecret, ListedSecrets } from './listed.ts'
import type { SyncServices } from './sync.ts'
import { orphanEvent } from './warnings.ts'

interface Surroundings {
  /** The UIDs of all releases that were listed. */
  readonly living: ReadonlySet<string>
  /** Whether the kind has valid rules. Secrets of other kinds are never deleted. */
  readonly isServed: (kind: string) => boolean
  readonly now: number
  readonly graceMs: number
}

/**
 * Finds ownerless account Secrets whose release may be gone, such as those left by a failed create or a restore.
 * Secrets marked for adoption are never orphans.
 */
export function orphansIn(secrets: ListedSecrets, surroundings: Surroundings): readonly ListedSecret[] {
  return [...secrets.values()].flat().filter((listed) => isOrphan(listed, surroundings))
}

function isOrphan({ secret, touchedAt }: ListedSecret, { living, isServed, now, graceMs }: Surroundings) {
  const { metadata } = secret
  if ((metadata.ownerReferences ?? []).length !== 0 || metadata.deletionTimestamp !== undefined) return false
  const uid = releaseUidIn(secret)
  return (
    uid !== undefined &&
    !living.has(uid) &&
    !isAdoptable(secret) &&
    holderOf(secret, usernameIn(secret) ?? '', uid).is === 'ours' &&
    isServed(textAt(metadata.labels, KIND_LABEL) ?? '') &&
    // The seed may belong to a create that is still in progress.
    touchedAt !== undefined &&
    now - touchedAt >= graceMs
  )
}

/** How many orphans were deleted, kept with a warning, or failed. */
export interface OrphanReport {
  readonly deleted: number
  readonly warnings: number
  readonly failures: number
}

interface Options {
  readonly concurrency: number
  readonly signal?: AbortSignal
}

/**
 * Checks again that the release is gone, then deletes the orphans whose password nobody knows. Each of the
 * others gets an Event.
 */
export async function sweepOrphans(
  services: SyncServices,
  orphans: readonly ListedSecret[],
  { concurrency, ...options }: Options,
): Promise<OrphanReport> {
  const report = { deleted: 0, warnings: 0, failures: 0 }
  const each = async (orphan: ListedSecret) => {
    const outcome = await sweepOrphan(services, orphan, options)
    if (outcome !== undefined) report[outcome] += 1
  }
  await inTurns(orphans, concurrency, each, options.signal)
  return report
}

async function sweepOrphan(
  { kube, deps, emit }: SyncServices,
  { secret, release: name }: ListedSecret,
  options: Pick<Options, 'signal'>,
): Promise<keyof OrphanReport | undefined> {
  const { namespace = '', name: secretName, uid, resourceVersion } = secret.metadata
  const failed = (reason: string) => {
    deps.log('warn', 'sweep_failed', { namespace, secret: secretName, failure: reason })
    return 'failures' as const
  }
  const release = await kube.getHelmRelease(namespace, name, options)
  if (!release.ok) return failed(release.failure.reason)
  if (release.value !== undefined && release.value.metadata.uid === releaseUidIn(secret)) return undefined
  if (!isUnknown(secret)) {
    emit(orphanEvent(secret))
    return 'warnings'
  }
  const deleted = await kube.deleteSecret(namespace, secretName, { uid, resourceVersion }, options)
  if (deleted.ok) {
    deps.log('info', 'account_secret', { what: 'deleted', namespace, secret: secretName })
    return 'deleted'
  }
  // It has been changed or deleted since the list.
  const { reason } = deleted.failure
  return reason === 'kube_conflict' || reason === 'kube_absent' ? undefined : failed(reason)
}

/** Whether nobody knows the current password. */
function isUnknown({ metadata }: StoredSecret): boolean {
  const record = readRecord(metadata.annotations)
  return record !== undefined && !mayBeKnown(record.origin)
}
