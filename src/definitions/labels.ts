/** Validates `spec.credentials.secretLabels`, the labels that an ApplicationDefinition adds to its account Secrets. */
import { isLabelKey, isLabelValue } from '../k8s/names.ts'

/** The label domains that a definition must not use. Their labels decide who reads, owns or reconciles an object. */
const RESERVED_DOMAINS = [
  'internal.cozystack.io',
  'apps.cozystack.io',
  'credentials.cozystack.io',
  'helm.toolkit.fluxcd.io',
  'kubernetes.io',
  'k8s.io',
]

export function labelProblem(key: string, value: unknown): string | undefined {
  if (!isLabelKey(key)) return 'is not a valid label key'
  const slash = key.lastIndexOf('/')
  const domain = slash < 0 ? '' : key.slice(0, slash)
  const reserved = RESERVED_DOMAINS.find((each) => domain === each || domain.endsWith(`.${each}`))
  if (reserved !== undefined) return `labels under ${reserved} are not allowed`
  if (typeof value !== 'string') return 'must be a string'
  return isLabelValue(value) ? undefined : 'is not a valid label value'
}
