/** The conditions for deleting or rotating anything: a new chart that gets the accounts, and a legacy Secret hidden from tenants. */

import { listAt, own, textAt, textsOf } from '../../src/core/json.ts'
import { ok, type Result } from '../../src/core/result.ts'
import { isSuspended, readApplication } from '../../src/credentials/secret/application.ts'
import { selectsSecret } from '../../src/definitions/secret-selectors.ts'
import type { HelmRelease, StoredSecret } from '../../src/k8s/objects.ts'
import { nameAccounts } from '../../src/platform/accounts/release-accounts.ts'
import { listUsers } from '../../src/platform/accounts/unused-accounts.ts'
import { findUnwired } from '../../src/platform/accounts/values-from.ts'
import { conditionOf, hasLanded } from '../../src/platform/sync/release-state.ts'
import type { ConvertedTarget } from './clear-plaintext.ts'
import { usesAccounts } from './deployed-chart.ts'
import { chartVersionOf, type RecordedRelease } from './recorded-release.ts'
import { isMarked } from './rotate/suspension.ts'
import type { ConvertServices } from './services.ts'
import { quoteName, type Skip, skip, skipRelease } from './skip-causes.ts'

/**
 * Whether the release runs a different chart version from the recorded one. False if none was recorded,
 * because it may now be on the old chart. We suspend a release only after it has switched.
 */
export const hasSwitched = (release: HelmRelease, { chartVersion }: RecordedRelease): boolean =>
  chartVersion !== '' &&
  chartVersionOf(release) !== chartVersion &&
  (hasLanded(release) || (isSuspended(release) && isMarked(release)))

export function notSwitched(release: HelmRelease, { chartVersion }: RecordedRelease): Skip {
  const now = `${chartVersionOf(release) || 'none'}${describeProgress(release)}`
  const why =
    chartVersion === ''
      ? `recorded before Flux had tried a chart, now ${now}: run the hook while it is on the old chart, or write that version into its entry`
      : `recorded ${chartVersion}, now ${now}`
  return skipRelease('NotSwitched', release.metadata.name, why)
}

function describeProgress(release: HelmRelease): string {
  if (textAt(conditionOf(release.status, 'Ready'), 'status') !== 'True') return ', not Ready'
  if (hasLanded(release)) return ''
  return `, but Flux has not finished reconciling generation ${release.metadata.generation}`
}

export interface ChartTrust {
  /** Whether the new chart version is enough if the deployed chart cannot be checked. */
  readonly trustsVersion: boolean
}

/** Returns a skip if the release is on a new chart version, but its plaintext passwords must stay for now. */
export async function findReasonToSkip(
  services: ConvertServices,
  target: ConvertedTarget & ChartTrust,
  secrets: readonly StoredSecret[],
): Promise<Result<Skip | undefined>> {
  const { name } = target.release.metadata
  const accounts = nameAccounts(target.declared, name).accounts.filter(({ username }) =>
    target.converted.has(username),
  )
  const unwired = findUnwired(target, accounts)
  if (unwired.length > 0) return ok(skipRelease('NotWired', name, listUsers(unwired)))

  const isNewChart = await usesAccounts(services, target, accounts)
  if (!isNewChart.ok) return isNewChart
  if (isNewChart.value === false) return ok(skipRelease('NotSwitched', name, OLD_CHART))
  if (isNewChart.value === undefined) {
    if (target.isOnlyInFile)
      return ok(skipRelease('NotWired', name, `only a file declares those of ${target.kind}`))
    if (!target.trustsVersion) return ok(skipRelease('ChartUnchecked', name))
  }

  return stillReadable(services, secrets, target.release)
}

const OLD_CHART =
  'its version has changed, but the chart uses no account Secret; if it does, set chartNamesSecrets in the definition'

/** The label that the platform sets on objects that tenants can see. */
const TENANT_RESOURCE = 'internal.cozystack.io/tenantresource'

export const hasTenantLabel = (secret: StoredSecret): boolean =>
  textAt(secret.metadata.labels, TENANT_RESOURCE) === 'true'

/**
 * Returns a skip if tenants can read one of the Secrets: through its label, a definition's `spec.secrets`, or a Role
 * that names it. A Role that covers every Secret is assumed not to be a tenant's.
 */
export async function stillReadable(
  { kube, conversionKube }: ConvertServices,
  secrets: readonly StoredSecret[],
  release: HelmRelease,
): Promise<Result<Skip | undefined>> {
  if (secrets.length === 0) return ok(undefined)
  const { namespace = '' } = release.metadata
  const definitions = await kube.listDefinitions()
  if (!definitions.ok) return definitions
  const roles = await conversionKube.listRoles(namespace)
  if (!roles.ok) return roles

  const application = readApplication(release) ?? { name: '', kind: '' }
  for (const secret of secrets) {
    const { name, labels = {} } = secret.metadata
    const readable = (why: string) => ok(skip('StillTenantReadable', `Secret ${quoteName(name)}`, why))
    if (hasTenantLabel(secret)) return readable(`it has the label ${TENANT_RESOURCE}`)
    const selected = { name, labels, namespace, application }
    const definition = definitions.value.find(({ spec }) => selectsSecret(own(spec, 'secrets'), selected))
    if (definition !== undefined) return readable(`definition ${definition.metadata.name} selects it`)
    const role = roles.value.find(({ rules }) => listAt(rules).some((rule) => namesSecret(rule, name)))
    if (role !== undefined) return readable(`Role ${role.metadata.name} names it`)
  }
  return ok(undefined)
}

/** Whether an RBAC rule lists the Secret in `resourceNames`, for any verb. */
function namesSecret(rule: unknown, name: string): boolean {
  const has = (field: string, ...values: readonly string[]) =>
    textsOf(own(rule, field)).some((each) => values.includes(each))
  return has('apiGroups', '', '*') && has('resources', 'secrets', '*') && has('resourceNames', name)
}
