import { isObject, own, textAt, textsOf } from '../core/json.ts'
import { ok, type Result } from '../core/result.ts'
import { type Application, applicationOf, isSuspended } from '../credentials/application.ts'
import { type SelectedSecret, selectsSecret } from '../definitions/secret-selectors.ts'
import type { ConversionKube, Role } from '../k8s/conversion-kube.ts'
import type { Kube, ListOptions } from '../k8s/kube.ts'
import { listAll } from '../k8s/list-all.ts'
import type { ApplicationDefinition, HelmRelease, StoredSecret } from '../k8s/objects.ts'
import { hasLanded } from '../sync/release-state.ts'
import { type Skip, skip } from './causes.ts'
import { chartVersionOf, type RecordedRelease } from './record.ts'
import type { Unfit } from './rotate/finish.ts'
import { isOurs } from './rotate/suspension.ts'

export interface ReadableServices {
  readonly conversionKube: Pick<ConversionKube, 'listRoles'>
  /** All definitions in the cluster, cached for a few seconds. */
  readonly definitions: () => Promise<Result<readonly ApplicationDefinition[]>>
}

export const aboutOf = ({ metadata }: HelmRelease): string => `release ${JSON.stringify(metadata.name)}`

/**
 * Whether the release runs a different chart version from the recorded one. False if none was recorded,
 * because it may now be on the old chart. We suspend a release only after it has switched.
 */
export const hasSwitched = (
  release: HelmRelease,
  { chartVersion }: Pick<RecordedRelease, 'chartVersion'>,
): boolean =>
  chartVersion !== '' &&
  chartVersionOf(release) !== chartVersion &&
  (hasLanded(release) || (isSuspended(release) && isOurs(release)))

export const notSwitched = (
  release: HelmRelease,
  { chartVersion }: Pick<RecordedRelease, 'chartVersion'>,
): Skip & { readonly cause: 'NotSwitched' } =>
  skip(
    'NotSwitched',
    aboutOf(release),
    chartVersion === ''
      ? `recorded before Flux had tried a chart, now ${nowOf(release)}: run the hook while it is on the old chart, or write that version into its entry`
      : `recorded ${chartVersion}, now ${nowOf(release)}`,
  )

const nowOf = (release: HelmRelease): string => `${named(chartVersionOf(release))}${readyOf(release)}`

const named = (version: string): string => (version === '' ? 'none' : version)

function readyOf({ status }: HelmRelease): string {
  const conditions = status?.conditions
  const ready = Array.isArray(conditions)
    ? conditions.find((each) => textAt(each, 'type') === 'Ready')
    : undefined
  return textAt(ready, 'status') === 'True' ? '' : ', not Ready'
}

/** Returns a skip if tenants can still read the legacy Secret. */
export async function stillReadable(
  { conversionKube, definitions }: ReadableServices,
  secret: StoredSecret | undefined,
  release: HelmRelease,
): Promise<Result<Unfit | undefined>> {
  if (secret === undefined) return ok(undefined)
  const defined = await definitions()
  if (!defined.ok) return defined
  const { namespace = '' } = release.metadata
  const list = (page: ListOptions) => conversionKube.listRoles(namespace, page)
  const roles = await listAll(list, {}, (role) => role)
  if (!roles.ok) return roles
  const by = readableBy(secret, release, { definitions: defined.value, roles: roles.value })
  const about = `Secret ${JSON.stringify(secret.metadata.name)}`
  return ok(by === undefined ? undefined : skip('StillTenantReadable', about, by))
}

/**
 * Repeats both checks once the release is suspended: charts, definitions and Roles may have changed during
 * the wait. Returns the reason not to rotate, if any.
 */
export async function recheckHeld(
  services: ReadableServices & { readonly kube: Pick<Kube, 'getSecret'> },
  held: HelmRelease,
  { recorded, secretName }: { readonly recorded: RecordedRelease; readonly secretName: string },
): Promise<Result<Unfit | undefined>> {
  if (!hasSwitched(held, recorded)) return ok(notSwitched(held, recorded))
  const read = await services.kube.getSecret(held.metadata.namespace ?? '', secretName)
  return read.ok ? stillReadable(services, read.value, held) : read
}

/** The platform sets this label on objects that tenants can see. */
const TENANT_RESOURCE = 'internal.cozystack.io/tenantresource'

interface Routes {
  readonly definitions: readonly ApplicationDefinition[]
  /** All Roles in the namespace. */
  readonly roles: readonly Role[]
}

/**
 * Says how tenants can read this Secret, if they can: through its label, a definition's `spec.secrets`, or a
 * Role that names it. A Role that covers every Secret is assumed not to be a tenant's.
 */
export function readableBy(
  secret: StoredSecret,
  release: HelmRelease,
  { definitions, roles }: Routes,
): string | undefined {
  const { name, labels = {} } = secret.metadata
  if (textAt(labels, TENANT_RESOURCE) === 'true') return `it has the label ${TENANT_RESOURCE}`
  const selected = selectedOf(secret, applicationOf(release))
  const shows = definitions.find(({ spec }) => selectsSecret(own(spec, 'secrets'), selected))
  if (shows !== undefined) return `definition ${shows.metadata.name} selects it`
  const named = roles.find((role) => namesSecret(role, name))
  return named === undefined ? undefined : `Role ${named.metadata.name} names it`
}

const selectedOf = (
  { metadata: { name, namespace = '', labels = {} } }: StoredSecret,
  application: Application | undefined,
): SelectedSecret => ({
  name,
  labels,
  namespace,
  application: { name: application?.name ?? '', kind: application?.kind ?? '' },
})

/** Any verb counts. */
function namesSecret({ rules }: Role, name: string): boolean {
  const list = Array.isArray(rules) ? rules : []
  return list.some((rule) => {
    const has = (field: string, ...values: readonly string[]) =>
      textsOf(own(rule, field)).some((each) => values.includes(each))
    return (
      isObject(rule) &&
      has('apiGroups', '', '*') &&
      has('resources', 'secrets', '*') &&
      has('resourceNames', name)
    )
  })
}
