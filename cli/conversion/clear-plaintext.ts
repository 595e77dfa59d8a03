/**
 * Deletes the plaintext passwords of converted users from a HelmRelease's values and from its legacy Secrets, in which
 * the old chart stored them. The conversion's job (`job-release.ts`) does this once the release runs the new chart.
 */
import type { JsonPatchOperation } from '../../src/core/json.ts'
import { fail, ok, type Result } from '../../src/core/result.ts'
import type { Declarations } from '../../src/definitions/resolve.ts'
import { LAST_APPLIED, type StoredSecret } from '../../src/k8s/objects.ts'
import { isSecretOfUser, USERNAME_KEY } from '../../src/platform/accounts/legacy.ts'
import { isRace } from '../../src/platform/sync/carry-out.ts'
import { takesUnreadValues } from '../../src/platform/sync/release-state.ts'
import { legacyPassword, passwordsInValues } from './find-plaintext.ts'
import type { WriteTarget } from './migrated-secret.ts'
import { rotatorOf } from './rotate/rotator.ts'
import { type ConvertServices, MAX_CONFLICTS } from './services.ts'
import { quoteAll, quoteName } from './skip-causes.ts'

/** A release, with what is needed to decide which of its legacy passwords can be deleted. */
export interface ConvertedTarget extends WriteTarget {
  readonly declared: Declarations
  /** Tenant accounts that have an account Secret of ours. */
  readonly converted: ReadonlySet<string>
  /** The legacy passwords that the account Secrets were made from or compared with. See `Conversion.checked`. */
  readonly checked: ReadonlyMap<string, string>
}

/**
 * Removes the converted users' passwords from the values. Any other may be the only copy, and stays. Returns
 * how many it removed, or undefined if the release is gone.
 */
export async function clearValues(
  { kube, conversionKube }: ConvertServices,
  { rules, release, converted, dryRun }: ConvertedTarget,
): Promise<Result<number | undefined>> {
  const { namespace = '', name, uid } = release.metadata
  let current = release
  for (let tries = 0; tries < MAX_CONFLICTS; tries += 1) {
    const operations = passwordsInValues(rules, current)
      .filter(({ username }) => converted.has(username))
      .map(({ path }): JsonPatchOperation => ({ op: 'remove', path }))
    if (dryRun || operations.length === 0) return ok(operations.length)
    const patched = await conversionKube.patchHelmRelease(current, operations)
    if (patched.ok) return ok(operations.length)
    if (patched.failure.reason !== 'kube_conflict') return patched
    const read = await kube.getHelmRelease(namespace, name)
    if (!read.ok) return read
    if (read.value?.metadata.uid !== uid) return ok(undefined)
    current = read.value
  }
  return fail({ reason: 'kube_conflict' })
}

interface ClearedSecret {
  /** The keys that were deleted. */
  readonly keys: readonly string[]
  readonly isSecretDeleted: boolean
  /** The Secret as it is now, if it still exists. */
  readonly secret: StoredSecret | undefined
}

interface ClearedSecrets {
  /** The keys that were deleted, one for each password. */
  readonly keys: string[]
  readonly deletedSecrets: string[]
  readonly remaining: StoredSecret[]
}

export async function clearSecrets(
  services: ConvertServices,
  target: ConvertedTarget,
  secrets: readonly StoredSecret[],
): Promise<Result<ClearedSecrets>> {
  const all: ClearedSecrets = { keys: [], deletedSecrets: [], remaining: [] }
  for (const secret of secrets) {
    const cleared = await clearSecret(services, target, secret)
    if (!cleared.ok) return cleared
    all.keys.push(...cleared.value.keys)
    if (cleared.value.isSecretDeleted) all.deletedSecrets.push(secret.metadata.name)
    else if (cleared.value.secret !== undefined) all.remaining.push(cleared.value.secret)
  }
  return ok(all)
}

