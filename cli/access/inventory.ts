/** Reads all that a report is made from, page by page. */
import type { Finding } from '../../src/core/finding.ts'
import { BLOCK_LABEL, readBlock } from '../../src/credentials/team/block.ts'
import { ACCOUNT_SET_API_VERSION, type AccountSet } from '../../src/k8s/crds/account-set.ts'
import { accountNames, LOGIN_API_VERSION, secretName } from '../../src/k8s/crds/login.ts'
import type { ClusterReader } from '../shared/cluster/reader.ts'
import { type Listing, type MintService, readCredentials } from './credentials.ts'
import { trackGaps } from './gaps.ts'
import { listNamespaces, narrowToNamespace } from './neighbors.ts'
import { type Rbac, readRbac } from './rbac.ts'
import type { ListedBlock, Report } from './report.ts'
import type { Accounts, ListedLogin } from './targets.ts'

export interface Inventory extends Accounts, Listing, Rbac {
  readonly blocks: readonly ListedBlock[]
  /** Whether the lists of Credentials and AccountSets were read, so that a name that is in neither does not exist. */
  readonly hasAllAccounts: boolean
  /** The reads that have failed. Their lists are empty. */
  readonly failures: readonly Finding[]
}

const ACCOUNT_SETS = `${ACCOUNT_SET_API_VERSION}/accountsets` as const
const LOGINS = `${LOGIN_API_VERSION}/logins` as const

export async function readInventory(
  reader: ClusterReader,
  mintService: MintService,
  { namespace, person }: Pick<Report, 'namespace' | 'person'>,
): Promise<Inventory> {
  const { attempt, found } = trackGaps()
  const ifServed = async <T>(resource: string, list: () => Promise<readonly T[]>) =>
    (await reader.serves(resource)) ? list() : []
  const [logins = [], blocks = []] = await Promise.all([
    attempt(ifServed(LOGINS, () => readLogins(reader, namespace))),
    attempt(readBlocks(reader, namespace)),
  ])
  const ofLogins = logins.flatMap(({ accounts }) => accounts.map((account) => account.namespace))
  const scopes: readonly (string | undefined)[] = namespace
    ? [...new Set([namespace, ...ofLogins])]
    : [undefined]
  const readEach = <T>(read: (scope: string | undefined) => Promise<T>) =>
    Array.fromAsync(scopes, (scope) => attempt(read(scope)))

  const sets = await readEach((scope) => ifServed(ACCOUNT_SETS, () => readSets(reader, scope)))
  // A list of all Credentials depends on the bindings. For one namespace, the Credentials decide which bindings matter.
  const allRbac = namespace ? undefined : await readRbac(reader, mintService.group, undefined, attempt)
  // Read after the AccountSets, so that the list has every account that a status names.
  const listings = await readEach((scope) =>
    // Only the history shows the passwords that somebody has replaced.
    readCredentials(mintService, scope, allRbac?.chosen ?? new Set(), person !== undefined),
  )
  const all = {
    credentials: listings.flatMap((listing) => listing?.credentials ?? []),
    sets: sets.flatMap((some) => some ?? []),
    logins,
  }
  const accounts = namespace ? narrowToNamespace(all, namespace) : all
  const namespaces = namespace ? [...new Set([namespace, ...listNamespaces(accounts)])] : undefined
  return {
    ...(allRbac ?? (await readRbac(reader, mintService.group, namespaces, attempt))),
    ...accounts,
    blocks,
    listWarnings: [...new Set(listings.flatMap((listing) => listing?.listWarnings ?? []))],
    isServed: (each) => listings[namespace ? scopes.indexOf(each) : 0]?.isServed(each) === true,
    hasAllAccounts: [...sets, ...listings].every((read) => read !== undefined),
    failures: found,
  }
}

/** Drops the managed fields and the annotations, which can be larger than the rest. */
const readSets = (reader: ClusterReader, namespace: string | undefined) =>
  reader.collect(ACCOUNT_SETS, namespace, {}, (set): AccountSet => {
    const { name, uid, generation, resourceVersion } = set.metadata
    return { ...set, metadata: { namespace: set.metadata.namespace, name, uid, generation, resourceVersion } }
  })

/** Lists the Logins that are in the namespace or use its accounts. Those can be anywhere. */
const readLogins = (reader: ClusterReader, namespace: string | undefined) =>
  reader.collect(LOGINS, undefined, {}, (login): ListedLogin | undefined => {
    const { metadata } = login
    const accounts = accountNames(login)
    if (namespace && ![metadata, ...accounts].some((each) => each.namespace === namespace)) return undefined
    return { namespace: metadata.namespace, name: metadata.name, secret: secretName(login), accounts }
  })

const readBlocks = (reader: ClusterReader, namespace: string | undefined) =>
  reader.collect(
    'v1/configmaps',
    namespace,
    { labelSelector: `${BLOCK_LABEL}=true` },
    ({ metadata, data }) => ({
      namespace: metadata?.namespace ?? '',
      configMap: metadata?.name ?? '',
      ...readBlock(data),
    }),
  )
