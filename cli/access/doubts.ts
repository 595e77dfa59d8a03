/** Finds what the report cannot vouch for, although every read has succeeded, and what else a reviewer should fix. */

import { findApplied } from '../../src/client/applied.ts'
import type { Credential } from '../../src/client/client.ts'
import { type Finding, finding } from '../../src/core/finding.ts'
import { shortList } from '../../src/core/lists.ts'
import { cutWords, toWords } from '../../src/core/person-names.ts'
import { nameBlock } from '../../src/credentials/team/block.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import { fullName } from '../../src/k8s/crds/login.ts'
import { isSeen, listEntries } from './entries.ts'
import type { Inventory } from './inventory.ts'
import type { ListedBlock, Password } from './report.ts'

const ASK_DOCTOR = 'run "mintonce doctor"'
const REVIEW_THERE = 'review that cluster too, because this report omits its passwords'

/** Finds the accounts that exist according to an AccountSet or a Login, but that the mint service has not listed. */
export function findUnlisted(inventory: Inventory, scope: string | undefined): readonly Finding[] {
  const { credentials, sets, logins, hasAllAccounts, isServed } = inventory
  if (!hasAllAccounts) return []
  const used = [...sets.map(({ metadata }) => metadata), ...logins.flatMap(({ accounts }) => accounts)]
  // The mint service need not serve a namespace whose Logins use accounts elsewhere.
  const namespaces = new Set(scope && used.length === 0 ? [scope] : used.map(({ namespace }) => namespace))
  const listed = new Map(
    credentials
      .filter(({ spec }) => spec.person === undefined)
      .map((each) => [fullName(each.metadata), each]),
  )
  const members = Map.groupBy(
    credentials.filter(({ spec }) => spec.person !== undefined),
    ({ metadata, spec }) => `${metadata.namespace}/${spec.team}`,
  )
  const isMissing = (name: string): boolean => {
    const status = listed.get(name)?.status
    return (
      !status || status.mayHaveLostMembers || (status.reportedMembers ?? 0) > (members.get(name)?.length ?? 0)
    )
  }
  const unserved = [...namespaces]
    .filter((namespace) => !isServed(namespace))
    .map((namespace) =>
      finding(
        'NamespaceNotServed',
        `the mint service cannot list the Credentials in namespace ${namespace}`,
        'see docs/installation/installing.md',
      ),
    )
  const incomplete = sets.flatMap(({ metadata: { namespace, name }, status }) => {
    const missing = [...(status?.users ?? []), ...(status?.teams ?? [])]
      .filter(({ credential, secretVersion }) => secretVersion && isMissing(`${namespace}/${credential}`))
      .map(({ credential }) => credential)
    if (missing.length === 0 || !isServed(namespace)) return []
    const message = `AccountSet ${namespace}/${name} has users in ${shortList(missing)} whose Secret is missing, and whose password may still work`
    return finding('CredentialMissing', message, `if this lasts, ${ASK_DOCTOR}`)
  })
  return [...unserved, ...incomplete]
}

export const findUnsearched = (sets: readonly AccountSet[]): readonly Finding[] =>
  sets
    .filter(({ status }) => !status?.otherUsers)
    .map(({ metadata }) =>
      finding(
        'StatusMissing',
        `AccountSet ${fullName(metadata)} has not reported who else can log in`,
        ASK_DOCTOR,
      ),
    )

/**
 * Checks without reading a Secret that `--server` and the kubeconfig name the same cluster. An applied Credential has the
 * resourceVersion that its AccountSet reports. The result is undefined if there is nothing to compare.
 */
export function isSameCluster({ credentials, sets }: Inventory): boolean | undefined {
  const reported = new Set(
    sets.flatMap(({ metadata, status }) =>
      [...(status?.users ?? []), ...(status?.teams ?? [])].map(
        ({ credential, secretVersion }) => `${metadata.namespace}/${credential} ${secretVersion}`,
      ),
    ),
  )
  if (credentials.some(({ metadata }) => reported.has(`${fullName(metadata)} ${metadata.resourceVersion}`)))
    return true
  const isReported = (each: Credential) =>
    each.spec.accountSet && each.status.password.origin === 'Minted' && findApplied(each)?.status === 'True'
  return credentials.some(isReported) ? false : undefined
}

export const warnOfUnready = (sets: readonly AccountSet[]): readonly Finding[] =>
  sets.flatMap((set) => {
    const { metadata, status } = set
    const ready = status?.conditions?.find(({ type }) => type === 'Ready')
    const isUnseen = !isSeen(set)
    if (ready?.status !== 'False' && !isUnseen) return []
    const cause = isUnseen ? 'the operator has not seen its last change' : ready?.reason
    const message = `AccountSet ${fullName(metadata)} is not ready (${cause}), so its users may have other access levels, and its list of other users may be out of date`
    return finding('NotReady', message, ASK_DOCTOR)
  })

