/** Reads the accounts, the Logins, and the objects that name their Secrets. It keeps only what the checks need. */
import type { KubernetesObject, V1APIGroupList, V1APIResourceList } from '@kubernetes/client-node'
import { ROTATION_STARTED_AT } from '../../controllers/databases/admin-secret/rotation.ts'
import { findOwner } from '../../controllers/k8s/pod-owners.ts'
import { ALL_ROLLOUTS } from '../../controllers/logins/consumers/consumers.ts'
import { hasOwnCa } from '../../controllers/logins/secret/secret.ts'
import { CA_KEY } from '../../src/core/client-tls.ts'
import { forEachLimited } from '../../src/core/concurrency.ts'
import { type Json, textAt } from '../../src/core/json.ts'
import { SECRET_SUFFIX } from '../../src/credentials/naming.ts'
import { hasAccountLabel } from '../../src/credentials/secret/account-secret.ts'
import { DELIVER_TO, findConsentingTemplate, readDeliverTo } from '../../src/credentials/secret/consent.ts'
import { identifyDeclarer } from '../../src/credentials/secret/ownership.ts'
import { ACCOUNT_SELECTOR } from '../../src/credentials/view/view.ts'
import { workloads } from '../../src/engines/workloads.ts'
import { ACCOUNT_SET_API_VERSION, type AccountSet } from '../../src/k8s/crds/account-set.ts'
import { LOGIN_API_VERSION, type Login, secretName } from '../../src/k8s/crds/login.ts'
import type { CredentialTemplate, StoredSecret } from '../../src/k8s/objects.ts'
import { WORKLOAD_KINDS } from '../../src/k8s/pods/kinds.ts'
import { TEMPLATE_KIND } from '../../src/k8s/resource.ts'
import { WRITER_KINDS } from '../../src/k8s/secret-writers.ts'
import { configMapsOf, type Entry, toEntry } from '../check/entry.ts'
import { type Input, indexInput } from '../check/input.ts'
import { NEIGHBORS } from '../check/kinds.ts'
import { readNamespace } from '../check/namespaces.ts'
import { isMeantAsAccount } from '../check/secret-manifest.ts'
import type { ClusterReader } from '../shared/cluster/reader.ts'

export interface Live {
  readonly accounts: readonly StoredSecret[]
  readonly logins: readonly Login[]
  readonly accountSets: readonly AccountSet[]
  /** The workloads that matter, and the objects of the operators. */
  readonly neighbors: readonly Entry[]
  readonly input: Input
  /** What the checks have read from each Login and AccountSet. Validating one is too slow to do twice. */
  readonly entries: ReadonlyMap<Login | AccountSet, Entry>
}

/** The objects that determine which namespaces mintonce must serve. */
export type Inventory = Pick<Live, 'accounts' | 'logins' | 'accountSets'>

/**
 * Runs a read. If that fails, it reports the failure and returns undefined, so that one unreadable kind does not hide
 * the others.
 */
export type Attempt = <T>(read: () => Promise<T>) => Promise<T | undefined>

/** The most namespaces to list one by one. With more, one list for the whole cluster is cheaper. */
const FEW_NAMESPACES = 3

const scopesOf = (namespaces: readonly string[]): readonly (string | undefined)[] =>
  namespaces.length > FEW_NAMESPACES ? [undefined] : namespaces

const asSecret = (item: StoredSecret): StoredSecret => ({ ...item, apiVersion: 'v1', kind: 'Secret' })

/** Reads the data of account Secrets only. Of the others, the checks need little more than the names. */
export async function readSecrets(reader: ClusterReader, namespace: string | undefined) {
  const others = await reader.collect('v1/secrets', namespace, { isMetadataOnly: true }, (secret) => {
    if (hasAccountLabel(secret)) return undefined
    const { name, namespace, uid } = secret.metadata
    const startedAt = textAt(secret.metadata.annotations, ROTATION_STARTED_AT)
    const annotations = startedAt === undefined ? undefined : { [ROTATION_STARTED_AT]: startedAt }
    const data = hasOwnCa(secret) ? { [CA_KEY]: '' } : undefined
    return {
      metadata: { name, namespace, uid, annotations },
      data,
      isUnlabelled: isUnlabelledAccount(secret),
    }
  })
  const accounts = [...(await reader.list('v1/secrets', namespace, { labelSelector: ACCOUNT_SELECTOR }))]
  const names: Json[] = []
  for (const { metadata, data, isUnlabelled } of others) {
    const found = isUnlabelled && (await reader.get('v1/secrets', metadata.name, metadata.namespace))
    if (found) accounts.push(found)
    else names.push({ kind: 'Secret', metadata, ...(data && { data }) })
  }
  return { accounts: accounts.map(asSecret), names }
}

