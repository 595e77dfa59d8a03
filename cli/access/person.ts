/** Narrows a report to one name, which can be a Kubernetes username or a database username. */
import type { Credential } from '../../src/client/client.ts'
import { type Finding, finding } from '../../src/core/finding.ts'
import { shortList } from '../../src/core/lists.ts'
import { nameBlock } from '../../src/credentials/team/block.ts'
import { fullName } from '../../src/k8s/crds/login.ts'
import { findNearNames, isOtherSpelling, namesIn, passwordStateOf } from '../kubectl/revoke-all/choose.ts'
import { findReplaced } from '../kubectl/revoke-all/replaced.ts'
import { impliedGroups, isSubject } from '../shared/k8s/rbac.ts'
import { warnOfForeignMembers } from './doubts.ts'
import { entryOf } from './entries.ts'
import { narrow } from './grants.ts'
import { listReplaced } from './passwords.ts'
import type { Grant, Password, Report } from './report.ts'
import { noteOpenSetups } from './sessions.ts'
import type { Accounts } from './targets.ts'
import { indexTargets } from './targets.ts'

const GROUPS_NOTE =
  'Kubernetes does not store who is in a group. Every group is listed, whether or not this person is a member.'

export function selectPerson(report: Report, accounts: Accounts, name: string, now: number): Report {
  const { credentials } = accounts
  const named = credentials.filter(({ spec }) => spec.user === name)
  const people = [...new Set([name, ...named.flatMap(({ spec }) => spec.person ?? [])])]
  const isTheirs = (credential: Credential) =>
    people.some((person) => passwordStateOf(credential, { person }) !== 'unrelated')
  const theirs = [...named, ...credentials.filter(isTheirs)]

  // Nobody owns the user of an entry, so everybody who can get its password is relevant.
  const findShared = targetsOf(
    accounts,
    named.filter(({ spec }) => spec.person === undefined),
    now,
  )
  const isAboutThem = (grant: Grant) =>
    people.some((person) => standsFor(grant.subject, person)) || narrow(grant, findShared) !== undefined
  const grants = report.grants.filter((grant) => isAboutThem(grant) || mayContain(grant.subject, name))

  const ownNames = new Set(theirs.map(({ metadata }) => fullName(metadata)))
  const entries = new Set(theirs.map((credential) => fullName(entryOf(credential))))
  const minting = grants.filter(({ permission }) => permission === 'Mint')
  const mintable = new Set(
    minting.flatMap(({ namespace = '*', names = ['*'] }) => names.map((each) => `${namespace}/${each}`)),
  )
  // MySQL and MariaDB report their other users as USER@HOST.
  const isNamed = (username: string) => [username, username.replace(/@[^@]*$/, '')].includes(name)
  const blockNames = people.map(nameBlock)
  const isOwn = (password: Password) => ownNames.has(nameOf(password))
  const others = credentials.filter(({ metadata }) => !ownNames.has(fullName(metadata)))
  const earlier = people.map((person) => findReplaced(person, others, now))
  const replaced = listReplaced(
    earlier.flatMap((each) => each.replaced),
    [...report.passwords, ...report.sessions],
  )
  const own = [...report.passwords.filter(isOwn), ...report.sessions.filter(isOwn), ...replaced]
  const selected = {
    passwords: own.filter(({ state }) => state !== 'Ended'),
    sessions: own.filter(({ state }) => state === 'Ended'),
    grants,
    blocks: report.blocks.filter(({ configMap }) => blockNames.includes(configMap)),
    endDates: report.endDates.filter(
      (each) =>
        entries.has(fullName(each)) ||
        [fullName(each), `${each.namespace}/*`, `*/${each.name}`, '*/*'].some((key) => mintable.has(key)),
    ),
    otherUsers: report.otherUsers.filter(({ username = name }) => isNamed(username)),
  }
  const isKnown =
    theirs.length + replaced.length + selected.blocks.length > 0 ||
    grants.some(({ subject }) => isSubject(subject, { username: name, groups: [] }, '')) ||
    selected.otherUsers.some(({ username }) => username !== undefined)
  const notes = [
    ...named.map(describeUser),
    ...(isKnown ? [] : [describeUnknown(name, credentials)]),
    ...noteCutHistories(
      name,
      earlier.flatMap(({ unknown }) => unknown),
    ),
    ...noteUnknownHolders(report.passwords.filter((each) => !isOwn(each))),
    ...noteOpenSetups(accounts.sets),
    ...(grants.some(({ subject }) => mayContain(subject, name)) ? [GROUPS_NOTE] : []),
  ]
  const ofOthers = new Set(report.passwords.filter((each) => !isOwn(each)).map(nameOf))
  const warnings = [
    ...warnOfSimilarNames(
      people,
      credentials.filter(({ metadata }) => ofOthers.has(fullName(metadata))),
    ),
    ...warnOfForeignMembers(accounts.sets),
    ...report.warnings,
  ]
  return { ...report, ...selected, person: name, warnings, notes: [...notes, ...report.notes] }
}

