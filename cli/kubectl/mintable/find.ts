/** Finds what the caller can mint, from their permissions and from the Credentials that they may read. */

import { isName } from '../../../src/client/address.ts'
import { send } from '../../../src/client/call.ts'
import type { Credential } from '../../../src/client/client.ts'
import type { Exchange } from '../../../src/client/exchange.ts'
import { type Called, createCalls } from '../calls.ts'
import type { Connection } from '../connection.ts'
import { EXIT, KubectlError } from '../exit-codes.ts'
import { BASE_URL } from '../kubectl.ts'
import { isPersonal, isTeam } from './describe.ts'
import { askForPermissions, type Permissions } from './permissions.ts'
import { tryPermissions } from './trials.ts'

export interface ClusterSearch {
  readonly connection: Connection
  /** The timeout of each request. */
  readonly limitMs: number
}

export interface MintableAccount {
  readonly name: string
  /** The account's Credential. Undefined if it cannot be read or does not exist yet. */
  readonly credential: Credential | undefined
  /** The error that minting would give, if this is a team and the caller is blocked. */
  readonly block?: string | undefined
}

export interface Found {
  readonly namespace: string
  readonly permissions: Permissions
  /** Whether the permissions are those of the token for `--server`, rather than of the user in the kubeconfig. */
  readonly isOfToken: boolean
  readonly mayList: boolean
  readonly accounts: readonly MintableAccount[]
  /** The names that a Role allows, but that have no account. */
  readonly missing: readonly string[]
}

/** The maximum number of other namespaces to search. Each costs at least two requests. */
export const MOST_NAMESPACES = 100
const AT_ONCE = 10

const callsFor = ({ connection: { mintService, group } }: ClusterSearch, namespace: string, name = '') =>
  createCalls({ verb: 'mint', group, namespace, name, dryRun: true }, mintService, () => undefined)

const exchangeOf =
  ({ connection, limitMs }: ClusterSearch): Exchange =>
  (request) =>
    connection.cluster.exchange(request, limitMs)

/**
 * Finds the caller's permissions and accounts in one namespace. Throws a KubectlError if the caller is not signed in,
 * or mintonce cannot be reached.
 */
export async function findInNamespace(cluster: ClusterSearch, namespace: string): Promise<Found> {
  const listed = await callsFor(cluster, namespace).list(false, cluster.limitMs)
  const isForbidden = !listed.ok && listed.status === 403
  if (!listed.ok && !isForbidden) throw new KubectlError(listed.code, listed.lines.join('\n'))

  const permissions = await findPermissions(cluster, namespace, listed.ok ? listed.value : undefined)
  const found = {
    namespace,
    permissions,
    isOfToken: cluster.connection.server !== undefined,
    mayList: listed.ok,
  }
  if (permissions.to !== 'names') {
    const credentials = listed.ok ? listed.value : []
    const accounts = credentials.map((credential) => ({ name: credential.metadata.name, credential }))
    return { ...found, accounts: await markBlocked(cluster, namespace, accounts), missing: [] }
  }
  const read = await inBatches(permissions.names, (name) => readAccount(cluster, namespace, name))
  const missing = permissions.names.filter((_, index) => read[index] === undefined)
  const accounts = read.filter((account) => account !== undefined)
  return { ...found, accounts: await markBlocked(cluster, namespace, accounts), missing }
}

/** Marks the teams if the caller is blocked. One dry run shows that for the whole namespace. */
async function markBlocked(
  cluster: ClusterSearch,
  namespace: string,
  accounts: readonly MintableAccount[],
): Promise<readonly MintableAccount[]> {
  const teams = accounts.filter(({ credential }) => credential && isTeam(credential))
  const block = teams[0] && findBlock(await tryToMint(cluster, namespace, teams[0].name))
  return block ? accounts.map((each) => (teams.includes(each) ? { ...each, block } : each)) : accounts
}

const tryToMint = (cluster: ClusterSearch, namespace: string, name: string) =>
  callsFor(cluster, namespace, name).issue('mint', { dryRun: true }, cluster.limitMs)

