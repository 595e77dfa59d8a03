/** Checks a platform: that its definitions still declare its accounts, and that its charts use them. */

import type { V1APIResourceList } from '@kubernetes/client-node'
import { forEachLimited } from '../../src/core/concurrency.ts'
import { textAt } from '../../src/core/json.ts'
import { andMore } from '../../src/core/lists.ts'
import { SECRET_SUFFIX } from '../../src/credentials/naming.ts'
import { APPLICATION_GROUP, GROUP_LABEL, KIND_LABEL } from '../../src/credentials/secret/application.ts'
import { identifyDeclarer } from '../../src/credentials/secret/ownership.ts'
import { DEFINITION_ANNOTATION } from '../../src/definitions/block.ts'
import { type Definitions, indexDefinitions, listKindsWithAccounts } from '../../src/definitions/lookup.ts'
import { resolveDeclared } from '../../src/definitions/resolve.ts'
import type { Webhooks } from '../../src/definitions/webhook.ts'
import { CLUSTER_SERVICES } from '../../src/definitions/webhook-hosts.ts'
import { toStatus } from '../../src/handlers/status.ts'
import type { Secret, StoredSecret } from '../../src/k8s/objects.ts'
import type { ReleaseWithRules } from '../../src/platform/accounts/legacy.ts'
import { nameAccounts } from '../../src/platform/accounts/release-accounts.ts'
import { findLegacyPasswords, findMissingWiring } from '../../src/platform/accounts/unused-accounts.ts'
import { findRules } from '../../src/platform/sync/served.ts'
import { findLegacyCandidates } from '../check/legacy-secrets.ts'
import { type ClusterReader, isForbidden } from '../shared/cluster/reader.ts'
import { type CheckResult, error, orOk, warning } from './finding.ts'
import type { Installation } from './installation.ts'
import { type Live, namespacesOf } from './live.ts'
import { toResults } from './outcomes.ts'
import { checkReleasePermissions } from './permissions.ts'

const NOT_CALLED: Webhooks = {
  hosts: CLUSTER_SERVICES,
  ask: async () => ({ ok: false, why: 'doctor does not call webhooks' }),
}

/**
 * Checks the ApplicationDefinitions and their releases. Reports nothing if the cluster has neither a definition with
 * accounts nor a Secret of such an account.
 */
export async function checkDefinitions(
  reader: ClusterReader,
  live: Live,
  installation: Installation | undefined,
  namespace: string | undefined,
): Promise<readonly CheckResult[]> {
  // RBAC denies a list before the API server reports that its kind does not exist.
  const served = await reader.path<V1APIResourceList>('/apis/cozystack.io/v1alpha1')
  const isServed = (plural: string) => served?.resources.some(({ name }) => name === plural)
  const listed = isServed('applicationdefinitions')
    ? await reader.list('cozystack.io/v1alpha1/applicationdefinitions', undefined)
    : []
  const definitions = indexDefinitions(listed, NOT_CALLED)

  const undeclared = live.accounts.filter((secret) => hasLostDefinition(secret, definitions))
  const hasTemplates = undeclared.length > 0 && isServed('credentialtemplates')
  const lost = hasTemplates ? await withoutTemplate(reader, undeclared, namespace) : undeclared
  const found = [
    ...definitions.kinds.flatMap((kind) => describeWrongDefinition(kind, definitions)),
    ...[...Map.groupBy(lost, kindOf)].map(([kind, secrets]) => describeLostBlock(kind, secrets)),
  ]
  const kinds = definitions.kinds.map(definitions.rulesFor).filter((rules) => rules.ok && rules.value)
  const releases = kinds.length > 0 ? await listServedReleases(reader, definitions, namespace) : []
  const namespaces = namespacesOf([...releases.map(({ release }) => release), ...live.accounts])
  if (installation) found.push(...(await checkAccess(reader, installation, definitions, namespaces)))
  if (kinds.length === 0) return found
  return orOk(`kinds with accounts: ${kinds.length}`, [
    ...found,
    ...(await checkReleases(reader, live, releases)),
  ])
}

