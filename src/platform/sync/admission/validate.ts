/**
 * Decides the validating admission webhook's verdict on a create, update or delete of a HelmRelease.
 * `../routes/admission.ts` handles the HTTP side. The "stored" release is the one read from the API server, as opposed
 * to the objects in the review (the admission request), which are untrusted.
 */
import type { CredentialName } from '../../../credentials/naming.ts'
import { isSuspended, readApplication } from '../../../credentials/secret/application.ts'
import { mayBeKnown } from '../../../credentials/secret/origin.ts'
import { type Declarations, resolveDeclared } from '../../../definitions/resolve.ts'
import { MAX_ACCOUNTS } from '../../../definitions/rules.ts'
import type { KubeCallOptions } from '../../../k8s/kube.ts'
import type { HelmRelease } from '../../../k8s/objects.ts'
import { findPlacementProblems } from '../../accounts/chart-names.ts'
import { type NamedAccount, nameAccounts, namesAdministrator } from '../../accounts/release-accounts.ts'
import { describeCause, findReleaseProblems, type Problem, ratchet } from '../../accounts/release-problems.ts'
import type { AuthoredOptions } from '../carry-out.ts'
import { readExistingSecrets } from '../existing-secrets.ts'
import { removalWarning } from '../removed-users.ts'
import type { ServedRelease } from '../served.ts'
import {
  type AdmissionServices,
  changesValues,
  definitionWarning,
  liveApplication,
  readAhead,
  readServed,
} from './reads.ts'
import { decide, seedAccounts } from './seeding.ts'
import {
  type AdmissionRequest,
  type AdmissionVerdict,
  ALLOWED,
  allowed,
  deny,
  denyAsForbidden,
  readFailed,
} from './verdict.ts'

/**
 * The validating webhook. Checks a write to a HelmRelease, and seeds the Secrets of new accounts. It never deletes or
 * replaces a Secret, and a dry run stores nothing.
 */
export async function validate(
  services: AdmissionServices,
  review: AdmissionRequest,
  call: KubeCallOptions,
): Promise<AdmissionVerdict> {
  const options = { ...call, dryRun: review.dryRun, by: review.by }
  if (review.operation === 'DELETE') return admitDelete(services, review, options)
  if (liveApplication(review.object) === undefined) return ALLOWED
  if (review.operation === 'CREATE') return admitCreate(services, review, options)
  if (changesValues(review) || movesAway(review)) return admitUpdate(services, review, options)
  // Any other update needs only cached definitions.
  const served = await readServed(services, review.object, { ...call, isFresh: false })
  if (!served.ok) return allowed({ warnings: [definitionWarning(served.failure)] })
  return allowed({ adopts: served.value !== undefined && !review.dryRun })
}

const EMPTY: HelmRelease = { metadata: { name: '', uid: '' }, spec: {} }

/** Whether an update moves the chart away from its account Secrets. */
const movesAway = ({ object = EMPTY, oldObject = EMPTY }: AdmissionRequest): boolean =>
  ratchet(findPlacementProblems(object), findPlacementProblems(oldObject)).introduced.length > 0

const invalid = ({ application }: ServedRelease, problems: readonly Problem[]): AdmissionVerdict =>
  deny({ is: 'invalid', application, causes: problems.map(({ cause }) => cause) })

const WITHOUT_UID =
  'the object has no uid yet: register this endpoint as a validating webhook, not a mutating one'

/** Validates a new release and seeds its account Secrets, so that the chart finds them. */
async function admitCreate(services: AdmissionServices, review: AdmissionRequest, options: AuthoredOptions) {
  const [served, namespace, stored] = await Promise.all([
    readServed(services, review.object, options),
    services.kube.getNamespace(review.namespace, options),
    services.kube.getHelmRelease(review.namespace, review.name, options),
  ])
  if (!served.ok) return readFailed(served.failure)
  if (served.value === undefined) return ALLOWED
  if (!namespace.ok) return readFailed(namespace.failure)
  if (!stored.ok) return readFailed(stored.failure)
  if (!namespace.value)
    return denyAsForbidden([`namespace ${JSON.stringify(review.namespace)} does not exist`])

  const { rules, release } = served.value
  const declared = await resolveDeclared(rules, release)
  const problems = findReleaseProblems(rules, declared, release)
  // The API server also sends a create for an existing name, with a new UID, before it rejects it. Write nothing, and
  // ignore problems that the stored release already has, so that the client gets `AlreadyExists`.
  if (stored.value !== undefined) {
    const before = findReleaseProblems(rules, await resolveDeclared(rules, stored.value), stored.value)
    const { introduced } = ratchet(problems, before)
    return introduced.length > 0 ? invalid(served.value, introduced) : ALLOWED
  }
  if (declared.failure !== undefined) return readFailed(declared.failure)
  if (problems.some(({ dependsOnChart }) => !dependsOnChart)) return invalid(served.value, problems)
  const { accounts } = nameAccounts(declared, release.metadata.name)
  if (problems.length > 0 && !(await isRestored(services, served.value, accounts, options)))
    return invalid(served.value, problems)
  if (accounts.length === 0) return ALLOWED
  // Mutating webhooks run before the UID is assigned, and the Secret needs it to identify its release.
  if (release.metadata.uid === '') return denyAsForbidden([WITHOUT_UID])
  const toSeed = accounts.filter(({ username }) => !namesAdministrator(declared, username))
  const seeded = await seedAccounts(services, { ...served.value, isStored: false }, toSeed, options)
  return { ...seeded, warnings: [...problems.map(({ cause }) => describeCause(cause)), ...seeded.warnings] }
}