/** Warns about the AccountSets whose users get their passwords and revocations from another cluster, or from both. */
export const warnOfOtherClusters = (sets: readonly AccountSet[]): readonly Finding[] =>
  sets
    .filter(
      ({ status }) =>
        status?.cluster?.isShared || status?.conditions?.some(({ reason }) => reason === 'OtherCluster'),
    )
    .map(({ metadata }) =>
      finding(
        'SharedUsers',
        `another cluster holds the users of AccountSet ${fullName(metadata)}`,
        REVIEW_THERE,
      ),
    )

/** Warns about the users that a team of the same name has on the same server, but under another cluster's AccountSet. */
export const warnOfForeignMembers = (sets: readonly AccountSet[]): readonly Finding[] =>
  sets.flatMap(({ metadata, spec: { teams = [] }, status }) => {
    // The users of this cluster's deleted AccountSets are strays.
    const deleted = new Set(status?.strayUsers?.map(({ accountSet }) => accountSet))
    const foreign = (status?.otherUsers?.orphaned ?? []).filter(({ accountSet }) => !deleted.has(accountSet))
    return teams.flatMap((team) => {
      // The part of the team's name for which every username has room: see `namePerson`.
      const ofMember = new RegExp(`_${cutWords(toWords(team.name), 8)}\\w*_[0-9a-f]{8}(@|$)`)
      const owners = new Set(
        foreign.filter(({ name }) => ofMember.test(name)).map(({ accountSet }) => accountSet),
      )
      if (owners.size === 0) return []
      const message = `the server of AccountSet ${fullName(metadata)} also has users of the team ${team.name} from another cluster (AccountSet ${shortList([...owners])})`
      return finding('ForeignMembers', message, REVIEW_THERE)
    })
  })

/** Warns about the passwords that a deleted AccountSet has left. Nothing can revoke or expire them. */
export function warnOfDeletedSets(
  { credentials, sets, hasAllAccounts }: Inventory,
  passwords: readonly Password[],
): readonly Finding[] {
  const existing = new Set(sets.map(({ metadata }) => fullName(metadata)))
  const setOf = ({ metadata, spec }: Credential) => `${metadata.namespace}/${spec.accountSet}`
  const orphans = credentials.filter((each) => each.spec.accountSet && !existing.has(setOf(each)))
  if (!hasAllAccounts || orphans.length === 0) return []
  const listed = new Set(passwords.map(({ namespace, credential }) => `${namespace}/${credential}`))
  return [
    ...Map.groupBy(
      orphans.filter(({ metadata }) => listed.has(fullName(metadata))),
      setOf,
    ),
  ].map(([set, left]) => {
    const names = shortList(left.map(({ metadata }) => metadata.name))
    const message = `AccountSet ${set} does not exist, and nothing can revoke the passwords of ${names}`
    return finding('AccountSetMissing', message, ASK_DOCTOR)
  })
}

/** Warns about roles that name a Credential that does not exist. They would apply to a new one with that name. */
export function warnOfUnknownNames(
  { credentials, sets, roles, hasAllAccounts, isServed }: Inventory,
  scope: string | undefined,
): readonly Finding[] {
  if (!hasAllAccounts) return []
  const wanted = new Set(roles.flatMap((role) => role.credentials))
  const accounts = [...listEntries(sets), ...credentials.map(({ metadata }) => metadata)].filter(({ name }) =>
    wanted.has(name),
  )
  const known = new Set(accounts.flatMap((account) => [fullName(account), account.name]))
  return roles.flatMap(({ namespace, name: role, credentials: named }) => {
    // A ClusterRole can name an account of any namespace.
    if ((scope && namespace !== scope) || (namespace && !isServed(namespace))) return []
    const unknown = named.filter((name) => !known.has(namespace ? fullName({ namespace, name }) : name))
    if (unknown.length === 0) return []
    const subject = `${role}${namespace ? ` in ${namespace}` : ''}`
    const message = `${subject} names a team or an account that does not exist (${shortList(unknown)})`
    return {
      ...finding('UnknownAccount', message, 'remove the name, or it will apply to a new one'),
      subject,
    }
  })
}

/** Only the name of a ConfigMap has an effect, and it is derived from the person. */
export const isEffective = ({ person, configMap }: ListedBlock): boolean =>
  person === undefined || nameBlock(person) === configMap

export const warnOfIneffective = ({ namespace, configMap, person }: ListedBlock): Finding =>
  finding(
    'IneffectiveBlock',
    `ConfigMap ${namespace}/${configMap} does not block ${person}, because its name is not derived from that username`,
    'run "kubectl revoke --person USER --block"',
  )