/** Whether the mint service may read the releases. */
async function checkAccess(
  reader: ClusterReader,
  installation: Installation,
  definitions: Definitions,
  namespaces: readonly string[],
) {
  const kinds = listKindsWithAccounts(definitions)
  try {
    return kinds.length > 0 ? await checkReleasePermissions(reader, installation, kinds, namespaces) : []
  } catch (cause) {
    // The checks of the installation report this as skipped. Those of the releases can still run.
    if (isForbidden(cause)) return []
    throw cause
  }
}

const kindOf = ({ metadata }: StoredSecret): string => textAt(metadata.labels, KIND_LABEL) ?? ''

function hasLostDefinition(secret: StoredSecret, { rulesFor }: Definitions): boolean {
  if (identifyDeclarer(secret) !== 'definition' || kindOf(secret) === '') return false
  const rules = rulesFor(kindOf(secret))
  return rules.ok && rules.value === undefined
}

/**
 * Returns the Secrets that have no CredentialTemplate. A template serves the account of its name, and takes the Secret
 * over at the next mint.
 */
async function withoutTemplate(reader: ClusterReader, secrets: readonly StoredSecret[], namespace?: string) {
  const templates = await reader.list('cozystack.io/v1alpha1/credentialtemplates', namespace)
  const names = new Set(
    templates.map(({ metadata }) => `${metadata.namespace}/${metadata.name}${SECRET_SUFFIX}`),
  )
  return secrets.filter(({ metadata }) => !names.has(`${metadata.namespace}/${metadata.name}`))
}

/**
 * Reports the account Secrets of a kind whose definition declares no accounts. It only warns, because during a
 * conversion, the hook writes the Secrets before the definition has its block.
 */
function describeLostBlock(kind: string, secrets: readonly StoredSecret[]): CheckResult {
  const { name, namespace } = secrets[0]?.metadata ?? {}
  const others = secrets.length > 1 ? ` ${andMore(secrets.length - 1)}` : ''
  return warning(
    'DefinitionLost',
    `kind ${kind}`,
    `no ApplicationDefinition declares its accounts, so minting fails with 404 for Secret ${namespace}/${name}${others}. An upgrade of the platform removes spec.credentials`,
    `put the block, as JSON, into the definition's annotation ${DEFINITION_ANNOTATION}, which an upgrade keeps (docs/mint-service/declaring-accounts.md)`,
  )
}

function describeWrongDefinition(kind: string, { rulesFor }: Definitions): readonly CheckResult[] {
  const rules = rulesFor(kind)
  if (rules.ok || rules.failure.reason !== 'definition_wrong') return []
  // The mint service may allow more hosts for webhooks than doctor assumes.
  if (rules.failure.field.includes('.webhook.')) return []
  const remedy = 'correct the definition, and try it with "mintonce check"'
  return [error('Invalid', `kind ${kind}`, toStatus(rules.failure, '').message, remedy)]
}

function listServedReleases(reader: ClusterReader, definitions: Definitions, namespace?: string) {
  const options = { labelSelector: `${GROUP_LABEL}=${APPLICATION_GROUP}` }
  return reader.collect('helm.toolkit.fluxcd.io/v2/helmreleases', namespace, options, (release) => {
    const served = findRules(release, { ok: true, value: definitions })
    return served.ok && 'rules' in served.value ? served.value : undefined
  })
}

async function checkReleases(reader: ClusterReader, live: Live, releases: readonly ReleaseWithRules[]) {
  const results: (readonly CheckResult[])[] = []
  await forEachLimited([...releases.entries()], 4, async ([index, served]) => {
    results[index] = await checkRelease(reader, live, served)
  })
  return results.flat()
}

async function checkRelease(
  reader: ClusterReader,
  { input }: Live,
  served: ReleaseWithRules,
): Promise<readonly CheckResult[]> {
  const { name, namespace } = served.release.metadata
  const { accounts } = nameAccounts(await resolveDeclared(served.rules, served.release), name)
  const candidates = accounts.length > 0 ? findLegacyCandidates(input, served, namespace) : []
  const legacy: Secret[] = []
  for (const candidate of candidates) {
    const secret = await reader.get('v1/secrets', candidate.name, namespace)
    if (secret !== undefined) legacy.push(secret)
  }
  const unused = [...findLegacyPasswords(served, accounts, legacy), ...findMissingWiring(served, accounts)]
  return toResults('helmrelease', { name, namespace }, { problems: [], warnings: unused })
}