function isUnlabelledAccount(secret: StoredSecret): boolean {
  const { metadata } = secret
  // The name alone is not enough: other programs have Secrets that end in .account.
  const isMeant = isMeantAsAccount({ metadata: { ...metadata, name: '' } })
  return identifyDeclarer(secret) === 'secret' || (metadata.name.endsWith(SECRET_SUFFIX) && isMeant)
}

/**
 * Lists the Logins. It asks discovery first, because RBAC denies a list before the API server reports that its kind
 * does not exist.
 */
export async function readLogins(
  reader: ClusterReader,
  namespace: string | undefined,
): Promise<readonly Login[]> {
  if (!(await reader.path(`/apis/${LOGIN_API_VERSION}`))) return []
  return reader.collect(`${LOGIN_API_VERSION}/logins`, namespace, {}, withoutManagedFields)
}

/** Lists the AccountSets. It asks discovery for the kind itself, because Logins have the same API group. */
export async function readAccountSets(
  reader: ClusterReader,
  namespace: string | undefined,
): Promise<readonly AccountSet[]> {
  const resource = `${ACCOUNT_SET_API_VERSION}/accountsets` as const
  if (!(await reader.serves(resource))) return []
  return reader.collect(resource, namespace, {}, withoutManagedFields)
}

const withoutManagedFields = <T extends { readonly metadata?: object }>(object: T): T => {
  const { managedFields: _, ...metadata } = (object.metadata ?? {}) as Json
  return { ...object, metadata }
}

export const namespacesOf = (objects: readonly unknown[]): readonly string[] => [
  ...new Set(objects.flatMap((each) => readNamespace(each) ?? [])),
]

interface Subjects extends Inventory {
  /** The other Secrets. */
  readonly names: readonly Json[]
  /** Whether `doctor` runs without -n. */
  readonly isWholeCluster: boolean
}

export async function readLive(reader: ClusterReader, subjects: Subjects, attempt: Attempt): Promise<Live> {
  const { accounts, logins, accountSets, names } = subjects
  const namespaces = namespacesOf([...accounts, ...logins])
  const kinds = namespaces.length > 0 ? await attempt(() => findKinds(reader, attempt)) : []
  const keep = createFilter(subjects, new Set(namespaces))
  const lists = (kinds ?? []).flatMap((kind) => {
    if (!kind.namespaced) return subjects.isWholeCluster ? [{ ...kind, scope: undefined }] : []
    return scopesOf(namespaces).map((scope) => ({ ...kind, scope }))
  })

  const results: (readonly Entry[])[] = []
  let hasWorkloads = kinds !== undefined
  await forEachLimited([...lists.entries()], 4, async ([index, { apiVersion, name, kind, scope }]) => {
    const entries = await attempt(() =>
      reader.collect(`${apiVersion}/${name}`, scope, {}, (item) => keep({ ...item, apiVersion, kind })),
    )
    results[index] = entries ?? []
    if (!entries && CONSUMER_KINDS.includes(kind)) hasWorkloads = false
  })
  const ofSets = new Map(accountSets.map((set) => [set, toEntry({ ...set })]))
  const ofLogins = new Map(logins.map((login) => [login, toEntry({ ...login })]))
  const neighbors = [...results.flat(), ...ofSets.values()]
  const own = [...[...accounts, ...names].map((object) => toEntry({ ...object })), ...ofLogins.values()]
  const configMaps = await readConfigMaps(reader, neighbors)
  const templates = await readTemplates(reader, accounts, attempt)
  const input = indexInput([...own, ...neighbors, ...configMaps, ...templates], {
    isLive: true,
    hasWorkloads,
  })
  return {
    accounts,
    logins,
    accountSets,
    neighbors,
    input,
    entries: new Map<Login | AccountSet, Entry>([...ofSets, ...ofLogins]),
  }
}

