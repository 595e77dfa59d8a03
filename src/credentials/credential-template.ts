import { own, textAt } from '../core/json.ts'
import type { StoredSecret } from '../k8s/objects.ts'

/** Cozystack 1.8 writes account Secrets with the same names and annotations. Replacing one would start a fight with its controller. */
export const belongsToTemplate = ({ metadata: { ownerReferences } }: StoredSecret): boolean =>
  Array.isArray(ownerReferences) &&
  ownerReferences.some(
    (owner) =>
      own(owner, 'kind') === 'CredentialTemplate' && textAt(owner, 'apiVersion')?.startsWith('cozystack.io/'),
  )

export const OF_TEMPLATE = {
  why: 'it belongs to a CredentialTemplate of the platform',
  advice: "use the platform's own API for this account",
}
