/**
 * Answers questions about a Flux HelmRelease from the object alone, such as whether it was ever deployed. Syncs and
 * conversions use the answers to decide whether it is safe to seed or delete a Secret.
 */
import { listAt, own, textAt } from '../../core/json.ts'
import { parseTimestamp } from '../../core/text.ts'
import { APPLICATION_GROUP, isSuspended } from '../../credentials/secret/application.ts'
import type { HelmRelease } from '../../k8s/objects.ts'
import { isAccountSecretOf, referencedSecret, valuesFromOf } from '../accounts/values-from.ts'

/**
 * Whether Helm has ever applied the release, even unsuccessfully. Any sign counts: a history entry, a
 * revision, or a true `Ready` or `Released` condition. An unrecognised history counts too, because the safe
 * answer is true.
 */
export function wasDeployed({ status }: HelmRelease): boolean {
  const history = own(status, 'history') ?? []
  return (
    !Array.isArray(history) ||
    history.length > 0 ||
    Number(own(status, 'lastReleaseRevision') ?? 0) > 0 ||
    isTrue(status, 'Ready') ||
    isTrue(status, 'Released')
  )
}

/**
 * Whether the HelmRelease was created, and Helm first installed it, after this time. Both are needed: a restore renews
 * `creationTimestamp`, and a reinstall renews `firstDeployed`. A missing time counts as old.
 */
export function isNewSince({ metadata, status }: HelmRelease, since: number): boolean {
  const history = own(status, 'history')
  if (!Array.isArray(history) || history.length === 0) return false
  const times = [metadata.creationTimestamp, ...history.map((each) => textAt(each, 'firstDeployed'))]
  return times.every((time) => (parseTimestamp(time ?? '') ?? since) > since)
}

export const SEED = 'credentials.cozystack.io/seed'

/**
 * Whether the owner of the release accepts that a missing Secret is seeded. Cozystack rebuilds a HelmRelease at each
 * update of its application. It keeps only the annotations of the application, and gives them a prefix.
 */
export const allowsSeeding = ({ metadata }: HelmRelease): boolean =>
  [SEED, `${APPLICATION_GROUP}-${SEED}`].some((key) => textAt(metadata.annotations, key) === 'true')

/**
 * Whether Flux has finished applying the current spec: the release is not suspended, its generation is
 * observed, it is `Ready` for that generation, and it is not `Reconciling`. Only then are the Secrets of
 * removed accounts unused.
 */
export function hasLanded(release: HelmRelease): boolean {
  const { metadata, status } = release
  const { generation } = metadata
  if (isSuspended(release) || generation === undefined) return false
  if (own(status, 'observedGeneration') !== generation) return false
  const isCurrent = (own(conditionOf(status, 'Ready'), 'observedGeneration') ?? generation) === generation
  return isCurrent && isTrue(status, 'Ready') && !isTrue(status, 'Reconciling')
}

const isTrue = (status: HelmRelease['status'], type: string): boolean =>
  textAt(conditionOf(status, type), 'status') === 'True'

export function conditionOf(status: HelmRelease['status'], type: string): unknown {
  return listAt(status, 'conditions').find((each) => textAt(each, 'type') === type)
}

/** Whether `valuesFrom` needs this Secret. True if `valuesFrom` is malformed. */
export const takesValuesFrom = (release: HelmRelease, secretName: string): boolean =>
  valuesFromOf(release)?.some((entry) => referencedSecret(entry) === secretName) ?? true

/**
 * The Secret with the cluster and tenant settings that the platform gives every release, under keys that tenants cannot
 * set.
 */
const PLATFORM_VALUES = 'cozystack-values'

/**
 * Whether `valuesFrom` may declare accounts that we cannot see. Account Secrets and the platform's values do
 * not count.
 */
export function takesUnreadValues(release: HelmRelease): boolean {
  const isHarmless = (entry: unknown) =>
    isAccountSecretOf(release.metadata.name, referencedSecret(entry)) ||
    (referencedSecret(entry) === PLATFORM_VALUES && own(entry, 'targetPath') === undefined)
  return !valuesFromOf(release)?.every(isHarmless)
}