/** Deletes tenants' passwords from a legacy Secret, or the whole Secret if nothing else in it is needed. */
async function clearSecret(
  services: ConvertServices,
  target: ConvertedTarget,
  secret: StoredSecret | undefined,
  attempt = 1,
): Promise<Result<ClearedSecret>> {
  if (secret === undefined) return ok({ keys: [], isSecretDeleted: false, secret })
  const { keys, isSecretDeleted, hasChanged } = classifyKeys(target, secret)
  if (target.dryRun) return ok({ keys, isSecretDeleted, secret })
  // If a password changed after it was converted, the release must be converted again.
  if (hasChanged || attempt > MAX_CONFLICTS) return fail({ reason: 'kube_conflict' })
  const { [LAST_APPLIED]: applied, ...annotations } = secret.metadata.annotations ?? {}
  if (!isSecretDeleted && keys.length === 0 && applied === undefined)
    return ok({ keys, isSecretDeleted, secret })

  const { namespace = '', name, uid, resourceVersion } = secret.metadata
  const data = Object.fromEntries(Object.entries(secret.data ?? {}).filter(([key]) => !keys.includes(key)))
  const written = isSecretDeleted
    ? await services.kube.deleteSecret(namespace, name, { uid, resourceVersion })
    : await services.kube.updateSecret({ ...secret, metadata: { ...secret.metadata, annotations }, data })
  if (written.ok) return ok({ keys, isSecretDeleted, secret: written.value })
  if (!isRace(written.failure)) return written
  const read = await services.kube.getSecret(namespace, name)
  return read.ok ? clearSecret(services, target, read.value, attempt + 1) : read
}

/**
 * Classifies the keys of the legacy Secret. Three kinds stay: those of unconverted accounts, which have no
 * other copy; those of the platform; and unknown keys, which something else may read.
 */
function classifyKeys(target: ConvertedTarget, secret: StoredSecret) {
  const { rules, release, application, declared, converted, checked } = target
  const replaced = new Set<string>()
  const needed = new Set<string>()
  let hasChanged = false
  for (const { username, owner } of declared.accounts) {
    if (!isSecretOfUser(target, secret, username)) continue
    const encoded = legacyPassword(target, [secret], username)
    const isConverted = owner === 'tenant' && converted.has(username)
    const isChanged = isConverted && encoded !== '' && (checked.get(username) ?? encoded) !== encoded
    hasChanged ||= isChanged
    if (isConverted && !isChanged) replaced.add(rules.legacy.key(username))
    else needed.add(rules.legacy.key(username))
  }
  // In a per-user Secret, the username is only needed as long as the password is.
  const all = Object.keys(secret.data ?? {}).filter((key) => !rules.legacy.isPerUser || key !== USERNAME_KEY)
  const unneeded = all.filter((key) => !needed.has(key) && rotatorOf(application.kind, key) === undefined)
  const keys = unneeded.filter((key) => replaced.has(key))
  const unknown = unneeded.filter((key) => !replaced.has(key))
  const isSecretDeleted = declared.complete && !takesUnreadValues(release) && keys.length === all.length
  return { keys, unknown, isSecretDeleted, hasChanged }
}

/** Reports remaining plaintext that no skip accounts for. */
export function describeRemainingPlaintext(
  target: ConvertedTarget,
  secrets: readonly StoredSecret[],
): readonly string[] {
  const { rules, release, declared, converted } = target
  const notes: string[] = []
  for (const secret of secrets) {
    const { unknown } = classifyKeys(target, secret)
    if (unknown.length === 0) continue
    notes.push(
      `Secret ${quoteName(secret.metadata.name)} keeps keys that belong to no account in its definition: ${quoteAll(unknown)}: check what uses them`,
    )
  }
  const known = new Set([...converted, ...declared.accounts.map(({ username }) => username)])
  const others = passwordsInValues(rules, release).flatMap(({ username }) =>
    known.has(username) ? [] : username,
  )
  if (others.length > 0) {
    notes.push(
      `the values of release ${quoteName(release.metadata.name)} keep the plaintext passwords of users that were not converted: ${quoteAll(others)}`,
    )
  }
  const required = findRequiredPasswords(target)
  if (required.length > 0) {
    notes.push(
      `the values of release ${quoteName(release.metadata.name)} keep the plaintext passwords of ${quoteAll(required)}, because the schema requires them: remove "password" from "required" in the definition and the chart, and then from the values`,
    )
  }
  return notes
}

/** The converted users whose password must stay in the values, because Helm would reject them without it. */
function findRequiredPasswords({ rules, release, converted }: ConvertedTarget): readonly string[] {
  const removable = new Set(passwordsInValues(rules, release).map(({ path }) => path))
  return passwordsInValues({ ...rules, schema: undefined }, release)
    .filter(({ username, path }) => converted.has(username) && !removable.has(path))
    .map(({ username }) => username)
}