const findBlock = (trial: Called<unknown>): string | undefined =>
  !trial.ok && trial.failureCode === 'PersonBlocked' ? trial.lines[0] : undefined

/**
 * Finds which names the caller may mint: from Kubernetes, or by dry runs with `--server`. `listed` is undefined if the
 * caller may not list the Credentials.
 */
function findPermissions(
  cluster: ClusterSearch,
  namespace: string,
  listed: readonly Credential[] | undefined,
): Promise<Permissions> {
  const { group, server } = cluster.connection
  const askKubernetes = () => askForPermissions(exchangeOf(cluster), { verb: 'mint', group, namespace })
  if (!server) return askKubernetes()

  const trial = (name: string) => tryToMint(cluster, namespace, name)
  return tryPermissions(trial, async () => {
    if (listed) {
      const names = listed.filter((each) => !isPersonal(each)).map(({ metadata }) => metadata.name)
      return { names, isComplete: true }
    }
    // The token and the kubeconfig often belong to the same person.
    const ofKubeconfig = await askKubernetes()
    return { names: ofKubeconfig.to === 'names' ? ofKubeconfig.names : [], isComplete: false }
  })
}

/** Reads one account by name. Returns undefined if there is no such account. */
async function readAccount(
  cluster: ClusterSearch,
  namespace: string,
  name: string,
): Promise<MintableAccount | undefined> {
  const read = await callsFor(cluster, namespace, name).get(cluster.limitMs)
  if (read.ok) return { name, credential: read.value }
  // The caller may not be permitted to read it, and an application's account has no Credential until a password is minted.
  const trial = await tryToMint(cluster, namespace, name)
  if (!trial.ok && trial.code === EXIT.notFound) return undefined
  return { name, credential: undefined, block: findBlock(trial) }
}

export interface Search {
  readonly found: readonly Found[]
  /** The namespaces that could not be searched. */
  readonly failed: readonly string[]
  /** Whether some namespaces were skipped, because there were more than `MOST_NAMESPACES`. */
  readonly isCut: boolean
}

/** Searches the namespaces other than `except`. Returns undefined if the caller cannot learn their names. */
export async function findElsewhere(cluster: ClusterSearch, except: string): Promise<Search | undefined> {
  const others = (await listNamespaces(cluster))?.filter((name) => isName(name) && name !== except)
  if (!others) return undefined
  const searched = others.slice(0, MOST_NAMESPACES)
  // One namespace that fails must not hide the others.
  const found = await inBatches(searched, (namespace) =>
    findInNamespace(cluster, namespace).catch(() => undefined),
  )
  return {
    found: found.filter((each) => each !== undefined),
    failed: searched.filter((_, index) => found[index] === undefined),
    isCut: others.length > MOST_NAMESPACES,
  }
}

interface NamespaceList {
  readonly items: readonly { readonly metadata: { readonly name: string } }[]
}

/** Lists the namespaces that have Credentials or, if that fails, all namespaces. Returns undefined if both lists fail. */
async function listNamespaces(cluster: ClusterSearch): Promise<readonly string[] | undefined> {
  const credentials = await callsFor(cluster, '').list(true, cluster.limitMs)
  if (credentials.ok) return [...new Set(credentials.value.map(({ metadata }) => metadata.namespace))]
  const call = { url: `${BASE_URL}/api/v1/namespaces`, apiVersion: 'v1', kind: 'NamespaceList' }
  const namespaces = await send<NamespaceList>(exchangeOf(cluster), undefined, call)
  return namespaces.ok ? namespaces.value.items.map(({ metadata }) => metadata.name) : undefined
}

async function inBatches<T>(names: readonly string[], ask: (name: string) => Promise<T>): Promise<T[]> {
  const answers: T[] = []
  for (let start = 0; start < names.length; start += AT_ONCE)
    answers.push(...(await Promise.all(names.slice(start, start + AT_ONCE).map(ask))))
  return answers
}