const nameOf = ({ namespace, credential }: Password): string => `${namespace}/${credential}`

/** Warns about the holders of these passwords who may be one of `people` under another username. */
function warnOfSimilarNames(
  people: readonly string[],
  withPassword: readonly Credential[],
): readonly Finding[] {
  const held = withPassword.flatMap((credential) =>
    namesIn([credential])
      .filter((person) => passwordStateOf(credential, { person }) !== 'unrelated')
      .map((person) => ({ person, account: fullName(credential.metadata) })),
  )
  const byHolder = Map.groupBy(held, ({ person }) => person)
  const holders = [...byHolder.keys()]
  const similar = people.flatMap((person) => [
    ...holders.filter((holder) => isOtherSpelling(person, holder)),
    ...findNearNames(person, holders),
  ])
  return [...new Set(similar)].map((holder) => {
    const accounts = shortList((byHolder.get(holder) ?? []).map(({ account }) => account))
    const message = `the similar username ${holder} has a password (${accounts})`
    return {
      ...finding('SimilarName', message, 'if that is the same person, review it too'),
      subject: holder,
    }
  })
}

const standsFor = (subject: Grant['subject'], username: string): boolean =>
  isSubject(subject, { username, groups: impliedGroups(username) }, '')

/** Whether an identity provider or a certificate may put the user in this group. A ServiceAccount has fixed groups. */
const mayContain = ({ kind, name }: Grant['subject'], username: string): boolean =>
  kind === 'Group' &&
  !name.startsWith('system:serviceaccounts') &&
  !username.startsWith('system:serviceaccount:')

/** Indexes the objects that lead to the passwords of these Credentials. */
function targetsOf({ sets, logins }: Accounts, credentials: readonly Credential[], now: number) {
  const names = new Set(credentials.map(({ metadata }) => fullName(metadata)))
  const owners = new Set(credentials.map(({ metadata, spec }) => `${metadata.namespace}/${spec.accountSet}`))
  const related = {
    credentials,
    sets: sets.filter(({ metadata }) => owners.has(fullName(metadata))),
    logins: logins.filter(({ accounts }) => accounts.some((account) => names.has(fullName(account)))),
  }
  return indexTargets(related, now, [])
}

const describeUser = ({ metadata, spec }: Credential): string =>
  `${spec.user} is the database user of the Credential ${fullName(metadata)}${spec.person ? `, which belongs to ${spec.person}` : ''}.`

function noteUnknownHolders(passwords: readonly Password[]): readonly string[] {
  const names = passwords.filter(({ cause, person }) => cause === 'SetElsewhere' && !person).map(nameOf)
  return names.length === 0
    ? []
    : [`Nothing shows who has the password of ${shortList(names, 3)}. Revoke it by name.`]
}

function noteCutHistories(name: string, credentials: readonly Credential[]): readonly string[] {
  const names = [...new Set(credentials.map(({ metadata }) => fullName(metadata)))]
  return names.length === 0
    ? []
    : [`The history of ${shortList(names, 3)} is too short to tell whether ${name} has a session there.`]
}

function describeUnknown(name: string, credentials: readonly Credential[]): string {
  const near = findNearNames(name, namesIn(credentials)).filter((each) => each !== name)
  return `No password, binding or block names ${name}.${near.length > 0 ? ` Did you mean ${shortList(near, 3)}?` : ''}`
}
