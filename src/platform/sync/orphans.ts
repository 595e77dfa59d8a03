/**
 * The part of a full sync (`sync-all.ts`) that handles orphans: account Secrets whose HelmRelease does not exist, and that the
 * garbage collector ignores because they have no owner reference.
 */
import { textAt } from '../../core/json.ts'
import { parseTimestamp } from '../../core/text.ts'
import { credentialOfSecret } from '../../credentials/naming.ts'
import { readUsername } from '../../credentials/secret/account-secret.ts'
import { KIND_LABEL } from '../../credentials/secret/application.ts'
import { mayBeKnown } from '../../credentials/secret/origin.ts'
import type { KubeCallOptions } from '../../k8s/kube.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import { classifySecret, isAdoptable, readReleaseUid } from '../accounts/release-secret.ts'
import { deleteIfUnchanged, isRace } from './carry-out.ts'
import type { SyncServices } from './sync.ts'
import { orphanEvent } from './warnings.ts'

/** What a full sync keeps in memory for each account Secret. */
export interface ListedSecret {
  /** The Secret without `managedFields`, which would double its size. */
  readonly secret: StoredSecret
  /** The release that its name begins with. */
  readonly release: string
  /** The time of the last write, in epoch milliseconds. Undefined if it is unknown or the Secret has an owner. */
  readonly touchedAt: number | undefined
}

export function toListed(secret: StoredSecret): ListedSecret | undefined {
  const name = credentialOfSecret(secret.metadata.name)
  if (name === undefined) return undefined
  const { managedFields, ...metadata }: typeof secret.metadata & { managedFields?: unknown } = secret.metadata
  const createdAt = isOwned(secret) ? undefined : parseTimestamp(metadata.creationTimestamp ?? '')
  // `creationTimestamp` is not enough, because a reused seed keeps it.
  const touchedAt = createdAt === undefined ? undefined : Math.max(createdAt, ...writeTimes(managedFields))
  return { secret: { ...secret, metadata }, release: name.release, touchedAt }
}

const isOwned = ({ metadata }: StoredSecret): boolean => (metadata.ownerReferences ?? []).length > 0

const writeTimes = (managers: unknown): readonly number[] =>
  Array.isArray(managers) ? managers.map((entry) => parseTimestamp(textAt(entry, 'time') ?? '') ?? 0) : []

/**
 * Whether this is an ownerless account Secret whose release may be gone, such as one left by a failed create or a
 * restore. Secrets that are marked for adoption, or whose kind has no valid rules, are never orphans.
 */
export function isOrphan(
  { kube, graceMs }: SyncServices,
  { secret, touchedAt }: ListedSecret,
  releaseUids: ReadonlySet<string>,
  servedKinds: ReadonlyMap<string, unknown>,
): boolean {
  if (isOwned(secret) || secret.metadata.deletionTimestamp !== undefined) return false
  const uid = readReleaseUid(secret)
  return (
    uid !== undefined &&
    !releaseUids.has(uid) &&
    !isAdoptable(secret) &&
    classifySecret(secret, readUsername(secret) ?? '', uid).is === 'ours' &&
    servedKinds.has(textAt(secret.metadata.labels, KIND_LABEL) ?? '') &&
    // The seed may belong to a create that is still in progress.
    touchedAt !== undefined &&
    kube.serverNow() - touchedAt >= graceMs
  )
}

/**
 * Checks again that the release is gone, then deletes the orphan. If its password may be known, it gets an Event
 * instead. Returns the counter of the full sync's report to increase.
 */
export async function handleOrphan(
  { kube, deps, emit, graceMs }: SyncServices,
  { secret, release: name }: ListedSecret,
  options: KubeCallOptions,
): Promise<'orphansDeleted' | 'warnings' | 'failures' | undefined> {
  const { namespace = '', name: secretName } = secret.metadata
  const failed = (reason: string) => {
    deps.log('warn', 'sweep_failed', { namespace, secret: secretName, failure: reason })
    return 'failures' as const
  }
  const release = await kube.getHelmRelease(namespace, name, options)
  if (!release.ok) return failed(release.failure.reason)
  if (release.value !== undefined && release.value.metadata.uid === readReleaseUid(secret)) return undefined
  if (mayBeKnown(secret)) {
    emit(orphanEvent(secret))
    return 'warnings'
  }
  // A release that was stored during this full sync may use the seed of an earlier attempt to create it.
  const createdAt = parseTimestamp(release.value?.metadata.creationTimestamp ?? '')
  if (createdAt !== undefined && kube.serverNow() - createdAt < graceMs) return undefined
  const deleted = await deleteIfUnchanged(kube, secret, options)
  if (!deleted.ok) return isRace(deleted.failure) ? undefined : failed(deleted.failure.reason)
  deps.log('info', 'account_secret', { what: 'deleted', namespace, secret: secretName })
  return 'orphansDeleted'
}
