import { fail, ok, type Result } from '../core/result.ts'
import type { CredentialRules } from '../definitions/rules.ts'
import type { ConversionKube } from '../k8s/conversion-kube.ts'
import type { Kube } from '../k8s/kube.ts'
import type { HelmRelease, StoredSecret } from '../k8s/objects.ts'
import { hasLastApplied, type KeysLeft, withoutKeys, withoutPasswords } from './find-plaintext.ts'

interface Services {
  readonly kube: Pick<Kube, 'getHelmRelease' | 'getSecret' | 'updateSecret' | 'deleteSecret'>
  readonly conversionKube: Pick<ConversionKube, 'patchHelmRelease'>
}

interface Whose {
  readonly rules: CredentialRules
  readonly converted: ReadonlySet<string>
}

/** Limits the retries after a write conflict. */
const MAX_TRIES = 10

/**
 * Removes the converted users' plaintext passwords from the release's values. Returns how many it removed, or
 * undefined if the release is gone.
 */
export async function clearValues(
  { kube, conversionKube }: Services,
  { rules, converted }: Whose,
  read: HelmRelease,
): Promise<Result<number | undefined>> {
  const { namespace = '', name, uid } = read.metadata
  let release: HelmRelease | undefined = read
  for (let tries = 0; tries < MAX_TRIES; tries += 1) {
    if (release === undefined || release.metadata.uid !== uid) return ok(undefined)
    const operations = withoutPasswords(rules, release, converted)
    if (operations.length === 0) return ok(0)
    const { resourceVersion = '' } = release.metadata
    const patched = await conversionKube.patchHelmRelease(
      namespace,
      name,
      { uid, resourceVersion },
      operations,
    )
    if (patched.ok) return ok(operations.length)
    if (patched.failure.reason !== 'kube_conflict') return patched
    const again = await kube.getHelmRelease(namespace, name)
    if (!again.ok) return again
    release = again.value
  }
  return fail({ reason: 'kube_conflict' })
}

export interface ClearedSecret {
  /** The keys that were deleted. */
  readonly keys: readonly string[]
  readonly isDeleted: boolean
  /** The Secret after the change, if it still exists. */
  readonly secret: StoredSecret | undefined
}

/** Deletes tenants' passwords from the legacy Secret, or the whole Secret if nothing else in it is needed. */
export async function clearSecret(
  { kube }: Services,
  read: StoredSecret | undefined,
  leftIn: (secret: StoredSecret) => KeysLeft,
): Promise<Result<ClearedSecret>> {
  let secret = read
  for (let tries = 0; tries < MAX_TRIES; tries += 1) {
    // A password changed after it was converted, so the release must be converted again.
    if (secret !== undefined && leftIn(secret).changed.length > 0) break
    const cleared = await clearOnce({ kube }, secret, leftIn)
    if (!isRace(cleared) || secret === undefined) return cleared
    const again = await kube.getSecret(secret.metadata.namespace ?? '', secret.metadata.name)
    if (!again.ok) return again
    secret = again.value
  }
  return fail({ reason: 'kube_conflict' })
}

const isRace = (result: Result<unknown>): boolean =>
  !result.ok && (result.failure.reason === 'kube_conflict' || result.failure.reason === 'kube_absent')

async function clearOnce(
  { kube }: Pick<Services, 'kube'>,
  secret: StoredSecret | undefined,
  leftIn: (secret: StoredSecret) => KeysLeft,
): Promise<Result<ClearedSecret>> {
  if (secret === undefined) return ok({ keys: [], isDeleted: false, secret })
  const { keys, isAll } = leftIn(secret)
  if (!isAll && keys.length === 0 && !hasLastApplied(secret)) {
    return ok({ keys, isDeleted: false, secret })
  }
  const { namespace = '', name, uid, resourceVersion } = secret.metadata
  const written = isAll
    ? await kube.deleteSecret(namespace, name, { uid, resourceVersion })
    : await kube.updateSecret(withoutKeys(secret, keys))
  return written.ok ? ok({ keys, isDeleted: isAll, secret: written.value }) : written
}
