/**
 * Names as Kubernetes validates them (`k8s.io/apimachinery/pkg/util/validation`). Build every path with `joinPath`:
 * `encodeURIComponent` does not escape `..`.
 */

const LABEL = '[a-z0-9]([-a-z0-9]*[a-z0-9])?'
const DNS_LABEL = new RegExp(`^${LABEL}$`)
const DNS_SUBDOMAIN = new RegExp(`^${LABEL}(\\.${LABEL})*$`)

/** Whether the name is an RFC 1123 label of at most 63 characters, as a namespace must be. */
export const isDnsLabel = (name: string): boolean => name.length <= 63 && DNS_LABEL.test(name)

/** Whether the name is an RFC 1123 subdomain of at most 253 characters, as the name of most objects must be. */
export const isDnsSubdomain = (name: string): boolean => name.length <= 253 && DNS_SUBDOMAIN.test(name)

export const isLabelValue = (value: string): boolean => /^([a-z0-9]([\w.-]{0,61}[a-z0-9])?)?$/i.test(value)

/** Whether the key has the length and the characters that a Secret or a ConfigMap allows in `data` (`IsConfigMapKey`). */
export const isDataKey = (key: string): boolean => /^[-._a-zA-Z0-9]{1,253}$/.test(key)

/** Whether this is a valid label key, which is `name` or `prefix/name`. */
export function isLabelKey(key: string): boolean {
  const slash = key.indexOf('/')
  const name = key.slice(slash + 1)
  return name !== '' && isLabelValue(name) && (slash < 0 || isDnsSubdomain(key.slice(0, slash)))
}

/** Joins segments into a path. Throws if one is not a valid name. */
export function joinPath(...segments: readonly string[]): string {
  for (const segment of segments) {
    if (!isDnsSubdomain(segment)) throw new TypeError('a path segment is not a DNS-1123 name')
  }
  return `/${segments.join('/')}`
}

/** The path segments for a list in one namespace, or in all of them. */
export const toScopeSegments = (namespace: string | undefined): readonly string[] =>
  namespace === undefined ? [] : ['namespaces', namespace]
