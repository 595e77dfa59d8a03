/** Finds valid passwords whose Login no longer exists. Deleting a Login or its namespace does not revoke its passwords. */

import { CONFIRM_ANNOTATION } from '../../controllers/core/confirmation.ts'
import { forEachLimited } from '../../src/core/concurrency.ts'
import { shellWord } from '../../src/core/text.ts'
import { DELIVER_TO, isLoginName } from '../../src/credentials/secret/consent.ts'
import { readCredential, type StoredCredential } from '../../src/credentials/view/view.ts'
import { type AccountSet, listCredentials } from '../../src/k8s/crds/account-set.ts'
import { fullName, type Login } from '../../src/k8s/crds/login.ts'
import { findNamedLogin } from '../check/consent.ts'
import type { ClusterReader } from '../shared/cluster/reader.ts'
import { type CheckResult, warning } from './finding.ts'
import { type Attempt, type Live, readLogins } from './live.ts'

/** The Logins that `doctor` has read, and from where. No namespace stands for the whole cluster. */
interface Listed {
  readonly namespace: string | undefined
  readonly logins: readonly Login[] | undefined
}

interface Account extends StoredCredential {
  /** The `NAMESPACE/NAME` that its Secret or CredentialTemplate names. */
  readonly login: string
}

export async function checkOrphans(
  reader: ClusterReader,
  { accounts, accountSets, input }: Live,
  listed: Listed,
  attempt: Attempt,
): Promise<readonly CheckResult[]> {
  const delivered = accounts
    .flatMap((secret) => {
      const credential = readCredential(secret)
      return credential ? { ...credential, login: findNamedLogin(secret, input) ?? '' } : []
    })
    .filter(isDelivered)
  const byNamespace = Map.groupBy(delivered, ({ login }) => login.split('/')[0])
  const existing = new Set(listed.logins?.map(({ metadata }) => fullName(metadata)))
  const wasRead = new Map(
    [...byNamespace.keys()].map((namespace) => [namespace, listed.logins !== undefined]),
  )
  // With -n, a Login is often in another namespace than its accounts.
  const others = [...byNamespace.keys()].filter((namespace) => (listed.namespace ?? namespace) !== namespace)
  await forEachLimited(others, 4, async (namespace) => {
    const logins = await attempt(() => readLogins(reader, namespace))
    wasRead.set(namespace, logins !== undefined)
    for (const { metadata } of logins ?? []) existing.add(fullName(metadata))
  })
  const sets = new Map(accountSets.map((set) => [fullName(set.metadata), set]))
  return [...byNamespace]
    .flatMap(([namespace, credentials]) => (wasRead.get(namespace) ? credentials : []))
    .filter(({ login }) => !existing.has(login))
    .map((credential) => describeOrphan(credential, findEntry(credential, sets)))
}

/** The name of the account's entry. While it has one, the operator keeps the password. */
function findEntry({ view }: Account, sets: ReadonlyMap<string, AccountSet>): string | undefined {
  const { namespace, name } = view.metadata
  const { accountSet = '' } = view.spec
  return sets
    .get(fullName({ namespace, name: accountSet }))
    ?.spec.accounts?.find((entry) =>
      listCredentials(accountSet, entry).some(({ credential }) => credential === name),
    )?.name
}

const isDelivered = (credential: Account): boolean =>
  isLoginName(credential.login) &&
  credential.stored.value !== '' &&
  !['Revoked', 'NotIssued'].includes(credential.view.status.password.origin)

/**
 * Reports a password whose Login is missing. It only warns, because the Login may be in a cluster that `doctor` cannot
 * see.
 */
function describeOrphan(credential: Account, entry: string | undefined): CheckResult {
  const { name, namespace } = credential.view.metadata
  const { by } = credential.view.status.password
  const minted = by ? `, minted by ${by}` : ''
  const kept = entry ? `, which the entry "${entry}" keeps valid` : ''
  return warning(
    'LoginMissing',
    `credential/${name} in ${namespace}`,
    `it has a password${minted}${kept}, but this cluster has no Login ${credential.login}. Unless that Login is in another cluster, nothing rotates the password`,
    `${adviseOnOrphan(credential, entry)}; not if the Login is in another cluster`,
  )
}

function adviseOnOrphan({ view, stored }: StoredCredential, entry: string | undefined): string {
  const { name, namespace } = view.metadata
  const revoke = `kubectl revoke -n ${namespace} ${shellWord(name)}`
  const { accountSet, deliverTo } = view.spec
  // For an AccountSet's account, the operator would put the annotation `DELIVER_TO` back.
  if (entry)
    return `${revoke} # if the application still runs, restore its Login instead. Otherwise, also remove the entry from AccountSet ${accountSet}, and give its annotation ${CONFIRM_ANNOTATION} a new value in the same edit`
  if (accountSet) return `${revoke} # then remove any entry for it from AccountSet ${accountSet}`
  // The view was made from the Secret alone, so without `deliverTo`, the annotation is on the CredentialTemplate.
  const holder = deliverTo
    ? `secret ${shellWord(stored.secretName)}`
    : `credentialtemplates.cozystack.io ${shellWord(name)}`
  return `${revoke} && kubectl -n ${namespace} annotate ${holder} ${DELIVER_TO}- # and in its manifest`
}
