import { own, textAt } from '../core/json.ts'
import { fromBase64 } from '../core/text.ts'
import type { StoredSecret } from '../k8s/objects.ts'
import { contractEvent, occupiedEvent } from './events.ts'
import { TENANT_CA_LABEL } from './labels.ts'
import { CA_KEY, CA_TYPE, isPublishedFor, releaseOfTarget } from './target.ts'
import { type Verdict, verdict } from './verdict.ts'

/**
 * Checks a source that already has the target's name, and writes nothing. Unless it holds a private key it
 * counts as published, as in Cozystack (`reconcileSourceAtCanonicalName` in
 * `internal/controller/cacert/reconciler.go`). An Event lists how it differs from a proper target.
 */
export async function judgeCanonical(secret: StoredSecret): Promise<Verdict> {
  const { publishable } = await import('./certificates.ts')
  const { isLockedKey } = await import('./private-key.ts')
  const bytesOf = (key: string) => fromBase64(textAt(secret.data, key) ?? '') ?? new Uint8Array()
  const { name } = secret.metadata
  const keys = Object.keys(secret.data ?? {})
  for (const key of keys) {
    const value = bytesOf(key)
    const read = await publishable(value)
    if ((!read.ok && read.failure.is === 'private-key') || isLockedKey(value)) {
      return verdict(
        'CanonicalNameOccupied',
        `the source is Secret ${name} itself, which tenants would read, and it holds a private key, or a keystore that may contain one`,
        { events: [occupiedEvent(secret)] },
      )
    }
  }
  const { ok: hasCertificates } = await publishable(bytesOf(CA_KEY))
  const deviations = deviationsOf(secret, {
    hasCertificates,
    extra: keys.filter((key) => key !== CA_KEY).length,
  })
  const itself = `the source is Secret ${name} itself, and is left as it is`
  if (deviations.length === 0) return verdict('Projected', itself)
  return verdict('Projected', `${itself}, though ${deviations.join('; and ')}`, {
    events: [contractEvent(secret, deviations)],
  })
}

function deviationsOf(
  secret: StoredSecret,
  { hasCertificates, extra }: { readonly hasCertificates: boolean; readonly extra: number },
): readonly string[] {
  const { type, metadata } = secret
  const isCopy = isPublishedFor(secret, releaseOfTarget(metadata.name) ?? '')
  return [
    ...(type === CA_TYPE ? [] : [`its type is not ${CA_TYPE}`]),
    ...(hasCertificates ? [] : [`its key ${CA_KEY} is not a valid certificate bundle`]),
    ...(extra === 0 ? [] : [`it has ${extra} other ${extra === 1 ? 'key' : 'keys'}`]),
    ...(own(metadata.labels, TENANT_CA_LABEL) === 'true' ? [] : [`it lacks the label ${TENANT_CA_LABEL}`]),
    ...(isCopy
      ? ['it is a copy of another Secret, and nobody renews it: name the original as the source']
      : []),
  ]
}
