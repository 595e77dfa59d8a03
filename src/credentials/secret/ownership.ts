/** Determines whether an account Secret belongs to a HelmRelease or a CredentialTemplate, or is self-declared. */
import { own, textAt } from '../../core/json.ts'
import type { ObjectMeta, OwnerReference, Secret } from '../../k8s/objects.ts'

export const RELEASE_UID = 'credentials.cozystack.io/release-uid'
/**
 * The annotation that names the password format. Self-declared Secrets and those of templates have it, but those of a
 * definition never do.
 */
export const FORMAT = 'credentials.cozystack.io/format'
export const USERNAME = 'credentials.cozystack.io/username'
export const KEY = 'credentials.cozystack.io/key'
export const TEMPLATE = 'credentials.cozystack.io/template'
export const HTPASSWD_KEY = 'credentials.cozystack.io/htpasswd-key'

const isOfKind = (group: string, kind: string) => (owner: unknown) =>
  own(owner, 'kind') === kind && textAt(owner, 'apiVersion')?.split('/')[0] === group

export const isHelmRelease = isOfKind('helm.toolkit.fluxcd.io', 'HelmRelease')
export const isTemplate = isOfKind('cozystack.io', 'CredentialTemplate')

export const listOwners = ({ ownerReferences }: ObjectMeta): readonly OwnerReference[] =>
  Array.isArray(ownerReferences) ? ownerReferences : []

/** Every UID that identifies the release that the Secret belongs to. */
export function listReleaseUids(metadata: ObjectMeta): readonly unknown[] {
  const owners = listOwners(metadata).filter(isHelmRelease)
  const annotated = textAt(metadata.annotations, RELEASE_UID)
  return [...owners.map(({ uid }) => uid), ...(annotated === undefined ? [] : [annotated])]
}

/** Returns what declares the account of this Secret, or undefined if the Secret does not specify it. */
export function identifyDeclarer({ metadata }: Secret): 'template' | 'definition' | 'secret' | undefined {
  if (listOwners(metadata).some(isTemplate)) return 'template'
  if (listReleaseUids(metadata).length > 0) return 'definition'
  return own(metadata.annotations, FORMAT) === undefined ? undefined : 'secret'
}
