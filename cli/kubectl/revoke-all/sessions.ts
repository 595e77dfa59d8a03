/**
 * Warns of the sessions that `--person` and `--id` leave open. Minting does not terminate sessions. A person can therefore
 * still be connected to an account whose current password belongs to someone else.
 */
import { findApplied, lacksAccountSet } from '../../../src/client/applied.ts'
import type { Credential } from '../../../src/client/client.ts'
import { EXIT, type ExitCode } from '../exit-codes.ts'
import { adviseOnOpenSessions, adviseOnPoolers } from '../open-sessions.ts'
import { type Place, revokeCommand } from '../revoke-command.ts'
import { ASK_DOCTOR, isUnapplied } from '../wait.ts'
import { type Context, listWhile } from './context.ts'
import { describeSubject, fullName, type Search } from './messages.ts'
import { FULL_HISTORY, findReplaced, sinceLastRevoke } from './replaced.ts'

/** Lists each account that the person has minted since it was last revoked, and explains how to terminate their session. */
export function warnOfSessions(search: Search, listed: readonly Credential[]): string[] {
  const { subject } = search
  if (!('person' in subject)) return []
  const { replaced, unknown } = findReplaced(subject.person, listed, Date.now())
  return [
    ...replaced.flatMap(({ credential }) => [
      warnOfSession(search, credential),
      ...howToTerminate(search, credential),
    ]),
    ...(unknown.length > 0 ? [warnOfCutHistories(search, unknown)] : []),
  ]
}

/** Waits until the passwords that have replaced the person's are applied. Before that, theirs may still work. */
export async function awaitReplacements(
  first: readonly Credential[],
  until: number | undefined,
  context: Context,
): Promise<readonly ExitCode[]> {
  const { search, say } = context
  const { subject } = search
  if (!until || !('person' in subject)) return []
  const findUnapplied = (listed: readonly Credential[]) =>
    findReplaced(subject.person, listed, Date.now())
      .replaced.map(({ credential }) => credential)
      .filter(isUnapplied)
  const mayBeApplied = (credential: Credential) => !lacksAccountSet(findApplied(credential))
  const last = await listWhile((listed) => findUnapplied(listed).some(mayBeApplied), first, until, context)
  const unapplied = findUnapplied(last).map(fullName)
  if (unapplied.length === 0) return []
  for (const name of unapplied)
    say(
      `error: the password that ${describeSubject(search)} has minted for ${name} may still work: its replacement is not applied`,
    )
  say(ASK_DOCTOR)
  return [EXIT.notApplied]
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
