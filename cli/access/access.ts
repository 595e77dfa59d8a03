/** `mintonce access`: reads a cluster and its mint service, and reports who has a password and who can get one. */
import type { Fetch } from '../../src/core/deps.ts'
import { collect, finding } from '../../src/core/finding.ts'
import { shellWord, toTimestamp } from '../../src/core/text.ts'
import { findUnreplaced } from '../kubectl/revoke-all/replaced.ts'
import { createClusterReader } from '../shared/cluster/reader.ts'
import type { MintService } from './credentials.ts'
import {
  findUnlisted,
  findUnsearched,
  isEffective,
  isSameCluster,
  warnOfDeletedSets,
  warnOfIneffective,
  warnOfOtherClusters,
  warnOfUnknownNames,
  warnOfUnready,
} from './doubts.ts'
import { listEndDates, listEntries, listOthers } from './entries.ts'
import { listGrants } from './grants.ts'
import { readInventory } from './inventory.ts'
import { listPasswords, listReplaced } from './passwords.ts'
import { selectPerson } from './person.ts'
import type { ListedBlock, Report } from './report.ts'
import { summarizeSessions } from './sessions.ts'
import { indexTargets } from './targets.ts'

interface Services {
  /** Calls the cluster of the kubeconfig. */
  readonly fetch: Fetch
  readonly mintService: MintService
  readonly now: () => number
}

interface Options extends Pick<Report, 'namespace' | 'person'> {
  /** Selects the same cluster in a printed command. */
  readonly kubectlFlags?: readonly string[]
}

/** What the bindings do not show of "What each kind of access allows" in docs/operations/security-and-permissions.md. */
const OTHER_WAYS = [
  'This report lists only the permissions that lead directly to a password.',
  'It omits whoever may use pods/exec, create a pod or change a workload, create or read a token of a listed ServiceAccount, approve a client certificate, impersonate, or change roles and bindings.',
  "It also omits other authorizers (such as a cloud's IAM), whoever has etcd, a backup, the mintonce-ca Secret, the URL of mintonce ui, or a verifier with a captured login, and whoever controls a node, the mint service, the front proxy, an OIDC issuer or the proxy of the web UI.",
].join(' ')

export async function reviewAccess(
  { fetch, mintService, now }: Services,
  { namespace, person, kubectlFlags = [] }: Options,
): Promise<Report> {
  const at = now()
  const inventory = await readInventory(createClusterReader(fetch), mintService, { namespace, person })
  const { credentials, sets, logins, blocks, bindings, hasAllAccounts } = inventory
  const { url, isTunneled = true } = mintService.serverCheck ?? {}
  const isSame = isTunneled || (hasAllAccounts ? isSameCluster(inventory) : undefined)
  const gaps = collect([
    ...inventory.failures,
    isSame === false &&
      finding(
        'OtherCluster',
        `the Credentials at ${url} do not match the AccountSets in the cluster of your kubeconfig`,
        'correct --server, or name its cluster with --context',
      ),
    ...findUnlisted(inventory, namespace),
    ...findUnsearched(sets),
  ])
  const isEmpty = gaps.length + credentials.length + sets.length + logins.length === 0
  const listed = listPasswords(inventory, at)
  const passwords = listed.filter(({ state }) => state !== 'Ended')
  const report: Report = {
    isComplete: gaps.length === 0,
    at: toTimestamp(at),
    namespace,
    person,
    apiGroup: mintService.group,
    passwords,
    sessions: listed.filter(({ state }) => state === 'Ended'),
    grants: listGrants(bindings, indexTargets(inventory, at)),
    blocks: blocks
      .filter(isEffective)
      .map((block) => ({ ...block, liftCommand: toLiftCommand(block, kubectlFlags) })),
    endDates: listEndDates(listEntries(sets), at),
    otherUsers: sets.flatMap(listOthers),
    warnings: [
      ...warnOfUnknownNames(inventory, namespace),
      ...blocks.filter((block) => !isEffective(block)).map(warnOfIneffective),
      ...warnOfUnready(sets),
      ...warnOfOtherClusters(sets),
      ...warnOfDeletedSets(inventory, passwords),
    ],
    gaps,
    notes: [
      ...(isEmpty
        ? [`There are no accounts in ${namespace ? `namespace ${namespace}` : 'the cluster'}.`]
        : []),
      ...inventory.listWarnings.map((warning) => `${warning}.`),
      ...(isSame === undefined
        ? [`No AccountSet confirms that ${url} belongs to the cluster of your kubeconfig.`]
        : []),
      ...(namespace && sets.some(({ metadata }) => metadata.namespace !== namespace)
        ? ["For the other users of a Login's server, review the namespace of its accounts."]
        : []),
      `The report is from ${toTimestamp(at)}.`,
      OTHER_WAYS,
    ],
  }
  return person === undefined
    ? summarizeSessions(
        { ...report, passwords: [...passwords, ...listReplaced(findUnreplaced(credentials), passwords)] },
        inventory,
      )
    : selectPerson(report, inventory, person, at)
}

const toLiftCommand = ({ namespace, configMap }: ListedBlock, flags: readonly string[]): string =>
  ['kubectl', 'delete', 'configmap', configMap, '-n', namespace, ...flags].map(shellWord).join(' ')
