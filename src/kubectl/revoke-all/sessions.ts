/**
 * Warns of the sessions that `--person` and `--id` leave open. Minting does not terminate sessions. A person can therefore
 * still be connected to an account whose current password belongs to someone else.
 */
import type { Credential } from '../../client/client.ts'
import { judgeAmong, mayHaveAccess } from '../../client/verdict.ts'
import { adviseOnOpenSessions, adviseOnPoolers } from '../open-sessions.ts'
import { type Place, revokeCommand } from '../revoke-command.ts'
import { isUnapplied } from '../wait.ts'
import { isMintBy, passwordStateOf } from './choose.ts'
import { describeSubject, fullName, type Search } from './messages.ts'

/** The maximum number of entries that the server keeps in a history. */
const FULL_HISTORY = 10

type History = Credential['status']['history']

/** Lists each account that the person has minted since it was last revoked, and explains how to terminate their session. */
export function warnOfSessions(search: Search, listed: readonly Credential[]): string[] {
  const { subject } = search
  if (!('person' in subject)) return []
  const judge = judgeAmong(listed, Date.now())
  const others = listed.filter(
    (each) => passwordStateOf(each, subject) === 'unrelated' && mayHaveAccess(judge(each)),
  )
  const hasMinted = (credential: Credential) =>
    sinceLastRevoke(credential).some((entry) => isMintBy(subject.person, entry, credential))
  const unknown = others.filter((each) => !hasMinted(each) && hasLostMints(each))
  return [
    ...others
      .filter(hasMinted)
      .flatMap((each) => [warnOfSession(search, each), ...howToTerminate(search, each)]),
    ...(unknown.length > 0 ? [warnOfCutHistories(search, unknown)] : []),
  ]
}

/**
 * Warns if a mint has replaced a password since the account was last revoked. The history has no ids, so that may be
 * another password than the one that `--id` names.
 */
export function warnOfReplacedSession(place: Place, credential: Credential): string[] {
  const { origin } = credential.status.password
  const replaced = sinceLastRevoke(credential).slice(origin === 'Minted' ? 1 : 0)
  if (origin === 'Revoked' || replaced.length === 0) return []
  return [
    `warning: replacing a password of ${fullName(credential)} does not terminate its sessions. Its holder may still have a session, which can set a new password.`,
    ...howToTerminate(place, credential),
  ]
}

/**
 * Returns the history entries since the last revocation, for an account that somebody may still use. If that account is
 * revoked, its newest revocations have therefore not ended everything, and do not count.
 */
function sinceLastRevoke(credential: Credential): History {
  const { history, password } = credential.status
  const isUnfinished = password.origin === 'Revoked' || isUnapplied(credential)
  const firstApplied = isUnfinished ? history.findIndex((entry) => !isRevoke(entry)) : 0
  const applied = history.slice(Math.max(firstApplied, 0))
  const last = applied.findIndex(isRevoke)
  return last < 0 ? applied : applied.slice(0, last)
}

const isRevoke = ({ operation }: History[number]): boolean => operation === 'Revoke'

/** Whether entries since the last revocation might have dropped out of the history. Only its owner mints a team account. */
function hasLostMints({ spec, status: { history } }: Credential): boolean {
  const hasOnlyMints = history.every(({ operation }) => operation === 'Mint')
  return spec.person === undefined && history.length >= FULL_HISTORY && hasOnlyMints
}

function warnOfSession(search: Search, credential: Credential): string {
  const left = isUnapplied(credential)
    ? 'The engine has not applied the last change, so their password may still work, and they may still have a session'
    : 'They may still have a session, which can set a new password'
  return `warning: ${describeSubject(search)} has minted ${fullName(credential)}, and somebody has replaced that password since. ${left}.`
}

function howToTerminate(place: Place, credential: Credential): string[] {
  const { metadata, spec, status } = credential
  // Another revocation would change nothing.
  if (status.password.origin === 'Revoked') return []
  const loser = spec.deliverTo ? `Login ${spec.deliverTo}` : (status.password.by ?? 'its holder')
  const terminatesSessions = spec.accountSet !== undefined && !status.keepsSessions
  const args = [
    metadata.name,
    // Without the id, a team's name would mean the ordinary account.
    ...(spec.slot && metadata.name === spec.team ? [`--id=${status.password.id}`] : []),
    // A wait must not delay the manual termination of sessions.
    ...(terminatesSessions ? [] : ['--wait=0']),
  ]
  const command = `  ${revokeCommand(args, { ...place, namespace: metadata.namespace })}`
  if (terminatesSessions)
    return [
      `To terminate all sessions of ${fullName(credential)} and revoke the password of ${loser}, run:`,
      command,
      ...adviseOnPoolers([status]),
    ]
  return [
    `To stop new logins to ${fullName(credential)}, also those of ${loser}, run:`,
    command,
    ...(spec.accountSet ? [TERMINATE_MANUALLY] : adviseOnOpenSessions([spec])),
  ]
}

const TERMINATE_MANUALLY =
  'With allowOpenSessions, revoking a password does not terminate sessions. Terminate them on the database server.'

const warnOfCutHistories = (search: Search, credentials: readonly Credential[]): string =>
  `warning: mintonce cannot tell whether ${describeSubject(search)} has a session of ${credentials.map(fullName).join(', ')}: the history keeps only ${FULL_HISTORY} entries, and none is a revocation. If the audit log shows that they minted a password, revoke that account by name`
