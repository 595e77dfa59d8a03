/** The messages of `--person`, `--everyone` and `--account-set`: why Credentials were not revoked, and the final summary. */
import type { Credential } from '../../../src/client/client.ts'
import { judgeAmong, mayLogIn, type Verdict } from '../../../src/client/verdict.ts'
import { shellWord } from '../../../src/core/text.ts'
import { suggestByUsername } from '../by-username.ts'
import type { RevokeAll } from '../command-line.ts'
import type { Attempt } from '../exit-codes.ts'
import { toServerFlags } from '../server/options.ts'
import { findNearNames, isKnown, isOtherSpelling, namesIn, passwordStateOf } from './choose.ts'

/** The command, with its defaults filled in. */
export type Search = RevokeAll & Pick<Attempt, 'group' | 'namespace' | 'server'>

const MAX_SUGGESTIONS = 5

export const fullName = ({ metadata }: Credential): string => `${metadata.namespace}/${metadata.name}`

export function describeSubject({ subject }: Search): string {
  if ('person' in subject) return shellWord(subject.person)
  return 'team' in subject ? `the team ${subject.team}` : `the AccountSet ${subject.accountSet}`
}

export const describePlace = ({ allNamespaces, namespace }: Search): string =>
  allNamespaces ? 'in any namespace' : `in the namespace ${namespace}`

/**
 * Returns an error message if no listed Credential names the subject, and otherwise undefined. A typing
 * error must not look like success.
 */
export function explainUnknownName(search: Search, listed: readonly Credential[]): string[] | undefined {
  const { subject, allNamespaces } = search
  const suggestOrAdvise = (names: readonly string[]) =>
    names.length > 0 || allNamespaces ? suggest(names) : ['If it is in another namespace, name that with -n.']
  if ('accountSet' in subject) {
    const sets = [...new Set(listed.flatMap(({ spec }) => spec.accountSet ?? []))]
    if (sets.includes(subject.accountSet)) return undefined
    return [
      `error: no credential ${describePlace(search)} belongs to ${describeSubject(search)}. Nothing was revoked`,
      ...suggestOrAdvise(findNearNames(subject.accountSet.split('.')[0] ?? '', sets)),
    ]
  }
  if ('team' in subject) {
    const teams = [...new Set(listed.flatMap(({ spec }) => spec.team ?? []))]
    if (teams.includes(subject.team)) return undefined
    const isAccount = listed.some(({ metadata }) => metadata.name === subject.team)
    if (isAccount) return [`error: ${subject.team} is not a team: leave out --everyone. Nothing was revoked`]
    const withAccountSet = teams.filter((team) => team.endsWith(`.${subject.team}`))
    return [
      `error: there is no team ${subject.team} ${describePlace(search)}. Nothing was revoked`,
      ...suggestOrAdvise(withAccountSet.length > 0 ? withAccountSet : findNearNames(subject.team, teams)),
    ]
  }
  const names = namesIn(listed)
  if (isKnown(subject.person, names)) return undefined
  // A database's log has only the name of the person's user.
  const holders = listed.flatMap(({ spec }) => (spec.user === subject.person ? (spec.person ?? []) : []))
  return [
    `error: no credential ${describePlace(search)} names ${describeSubject(search)}. Nothing was revoked`,
    ...suggest([...new Set([...holders, ...findNearNames(subject.person, names)])]),
    ...suggestByUsername(subject.person, listed, search),
    `Give the person's full Kubernetes username.${allNamespaces ? '' : ' -A searches all namespaces.'} To list who has a password, run:`,
    `  ${accessCommand(search)}`,
  ]
}

/** The flags of kubectl that `mintonce access` also takes. */
const ACCESS_FLAG = /^--(kubeconfig|context|as|as-group)=/

/** Builds the command that reports on the cluster and the namespaces that were searched. */
function accessCommand({ allNamespaces, namespace, target, server }: Search): string {
  const scope = allNamespaces ? ['-A'] : ['-n', namespace]
  const words = ['mintonce', 'access', ...scope, ...target.flags.filter((flag) => ACCESS_FLAG.test(flag))]
  return [...words.map(shellWord), ...(server ? toServerFlags(server) : [])].join(' ')
}