/** Whether any account already has a Secret for this release, as when the release is restored from a backup. */
const isRestored = async (...read: Parameters<typeof readExistingSecrets>): Promise<boolean> =>
  (await readExistingSecrets(...read)).some(({ existing }) => existing?.is === 'ours')

/**
 * Validates an update. Rejects only what the write introduces: invalid names, or accounts whose Secrets cannot be
 * created. Existing problems become warnings.
 */
async function admitUpdate(services: AdmissionServices, review: AdmissionRequest, options: AuthoredOptions) {
  // In parallel, because the API server is waiting.
  const [served, stored, prefetched] = await Promise.all([
    readServed(services, review.object, options),
    services.kube.getHelmRelease(review.namespace, review.name, options),
    readAhead(services, review, () => true, options),
  ])
  if (!served.ok) return readFailed(served.failure)
  if (served.value === undefined) return ALLOWED
  const { rules, release } = served.value
  const before = review.oldObject ?? EMPTY
  const [declared, declaredBefore] = await Promise.all([
    resolveDeclared(rules, release),
    resolveDeclared(rules, before),
  ])
  if (declared.failure !== undefined) return readFailed(declared.failure)
  const { introduced, found } = ratchet(findReleaseProblems(rules, declared, release), [
    ...findReleaseProblems(rules, declaredBefore, before),
    ...findPlacementProblems(before),
  ])
  if (introduced.length > 0) return invalid(served.value, introduced)
  const warnings = found.map(({ cause }) => describeCause(cause))
  // Seed nothing: the failed source might have reserved some of the names.
  if (declared.causes.length > 0) return allowed({ warnings })
  const removed = without(nameAccounts(declaredBefore, release.metadata.name).accounts, declared)
  const stillValid = await withKnownPassword(services, served.value, removed, options)
  warnings.unshift(...stillValid.map(removalWarning))

  const { accounts } = nameAccounts(declared, release.metadata.name)
  const addedByReview = without(accounts, declaredBefore)
  if (!stored.ok && addedByReview.length > 0) return readFailed(stored.failure, warnings)
  // The review may be forged, or the release gone. Write nothing, and let the API server decide.
  if (!stored.ok || stored.value?.metadata.uid !== release.metadata.uid) return allowed({ warnings })
  // A review may be forged or late, so an account is new only if the stored release lacks it too.
  const added = without(addedByReview, await resolveDeclared(rules, stored.value))
  const seeding = { ...served.value, release: stored.value, isStored: true }
  const seeded = await seedAccounts(services, seeding, added, options)
  if (seeded.is === 'rejected') return deny(seeded.rejection, warnings)

  const oldAccounts = accounts.filter((account) => !added.includes(account))
  // The Secrets carry the stored release's labels, even if this update changes them.
  const application = readApplication(stored.value) ?? seeding.application
  const existingSecrets = await readExistingSecrets(
    services,
    { ...seeding, application },
    oldAccounts,
    options,
    prefetched,
  )
  const decisions = existingSecrets.map(
    ({ account, existing }) => existing && decide(existing, account, seeding),
  )
  const conflicts = decisions.filter((decision) => decision?.do === 'reject').map(({ why }) => why)
  const adopts = !review.dryRun && decisions.some((decision) => decision?.do === 'adopt')
  const removals = review.dryRun || stillValid.length === 0 ? {} : { removed: stillValid }
  return allowed({ warnings: [...warnings, ...seeded.warnings, ...conflicts], adopts, ...removals })
}

/** The accounts that `declared` does not name. A malformed entry still names an intended user. */
function without(accounts: readonly NamedAccount[], declared: Declarations): readonly NamedAccount[] {
  const usernames = new Set([...declared.accounts, ...declared.malformed].map(({ username }) => username))
  return accounts.filter(({ username }) => !usernames.has(username))
}

/** The accounts whose password somebody may know. An unreadable Secret counts. */
async function withKnownPassword(
  services: AdmissionServices,
  served: ServedRelease,
  removed: readonly NamedAccount[],
  options: KubeCallOptions,
): Promise<readonly CredentialName[]> {
  // The old object may be forged, so the number of reads needs a bound.
  const existingSecrets = await readExistingSecrets(services, served, removed.slice(0, MAX_ACCOUNTS), options)
  return existingSecrets.flatMap(({ account, existing }) => {
    if (existing !== undefined && (existing.is !== 'ours' || !mayBeKnown(existing.secret))) return []
    return account.name
  })
}

/**
 * Denies the deletion of a suspended release. helm-controller would skip the uninstall, and leave the engine running
 * with passwords that can no longer be changed. A failed read allows the delete.
 */
async function admitDelete(services: AdmissionServices, review: AdmissionRequest, options: KubeCallOptions) {
  const { name, oldObject } = review
  if (oldObject === undefined || !isSuspended(oldObject)) return ALLOWED
  const [served, namespace] = await Promise.all([
    readServed(services, oldObject, options),
    services.kube.getNamespace(review.namespace, options),
  ])
  if (!served.ok || served.value === undefined || !namespace.ok) return ALLOWED
  if (namespace.value === undefined || namespace.value.metadata.deletionTimestamp !== undefined)
    return ALLOWED
  const message = `HelmRelease ${JSON.stringify(name)} is suspended: resume it first: Flux skips the uninstall of a suspended release, and what it installed would stay`
  return denyAsForbidden([message])
}
