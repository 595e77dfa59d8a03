/** `kubectl revoke --person USER --block`: creates the blocks with the caller's own Kubernetes credentials. */

import type { Credential } from '../../../src/client/client.ts'
import { type Exchange, JSON_BODY } from '../../../src/client/exchange.ts'
import { forEachLimited } from '../../../src/core/concurrency.ts'
import { codeOf } from '../../../src/core/error-code.ts'
import { parseJson, textAt } from '../../../src/core/json.ts'
import { shellWord, toTimestamp } from '../../../src/core/text.ts'
import { nameBlock, toBlockConfigMap } from '../../../src/credentials/team/block.ts'
import type { Connection } from '../connection.ts'
import { BY_STATUS, EXIT, type ExitCode, KubectlError } from '../exit-codes.ts'
import { BASE_URL } from '../kubectl.ts'
import { compareUntilKnown } from '../server/named-cluster.ts'
import { describeComparison } from '../server/same-cluster.ts'
import { orderForComparison } from './choose.ts'
import { describePlace, type Search } from './messages.ts'

/** The default timeout of each request. The revocations come afterward, and must not wait for long. */
const TIMEOUT_MS = 10_000
const AT_ONCE = 10

type Cluster = Pick<Connection, 'cluster' | 'hasCluster' | 'server'>

interface Blocks {
  /** The namespaces in which the block exists now, or would exist after a dry run. */
  readonly blocked: readonly string[]
  /** The report, which follows that of the revocations. */
  readonly lines: readonly string[]
  readonly exits: readonly ExitCode[]
}

const inTeams = (listed: readonly Credential[]) => listed.filter(({ spec }) => spec.team !== undefined)

export const listTeamNamespaces = (listed: readonly Credential[]): string[] =>
  [...new Set(inTeams(listed).map(({ metadata }) => metadata.namespace))].sort()

/** Blocks the person in each namespace that has a team. It returns every failure, so that the revocations go ahead. */
export async function blockPerson(
  person: string,
  listed: readonly Credential[],
  search: Search,
  connection: Cluster,
): Promise<Blocks> {
  const namespaces = listTeamNamespaces(listed)
  if (namespaces.length === 0) {
    const line = `warning: nothing was blocked, because there is no team ${describePlace(search)}`
    return { blocked: [], lines: [line, NOT_COVERED], exits: [] }
  }

  const exchange: Exchange = (request) => connection.cluster.exchange(request, search.timeoutMs ?? TIMEOUT_MS)
  const failures = new Map<string, KubectlError>()
  try {
    if (!connection.hasCluster) throw new KubectlError(EXIT.failed, 'a block requires a kubeconfig')
    // This comes first, so that a cluster that does not respond costs only one timeout.
    const by = await askWhoAmI(exchange)
    await confirmCluster(exchange, connection, person, listed)
    const block = { person, by, at: toTimestamp(Date.now()), reason: search.reason }
    await forEachLimited(namespaces, AT_ONCE, (namespace) =>
      create(exchange, toBlockConfigMap(namespace, block), search).catch(
        (error) => void failures.set(namespace, toKubectlError(error)),
      ),
    )
  } catch (error) {
    const failure = toKubectlError(error)
    for (const namespace of namespaces) failures.set(namespace, failure)
  }
  const blocked = namespaces.filter((namespace) => !failures.has(namespace))
  return {
    blocked,
    lines: [...describeBlocked(person, blocked, search), ...describeFailures(person, failures)],
    // A usage error would mean that nothing was changed.
    exits: [...failures.values()].map(({ exitCode }) => (exitCode === EXIT.usage ? EXIT.failed : exitCode)),
  }
}

async function post(exchange: Exchange, path: string, object: object) {
  const request = {
    method: 'POST',
    url: `${BASE_URL}${path}`,
    headers: JSON_BODY,
    body: JSON.stringify(object),
  }
  const { status, text } = await exchange(request)
  return { status, body: parseJson(text) }
}

/** Returns the caller's Kubernetes username, or undefined if the cluster does not tell. */
async function askWhoAmI(exchange: Exchange): Promise<string | undefined> {
  const apiVersion = 'authentication.k8s.io/v1'
  const review = { apiVersion, kind: 'SelfSubjectReview' }
  const { body } = await post(exchange, `/apis/${apiVersion}/selfsubjectreviews`, review)
  return textAt(body, 'status', 'userInfo', 'username')
}

/** Throws unless the mint service reads the cluster that `exchange` calls. In any other, a block would have no effect. */
export async function confirmCluster(
  exchange: Exchange,
  { server }: Cluster,
  person: string,
  listed: readonly Credential[],
) {
  if (!server || server.isTunneled) return
  const comparison = await compareUntilKnown(exchange, orderForComparison(inTeams(listed), { person }))
  if (comparison.is !== 'same')
    throw new KubectlError(EXIT.failed, describeComparison(server.options.url, comparison))
}

/** Creates a block. An existing one is left as it is, so that a repeated command keeps the first author and time. */
async function create(
  exchange: Exchange,
  configMap: ReturnType<typeof toBlockConfigMap>,
  { dryRun }: Search,
) {
  const path = `/api/v1/namespaces/${configMap.metadata.namespace}/configmaps${dryRun ? '?dryRun=All' : ''}`
  const { status, body } = await post(exchange, path, configMap)
  if (textAt(body, 'kind') === 'ConfigMap' || textAt(body, 'reason') === 'AlreadyExists') return
  const why = textAt(body, 'message') ?? `the response (${status}) is not a ConfigMap`
  throw new KubectlError(BY_STATUS[status] ?? EXIT.failed, why)
}

const toKubectlError = (error: unknown): KubectlError =>
  error instanceof KubectlError
    ? error
    : new KubectlError(EXIT.unknown, `the cluster did not respond (${codeOf(error) ?? 'no reason'})`)

const NOT_COVERED =
  'A block covers only teams. It does not cover the entries of spec.accounts, or impersonating another user.'

function describeBlocked(
  person: string,
  namespaces: readonly string[],
  { dryRun, target }: Search,
): string[] {
  if (namespaces.length === 0) return []
  const state = `${shellWord(person)} ${dryRun ? 'would be' : 'is'} blocked from minting in the teams of ${describeNamespaces(namespaces)}.`
  if (dryRun) return [state, NOT_COVERED]
  const lift = (namespace: string) =>
    ['kubectl', 'delete', 'configmap', nameBlock(person), '-n', namespace, ...target.flags].map(shellWord)
  return [
    state,
    NOT_COVERED,
    'To lift the block, run:',
    ...namespaces.map((each) => `  ${lift(each).join(' ')}`),
  ]
}

function describeFailures(person: string, failures: ReadonlyMap<string, KubectlError>): string[] {
  if (failures.size === 0) return []
  const byCause = Map.groupBy(failures, ([, { message }]) => message.split('\n')[0]?.replace(/^error: /, ''))
  const errors = [...byCause].map(
    ([why, failed]) =>
      `error: could not block ${shellWord(person)} in ${describeNamespaces(failed.map(([namespace]) => namespace))}: ${why}`,
  )
  return [...errors.sort(), 'They may be able to mint again. Fix the cause, and run the command again.']
}

export const describeNamespaces = (namespaces: readonly string[]): string =>
  `the namespace${namespaces.length === 1 ? '' : 's'} ${namespaces.join(', ')}`
