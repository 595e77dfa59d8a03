/**
 * Computes the patch of the mutating admission webhook for HelmReleases. `../routes/admission.ts` handles the HTTP
 * side. "Wiring" is listing the account Secrets in `spec.valuesFrom`, so that Flux passes their values to the chart.
 */
import { isObject, isSameJson, type JsonPatchOperation, own } from '../../../core/json.ts'
import { readApplication } from '../../../credentials/secret/application.ts'
import { resolveDeclared } from '../../../definitions/resolve.ts'
import type { KubeCallOptions } from '../../../k8s/kube.ts'
import { type NamedAccount, nameAccounts } from '../../accounts/release-accounts.ts'
import {
  isGeneratedReference,
  referencedSecret,
  referencesTo,
  valuesFromOf,
  withValuesReferences,
} from '../../accounts/values-from.ts'
import { type KnownSecrets, readExistingSecrets } from '../existing-secrets.ts'
import type { ServedRelease } from '../served.ts'
import { dropPasswords } from './inline-passwords.ts'
import {
  type AdmissionServices,
  changesValues,
  definitionWarning,
  readAhead,
  readServed,
  resolveAccounts,
} from './reads.ts'
import { type AdmissionRequest, type AdmissionVerdict, ALLOWED, allowed, readFailed } from './verdict.ts'

/**
 * The mutating webhook. Drops passwords from a HelmRelease's values, and adds its account Secrets to
 * `valuesFrom`. Writes nothing itself.
 */
export async function mutate(
  services: AdmissionServices,
  review: AdmissionRequest,
  options: KubeCallOptions,
): Promise<AdmissionVerdict> {
  if (review.operation === 'DELETE') return ALLOWED
  if (changesWiring(review)) return computePatch(services, review, { ...options, isFresh: true })
  // Cached rules are enough to confirm that no patch is needed. A patch requires fresh ones.
  const verdict = await computePatch(services, review, { ...options, isFresh: false })
  const isFinal = verdict.is !== 'allowed' || verdict.patch.length === 0
  return isFinal ? verdict : computePatch(services, review, { ...options, isFresh: true })
}

async function computePatch(
  services: AdmissionServices,
  review: AdmissionRequest,
  { isFresh, ...options }: KubeCallOptions & { readonly isFresh: boolean },
): Promise<AdmissionVerdict> {
  const [served, prefetched] = await Promise.all([
    readServed(services, review.object, { ...options, isFresh }),
    readAhead(services, review, ({ valuesPath }) => isFresh && valuesPath !== undefined, options),
  ])
  if (!served.ok) {
    return changesValues(review)
      ? readFailed(served.failure)
      : allowed({ warnings: [definitionWarning(served.failure)] })
  }
  if (served.value === undefined) return ALLOWED
  const [passwords, wiring] = await Promise.all([
    dropPasswords(services, review, served.value, options),
    wireSecrets(services, review, served.value, options, prefetched),
  ])
  return allowed({
    patch: [...passwords.patch, ...wiring.patch],
    warnings: [...passwords.warnings, ...wiring.warnings],
  })
}

/** Whether a write changes the values, `valuesFrom` or the application labels. */
const changesWiring = (review: AdmissionRequest): boolean =>
  changesValues(review) ||
  !isSameJson(own(review.object?.spec, 'valuesFrom'), own(review.oldObject?.spec, 'valuesFrom')) ||
  !isSameJson(
    review.object && readApplication(review.object),
    review.oldObject && readApplication(review.oldObject),
  )

const UNCHANGED = { patch: [], warnings: [] }

async function wireSecrets(
  services: AdmissionServices,
  review: AdmissionRequest,
  served: ServedRelease,
  options: KubeCallOptions,
  prefetched: KnownSecrets,
): Promise<{ readonly patch: readonly JsonPatchOperation[]; readonly warnings: readonly string[] }> {
  const { release, rules } = served
  const { valuesPath } = rules
  const current = valuesFromOf(release)
  if (valuesPath === undefined || current === undefined || !isObject(release.spec)) return UNCHANGED
  const { name } = release.metadata
  if (name === '') return { patch: [], warnings: [UNNAMED] }
  const declared = await resolveDeclared(rules, release)
  // The accounts are unknown. Validation rejects the write, unless the problem already existed.
  if (declared.causes.length > 0) return UNCHANGED
  const { accounts } = nameAccounts(declared, name)
  const value = withValuesReferences(current, referencesTo(accounts, valuesPath), name)
  const op = own(release.spec, 'valuesFrom') === undefined ? 'add' : 'replace'
  const manuallyAdded = current.filter(
    (entry) => !value.includes(entry) && !isGeneratedReference(entry, valuesPath),
  )

  // Only existing accounts can lack a Secret. New ones get theirs during validation.
  const before =
    review.oldObject && changesWiring(review) ? await resolveAccounts(rules, review.oldObject) : []
  const usernames = new Set(before.map(({ username }) => username))
  const oldAccounts = accounts.filter(({ username }) => usernames.has(username))
  const existingSecrets = await readExistingSecrets(services, served, oldAccounts, options, prefetched)
  const missing = existingSecrets
    .filter(({ existing }) => existing?.is === 'absent')
    .map(({ account }) => account)
  return {
    patch: value === current ? [] : [{ op, path: '/spec/valuesFrom', value }],
    warnings: [...manuallyAdded.map(droppedWarning), ...missing.map(missingWarning)],
  }
}

const droppedWarning = (entry: unknown): string =>
  `spec.valuesFrom: the entry for Secret ${JSON.stringify(referencedSecret(entry))} is left out: entries for account Secrets are made from the users`

const missingWarning = ({ username, secretName }: NamedAccount): string =>
  `user ${JSON.stringify(username)} has no Secret ${JSON.stringify(secretName)}, and Flux waits for it: mint its password, or convert the one it has`

const UNNAMED =
  'spec.valuesFrom does not name the account Secrets, because the name has not been generated yet: update the object once it exists'
