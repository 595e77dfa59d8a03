/** The identity in a member's Secret, and the desired database state for that member. */
import { parseTimestamp } from '../../../../src/core/text.ts'
import { shortDigest } from '../../../../src/credentials/secret/value-location.ts'
import { namePerson, teamCredential } from '../../../../src/credentials/team/names.ts'
import type { AccountSet, TeamSpec } from '../../../../src/k8s/crds/account-set.ts'
import type { DesiredPassword, DesiredUser, Identity } from '../../../databases/desired-user.ts'
import type { OpenPerson } from '../../../databases/results.ts'
import type { AccountSecret } from '../../kubernetes/account-secret.ts'
import { undatedRevocation } from '../../kubernetes/history.ts'
import type { Reread } from '../../kubernetes/rereads.ts'
import { ownerOf, privilegesOf, toRemovedPassword } from '../desired-state.ts'
import { isTeamSecret } from './team-secret.ts'

/** How long a member's Secret is kept after its password is revoked or expires, so that its history shows who had access. */
const KEEP_MS = 30 * 24 * 3600_000

/** A team member, as read from their Secret or from the ownership marker of their user. Each slot is a separate `Person`. */
export interface Person {
  readonly credential: string
  readonly team: string
  /**
   * The database user. Undefined if the Secret's name or username differs from the one derived from its person. Such a
   * Secret is never passed to the database.
   */
  readonly user: { readonly username: string; readonly identity: Identity } | undefined
  /**
   * Undefined for a user that was found in the database without a Secret, as after a deletion of the Secret or a restore.
   */
  readonly secret: AccountSecret | undefined
  /**
   * The Secret's `resourceVersion`. Without a Secret, it is the marker's password id, which determines the revocation's
   * id.
   */
  readonly version: string
  /** The time from which the Secret may be deleted, in milliseconds since the epoch. */
  readonly keptUntil: number
}

/**
 * Whether both have the same username and person. Both parts matter: two people's usernames can collide, and a renamed
 * user keeps its ownership marker.
 */
export const haveSameUser = (a: Person | undefined, b: Person): boolean =>
  a?.user?.username === b.user?.username && a?.user?.identity.person === b.user?.identity.person

/**
 * Reads a member from their Secret. The names are derived again, so that a manually created Secret cannot name another
 * user.
 */
export function readPersonIn(set: AccountSet, secret: AccountSecret): Person {
  const { credential, team = '', person, version, endsAt } = secret
  const identity = { team, person: person ?? '' }
  const names = namesOf(set, identity)
  const isGenuine =
    person !== undefined && names.credential === credential && names.username === secret.username
  const user = isGenuine ? { username: names.username, identity } : undefined
  const keptUntil = (parseTimestamp(endsAt ?? '') ?? Number.POSITIVE_INFINITY) + KEEP_MS
  return { credential, team, user, secret, version, keptUntil }
}

/** Returns a member without a Secret, for a user that was found in the database. */
export function personOfUser(set: AccountSet, { username, identity, passwordId }: OpenPerson): Person {
  const { credential } = namesOf(set, identity)
  const user = { username, identity }
  return {
    credential,
    team: identity.team,
    user,
    secret: undefined,
    version: passwordId ?? 'unlocked',
    keptUntil: 0,
  }
}

const namesOf = (set: AccountSet, { team, person }: Identity) =>
  namePerson({ set: set.metadata.name, name: team, owner: ownerOf(set) }, person)

const teamOf = (set: AccountSet, person: Person): TeamSpec | undefined =>
  set.spec.teams?.find(({ name }) => name === person.team)

/**
 * Whether the member is being removed: the team is no longer listed, or their Secret is deleted or past its retention
 * time. The operator locks the user before it deletes the Secret.
 */
export const isLeaving = (set: AccountSet, person: Person, now: number): boolean =>
  teamOf(set, person) === undefined || person.secret?.isDeleted === true || person.keptUntil <= now

/** Reads the member's Secret from the API server. Undefined if it is gone or belongs to somebody else. */
export async function rereadPerson(
  read: Reread,
  set: AccountSet,
  person: Person,
): Promise<AccountSecret | undefined> {
  const secret = await read(person.credential)
  const now = secret && readPersonIn(set, secret)
  return now?.user && haveSameUser(now, person) ? secret : undefined
}

/**
 * Returns the desired state of the member's user, which is revoked if they are leaving or have no Secret. Undefined if
 * the member has no user.
 */
export function toDesiredPerson(
  read: Reread,
  set: AccountSet,
  person: Person,
  now: number,
): DesiredUser | undefined {
  const { user, secret } = person
  if (!user) return undefined
  const team = teamOf(set, person)
  const desired =
    team && secret && !isLeaving(set, person, now)
      ? {
          ...privilegesOf(team),
          password: secret.password,
          secretVersion: secret.version,
          requestedAt: now,
          reread: () => rereadMember(read, set, person),
        }
      : toRemoval(read, set, person)
  return { ...user, ...desired, countsSessions: false }
}

/**
 * Reads the member's password again before a write. Undefined, which prevents the write, if their Secret is gone, or the
 * password is live and the team Secret is gone. That Secret is deleted before the members are locked, so an operator that
 * has not yet seen the team's removal cannot unlock anybody.
 */
async function rereadMember(read: Reread, set: AccountSet, person: Person) {
  async function hasTeam(): Promise<boolean> {
    const ofTeam = await read(teamCredential({ set: set.metadata.name, name: person.team }))
    return ofTeam !== undefined && isTeamSecret(ofTeam) && !ofTeam.isDeleted
  }
  // A revocation does not need the team Secret, unless a new password turns out to have followed it.
  const expectsLive = person.secret?.password.is === 'live'
  const [secret, hadTeam] = await Promise.all([
    rereadPerson(read, set, person),
    expectsLive ? hasTeam() : undefined,
  ])
  if (!secret || (secret.password.is === 'live' && !(hadTeam ?? (await hasTeam())))) return undefined
  return { password: secret.password, secretVersion: secret.version }
}

function toRemoval(read: Reread, set: AccountSet, person: Person) {
  const removal = { password: toRevokedPassword(set, person), secretVersion: person.version }
  async function reread() {
    if (teamOf(set, person) === undefined) return removal
    // In a team that is still listed, a changed Secret may have a new password. Returning undefined then prevents the
    // lock.
    const current = await rereadPerson(read, set, person)
    return current === undefined || current.version === person.version ? removal : undefined
  }
  return { ...removal, isRemoved: true, reread }
}

function toRevokedPassword(set: AccountSet, person: Person): DesiredPassword {
  const { credential, secret, version } = person
  // Cleaning up the Secret of a revoked password is not another revocation.
  if (secret?.password.is === 'revoked' && teamOf(set, person)) return secret.password
  if (secret) return toRemovedPassword(secret)
  const id = shortDigest('removal', version)
  return { is: 'revoked', id, revocation: undatedRevocation(id, { credential }) }
}