/** Reads only the consent of CredentialTemplates, and only where it counts for an account. */
async function readTemplates(
  reader: ClusterReader,
  accounts: readonly StoredSecret[],
  attempt: Attempt,
): Promise<readonly Entry[]> {
  const { apiVersion, kind } = TEMPLATE_KIND
  const keep = (template: CredentialTemplate) => {
    const { name, namespace, uid } = template.metadata
    const annotations = { [DELIVER_TO]: readDeliverTo(template) ?? '' }
    return toEntry({ apiVersion, kind, metadata: { name, namespace, uid, annotations } })
  }
  const lists: (readonly Entry[])[] = []
  for (const scope of scopesOf(namespacesOf(accounts.filter(findConsentingTemplate)))) {
    const list = () =>
      reader.collect('cozystack.io/v1alpha1/credentialtemplates', scope, { isMetadataOnly: true }, keep)
    lists.push((await attempt(list)) ?? [])
  }
  return lists.flat()
}

/**
 * Reads the ConfigMaps that the checks of these workloads need, and skips an unreadable one. The warning about a saved
 * password then reports that it was not checked.
 */
async function readConfigMaps(reader: ClusterReader, entries: readonly Entry[]): Promise<readonly Entry[]> {
  const found: Entry[] = []
  for (const [namespace, own] of Map.groupBy(entries, (entry) => entry.namespace)) {
    for (const name of new Set(own.flatMap(configMapsOf))) {
      const object = await reader.get('v1/configmaps', name, namespace).catch(() => undefined)
      if (object) found.push(toEntry({ kind: 'ConfigMap', metadata: { name, namespace }, data: object.data }))
    }
  }
  return found
}

/** The kinds that the cluster serves, and that can name a Secret. */
async function findKinds(reader: ClusterReader, attempt: Attempt) {
  const { groups = [] } = (await reader.path<V1APIGroupList>('/apis')) ?? {}
  const found = [{ apiVersion: 'v1', name: 'pods', kind: 'Pod', namespaced: true }]
  for (const { name: group, preferredVersion } of groups) {
    const apiVersion = preferredVersion?.groupVersion ?? ''
    const wanted = NEIGHBORS.flatMap(({ groups, kinds }) => (groups.test(group) ? kinds : []))
    if (wanted.length === 0) continue
    const served = await attempt(() => reader.path<V1APIResourceList>(`/apis/${apiVersion}`))
    for (const { name, kind, namespaced } of served?.resources ?? []) {
      // A ClusterExternalSecret makes ExternalSecrets, which are read.
      const isCovered = !namespaced && WRITER_KINDS.includes(kind)
      if (wanted.includes(kind) && !name.includes('/') && !isCovered)
        found.push({ apiVersion, name, kind, namespaced })
    }
  }
  return found
}

/** The kinds in which the Login controller finds the consumers of a Secret. The other kinds show through their pods and Deployments. */
const CONSUMER_KINDS = WORKLOAD_KINDS.filter(({ logins }) => logins).map(({ kind }) => kind)

/** Reduces an object as soon as it arrives, and drops a workload that reads no account Secret or login Secret. */
function createFilter({ accounts, logins }: Subjects, namespaces: ReadonlySet<string>) {
  const secrets = new Set([
    ...accounts.map(({ metadata }) => `${metadata.namespace}/${metadata.name}`),
    ...logins.map((login) => `${login.metadata.namespace}/${secretName(login)}`),
  ])
  return (item: KubernetesObject & { readonly kind: string }): Entry | undefined => {
    const object: Json = { ...withoutManagedFields(item) }
    const namespace = readNamespace(object)
    if (namespace !== undefined && !namespaces.has(namespace)) return undefined
    const entry = toEntry(object)
    if (entry.operator !== workloads) return entry

    const isOurs = (name: string) => secrets.has(`${namespace}/${name}`)
    // Nobody writes the manifest of a pod that a controller made.
    const references = findOwner(object) ? [] : entry.references.filter(({ name }) => isOurs(name))
    const consumers = CONSUMER_KINDS.includes(entry.kind)
      ? [...entry.consumers].filter(([name]) => isOurs(name) || name === ALL_ROLLOUTS)
      : []
    const matters =
      references.length > 0 || consumers.length > 0 || entry.alteredRoles.size > 0 || entry.adminRotation
    return matters ? { ...entry, references, consumers: new Map(consumers) } : undefined
  }
}
