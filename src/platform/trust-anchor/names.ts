/**
 * The Secret names in CA publishing: that of the published copy (the target), and the "table of names". That optional
 * table gives the database operator's CA Secret (the source) for each application kind, so that a CA can be published
 * without a TenantProjection or a label. `src/config/anchors.ts` reads it from the settings.
 */
import { isDataKey, isDnsSubdomain } from '../../k8s/names.ts'

const SUFFIX = '.tenant-ca'

/**
 * Returns the name of the target, the Secret in which a release's CA is published. Operators do not generate names with
 * a dot, so this one cannot collide by accident.
 */
export const targetName = (release: string): string => `${release}${SUFFIX}`

/** The inverse of `targetName`. Undefined for any other name. */
export const releaseOfTarget = (name: string): string | undefined =>
  name.endsWith(SUFFIX) && name.length > SUFFIX.length ? name.slice(0, -SUFFIX.length) : undefined

export interface NameRule {
  /** The name of the operator's CA Secret. Contains `{release}` exactly once. */
  readonly source: string
  readonly key: string
}

/** The table of names: where the operator keeps its CA, by application kind. */
export type AnchorNames = ReadonlyMap<string, NameRule>

export const DEFAULT_KEY = 'ca.crt'

const RELEASE = '{release}'
/** The patterns that cannot be a source. The first would match every Secret, and the second is the target itself. */
const NO_SOURCES: ReadonlySet<string> = new Set([RELEASE, targetName(RELEASE)])

export function nameRuleOf(source: unknown, key: unknown = DEFAULT_KEY): NameRule | undefined {
  if (typeof source !== 'string' || typeof key !== 'string' || !isDataKey(key)) return undefined
  const parts = source.split(RELEASE)
  // Without `{release}`, all releases would share one Secret.
  const isPattern = parts.length === 2 && !NO_SOURCES.has(source) && isDnsSubdomain(parts.join('x'))
  return isPattern ? { source, key } : undefined
}

export const sourceFor = ({ source }: NameRule, release: string): string =>
  source.replace(RELEASE, () => release)

/** The inverse of `sourceFor`. Undefined when the name does not match. */
export function releaseFor({ source }: NameRule, secret: string): string | undefined {
  const [before = '', after = ''] = source.split(RELEASE)
  const fits =
    secret.startsWith(before) && secret.endsWith(after) && secret.length > before.length + after.length
  const release = fits ? secret.slice(before.length, secret.length - after.length) : ''
  return isDnsSubdomain(release) ? release : undefined
}

/**
 * The table for `MINTONCE_TRUST_ANCHOR_NAMES=default`. It assumes that each instance is named after its
 * release. ClickHouse and RabbitMQ are absent because their operators create no CA.
 */
export const DEFAULT_NAMES: AnchorNames = new Map<string, NameRule>([
  // CloudNativePG: `cloudnative-pg/cloudnative-pg`, api/v1/cluster_funcs.go, GetServerCASecretName.
  ['Postgres', { source: '{release}-ca', key: DEFAULT_KEY }],
  // Holds the server and client CAs, both old and new during a renewal: `mariadb-operator/mariadb-operator`,
  // api/v1alpha1/mariadb_keys.go, TLSCABundleSecretKeyRef.
  ['MariaDB', { source: '{release}-ca-bundle', key: DEFAULT_KEY }],
  // Holds both CAs during a renewal, with or without cert-manager: `percona/percona-server-mongodb-operator`,
  // pkg/controller/perconaservermongodb/ssl.go, mergeNewCA.
  ['MongoDB', { source: '{release}-ssl', key: DEFAULT_KEY }],
  // `strimzi/strimzi-kafka-operator`, KafkaResources.clusterCaCertificateSecretName.
  ['Kafka', { source: '{release}-cluster-ca-cert', key: DEFAULT_KEY }],
])
