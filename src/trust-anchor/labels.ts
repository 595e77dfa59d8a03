/** The names that Cozystack's controller uses (`cozystack/cozystack`, `api/internalapi/v1alpha1`). */

/** On a TenantProjection: the name of its HelmRelease. */
export const RELEASE_LABEL = 'helm.toolkit.fluxcd.io/name'

/** On the target: definitions select this label to show the Secret to tenants. */
export const TENANT_CA_LABEL = 'internal.cozystack.io/tenant-ca'
export const COPY_LABEL = 'internal.cozystack.io/ca-cert-copy'
export const SOURCE_ANNOTATION = 'internal.cozystack.io/ca-cert-source'
export const SELECTORS_ANNOTATION = 'internal.cozystack.io/ca-cert-selectors'
/** The platform's admission webhook skips objects with this label. */
export const MANAGED_LABEL = 'internal.cozystack.io/managed-by-cozystack'

/** On a source Secret: asks for it to be published. */
export const PUBLISH_LABEL = 'internal.cozystack.io/publish-ca-cert'
export const PUBLISH_RELEASE_LABEL = 'internal.cozystack.io/publish-ca-cert-release'
export const PUBLISH_KEY_ANNOTATION = 'internal.cozystack.io/publish-ca-cert-key'

const MAX_VALUE = 63

/** A label selector. Undefined when the value is too long to match any label. */
export const labelIs = (label: string, value: string): string | undefined =>
  value.length <= MAX_VALUE ? `${label}=${value}` : undefined