const suggest = (names: readonly string[]): string[] =>
  names.length === 0 ? [] : [`Did you mean ${names.slice(0, MAX_SUGGESTIONS).map(shellWord).join(' or ')}?`]

/** Warns of passwords that may be the person's too. */
export function warnOfDoubts(search: Search, listed: readonly Credential[]): string[] {
  const { subject } = search
  if (!('person' in subject)) return []
  const judge = judgeAmong(listed, Date.now())
  const hasPassword = (person: string) =>
    listed.some((each) => passwordStateOf(each, { person }) !== 'unrelated' && mayLogIn(judge(each)))
  const spellings = namesIn(listed).filter(
    (name) => isOtherSpelling(name, subject.person) && hasPassword(name),
  )
  const overwritten = listed.filter(
    (each) => passwordStateOf(each, subject) === 'overwritten' && mayLogIn(judge(each)),
  )
  return [
    ...spellings.map(
      (name) =>
        `warning: ${shellWord(name)} has a password too. If that is the same person, run the command again with that name`,
    ),
    ...overwritten.map(
      (each) =>
        `warning: ${fullName(each)} is left alone: its Secret was changed outside mintonce after ${describeSubject(search)} minted. If they may know its password, revoke it by name`,
    ),
  ]
}

export const explainDelivered = ({ spec }: Credential): string =>
  `Login ${spec.deliverTo} holds this password, and revoking it would lock the application out. Rotate the Login, or revoke the account by name`

/** Returns the error message for a person or a team that mints again after each revocation. */
export const explainNewPasswords = (search: Search): string[] => [
  'it was minted while this command ran',
  `New passwords keep appearing. Remove the permission to mint ${'accountSet' in search.subject ? 'in' : 'from'} ${describeSubject(search)}, and then run this command again.`,
]

export const warnOfLogin = (credential: Credential): string =>
  `warning: Login ${credential.spec.deliverTo} uses ${fullName(credential)}. If the Login now reports Revoked, change its spec.rotation.request`

export function warnOfUnfinished(credential: Credential, verdict: Verdict): string {
  const left = mayLogIn(verdict) ? 'a password may still work' : 'a session may remain'
  return `warning: ${fullName(credential)} was revoked earlier, but ${left}: ${verdict.message}`
}

export const SUGGEST_WAIT =
  'Accounts that were already revoked were not checked. Leave out --wait=0 to revoke them again, in case a user was unlocked manually.'

export interface Counts {
  readonly revoked: number
  /** Accounts that were already revoked, and that this run has revoked again. */
  readonly repeated: number
  readonly failed: number
  /** Revocations in this run that the engine has not confirmed after waiting, or that follow an unapplied change. */
  readonly doubtful: number
  /** Whether a warning has reported that some other access might remain. */
  readonly hasWarned: boolean
}

/** Returns the summary that is printed as the last line. */
export function summarize(search: Search, counts: Counts): string {
  const { repeated } = counts
  const summary = summarizePasswords(search, counts)
  return repeated === 0
    ? summary
    : `Repeated ${repeated} earlier ${repeated === 1 ? 'revocation' : 'revocations'}. ${summary}`
}

function summarizePasswords(
  search: Search,
  { revoked, repeated, failed, doubtful, hasWarned }: Counts,
): string {
  const [subject, place] = [describeSubject(search), describePlace(search)]
  if (revoked + failed === 0)
    return hasWarned
      ? `Nothing new to revoke for ${subject} ${place}, but a way in may be left: see above.`
      : `Nothing ${repeated > 0 ? 'new ' : ''}to revoke: ${subject} has no live password ${place}.`
  const verb = search.dryRun ? 'Would revoke' : 'Revoked'
  const count = failed === 0 ? `${revoked}` : `only ${revoked} of ${revoked + failed}`
  const noun = revoked + failed === 1 ? 'password' : 'passwords'
  const done = `${verb} ${count} ${noun} of ${subject}${search.allNamespaces ? '' : ` ${place}`}`
  if (doubtful > 0)
    return `${done}, but ${doubtful} may still work: the engine has not confirmed the revocation.`
  return hasWarned ? `${done}, but a way in may be left: see above.` : `${done}.`
}
