/** `mintonce access`: reads a cluster and its mint service, and reports who has a password and who can get one. */
import type { Fetch } from '../../core/deps.ts'
import { collect, finding } from '../../core/finding.ts'
import { toTimestamp } from '../../core/text.ts'
import { createClusterReader } from '../shared/cluster/reader.ts'
import type { MintService } from './credentials.ts'
import {
  findUnlisted,
  findUnsearched,
  isEffective,
  isSameCluster,
  warnOfDeletedSets,
  warnOfIneffective,
  warnOfUnknownNames,
  warnOfUnready,
} from './doubts.ts'
import { listEndDates, listEntries, listOthers } from './entries.ts'
import { listGrants } from './grants.ts'
import { readInventory } from './inventory.ts'
import { listPasswords } from './passwords.ts'
import { selectPerson } from './person.ts'
import type { Report } from './report.ts'
import { indexTargets } from './targets.ts'

interface Services {
  /** Calls the cluster of the kubeconfig. */
  readonly fetch: Fetch
  readonly mintService: MintService
  readonly now: () => number
}

const OTHER_WAYS =
  "This report covers RBAC only. Other authorizers, such as a cloud's IAM, can give access too. So can the permission to create pods, to impersonate, or to change roles and bindings."

export async function reviewAccess(
  { fetch, mintService, now }: Services,
  { namespace, person }: Pick<Report, 'namespace' | 'person'>,
): Promise<Report> {
  const at = now()
  const inventory = await readInventory(createClusterReader(fetch), mintService, namespace)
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
    grants: listGrants(bindings, indexTargets(inventory)),
    blocks: blocks.filter(isEffective),
    endDates: listEndDates(listEntries(sets)),
    otherUsers: sets.flatMap(listOthers),
    warnings: [
      ...warnOfUnknownNames(inventory, namespace),
      ...blocks.filter((block) => !isEffective(block)).map(warnOfIneffective),
      ...warnOfUnready(sets),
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
      OTHER_WAYS,
    ],
  }
  return person === undefined ? report : selectPerson(report, inventory, person)
}
