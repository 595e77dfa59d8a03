/**
 * Accounts for the users that have this AccountSet's note, and can log in, but have no entry. The operator locks one
 * only if it knows that its password has ended. Any other may belong to an AccountSet of the same name in another cluster.
 */
import { parseTimestamp } from '../../core/text.ts'
import { shortDigest } from '../../credentials/secret/value-location.ts'
import type { AccountSet, Removals, StrayUser } from '../account-set.ts'
import { indexByUser, type OpenUser, type UserResult, type WantedUser } from '../database.ts'
import type { Item } from './match.ts'
import { isMintedSinceRemoval } from './remembered.ts'
import { announce } from './report.ts'
import type { OperatorServices } from './services.ts'
import type { Answer } from './status.ts'

const MAX_STRAYS = 20

/** A user whose password has ended, and why. */
interface Ended {
  readonly wanted: WantedUser
  readonly cause: string
}

export interface Accounted {
  readonly answer: Answer
  /** Those of the last status, if the server cannot be used. */
  readonly strayUsers: readonly StrayUser[]
}

/** `ask` converges the database with the pass's own users, and with these. */
export async function askAndAccount(
  services: OperatorServices,
  { set, items }: { readonly set: AccountSet; readonly items: readonly Item[] },
  ask: (more: readonly WantedUser[]) => Promise<Answer>,
): Promise<Accounted> {
  const listed = new Set(items.map(({ username }) => username))
  const findUnlisted = (answer: Answer) =>
    'problem' in answer ? [] : (answer.openUsers ?? []).filter(({ username }) => !listed.has(username))

  const first = await ask([])
  const ended = findUnlisted(first).flatMap(
    (user) => findEnd(set.status?.removed, user, services.now()) ?? [],
  )
  const locking = ended.length > 0 && (await isCurrent(services, set)) ? ended.slice(0, MAX_STRAYS) : []
  const answer = locking.length > 0 ? await ask(locking.map(({ wanted }) => wanted)) : first
  if ('problem' in answer) return { answer, strayUsers: set.status?.strayUsers ?? [] }

  const resultOf = indexByUser(answer.results)
  const unfinished = await finishLocks(services, set, ended, resultOf)
  const others = findUnlisted(answer)
    .filter(({ username, canLogIn }) => canLogIn && !ended.some(({ wanted }) => wanted.username === username))
    .sort((a, b) => (a.username < b.username ? -1 : 1))
  return { answer, strayUsers: [...unfinished, ...others.map(toWarning)].slice(0, MAX_STRAYS) }
}

/** The watch may be behind, and another operator may have applied an entry that has come back. */
async function isCurrent({ cluster }: OperatorServices, { metadata }: AccountSet): Promise<boolean> {
  return (await cluster.getSet(metadata))?.metadata.generation === metadata.generation
}

function findEnd(removed: Removals | undefined, user: OpenUser, now: number): Ended | undefined {
  const { username, identity, passwordId = '', expiresAt = '' } = user
  const removal = removed?.users?.find((each) => each.username === username)
  if (removal && !isMintedSinceRemoval(removal, user))
    return toEnded(user, removal.revokeId, 'its account has left the list')

  const revokeId = shortDigest('removal', passwordId)
  if (identity && removed?.teams?.includes(identity.team))
    return toEnded(user, revokeId, `its team ${identity.team} has left the list`)
  const deadline = parseTimestamp(expiresAt.replace(/\.\d+Z$/, 'Z'))
  const hasExpired = deadline !== undefined && deadline <= now
  return hasExpired ? toEnded(user, revokeId, `its password ended at ${expiresAt}`) : undefined
}

function toEnded({ username, identity }: OpenUser, revokeId: string, cause: string): Ended {
  const revoke = { password: { is: 'revoked', id: revokeId }, secretVersion: '' } as const
  const user = { username, ...(identity && { identity }), isRemoved: true, countsSessions: false }
  return { wanted: { ...user, ...revoke, reread: async () => revoke }, cause }
}

/** Announces each lock that the server has confirmed, and returns a row for each other user. */
async function finishLocks(
  services: OperatorServices,
  set: AccountSet,
  ended: readonly Ended[],
  resultOf: (user: WantedUser) => UserResult | undefined,
): Promise<readonly StrayUser[]> {
  const unfinished: StrayUser[] = []
  for (const { wanted, cause } of ended) {
    const { username } = wanted
    const { state = 'Pending', message = 'The operator is about to lock it.' } = resultOf(wanted) ?? {}
    if (state === 'Applied') {
      const note = `The user ${JSON.stringify(username)} had a password again, although ${cause}. It is locked now. Unless you have restored the database, find out who has changed it.`
      await announce(services, set, { reason: 'UserLockedAgain', note, isWarning: true })
    } else {
      unfinished.push({ username, state, message: `It had a password again, although ${cause}. ${message}` })
    }
  }
  return unfinished
}

function toWarning({ username, identity }: OpenUser): StrayUser {
  const remedy = identity
    ? `list its team ${identity.team} again: the operator then locks each person who has no Secret`
    : `add an entry with username: ${JSON.stringify(username)}, and remove that entry again`
  const what = "It can log in, and has this AccountSet's note, but no entry."
  const otherCluster = 'Leave it if an AccountSet of this name in another cluster manages it.'
  return { username, message: `${what} To end its password, ${remedy}. ${otherCluster}` }
}
