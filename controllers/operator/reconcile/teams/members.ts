/** The team members of one AccountSet, and the last known database state of each. */
import { parseDuration, parseTimestamp } from '../../../../src/core/text.ts'
import { MAX_TTL } from '../../../../src/credentials/secret/expiry-time.ts'
import type { AccountSet, TeamStatus } from '../../../../src/k8s/crds/account-set.ts'
import { indexExpired } from '../../../../src/k8s/crds/expired-versions.ts'
import type { UserResult } from '../../../databases/results.ts'
import type { AccountSecret } from '../../kubernetes/account-secret.ts'
import { haveSameUser, type Person, readPersonIn } from './person.ts'
import { isTeamSecret } from './team-secret.ts'

/** The result of the last attempt to apply a member's Secret to the database. */
export type MemberResult = Pick<
  UserResult,
  | 'state'
  | 'message'
  | 'warnings'
  | 'uncheckedReplicas'
  | 'hasStalePassword'
  | 'isEndedByDeletion'
  | 'awaitsInspection'
  | 'expiredAt'
> & {
  /** The member is applied according to the status, but this process has not checked them. */
  readonly isReported?: true
}

/** A team member and the scheduler's state for them. */
export interface ScheduledMember extends Person {
  /** The result for this version of the Secret. Undefined until the database or the last status has supplied one. */
  lastResult?: MemberResult
  /**
   * The scheduler's round (one pass over all members) in which the member was last checked. Undefined until this process
   * has checked this version against the current spec.
   */
  round?: number | undefined
  /** Whether the user was found without a Secret although none was deleted since the last search, as after a restore. */
  readonly hasReturned?: boolean
  /** Whether a revocation has been applied since the member's last mint. Unlike `lastResult`, it outlasts a failed check. */
  wasRevoked?: boolean
  /** Whether a sweep has tried to lock the member ahead of their batch. */
  isLockTried?: boolean
  retry?: { readonly count: number; readonly at: number } | undefined
}

export function createMembers() {
  /** The members who have a Secret, by Credential. */
  let withSecret = new Map<string, ScheduledMember>()
  /**
   * The *lost* members, whose Secret is gone. The key is the username, because another Secret may have taken the
   * Secret's name.
   */
  const lost = new Map<string, ScheduledMember>()

  /** Whether the Secret with this person's name is still theirs. */
  const hasSecret = (person: Person): boolean => haveSameUser(withSecret.get(person.credential), person)

  /**
   * Rebuilds the members from `secrets`, which are all the Secrets with a team label, and skips each team's own Secret. A
   * member whose Secret has changed loses their result. `hasLostSecret` is true if a known member's Secret has
   * disappeared.
   */
  function update(set: AccountSet, secrets: readonly AccountSecret[]): { readonly hasLostSecret: boolean } {
    const before = withSecret
    withSecret = new Map()
    const readReport = reportsIn(set)
    for (const secret of secrets) {
      const { credential, version } = secret
      const known = before.get(credential)
      if (known) known.wasRevoked = hasAppliedRevocation(known)
      if (known?.version === version) withSecret.set(credential, known)
      else if (!isTeamSecret(secret)) {
        const wasRevoked = known?.wasRevoked === true && !isMintedSince(known, secret)
        withSecret.set(credential, { ...readPersonIn(set, secret), ...readReport(version), wasRevoked })
      }
    }
    for (const [username, person] of lost) if (hasSecret(person)) lost.delete(username)
    return { hasLostSecret: [...before.values()].some((known) => known.user && !hasSecret(known)) }
  }

  return {
    all: (): readonly ScheduledMember[] => [...withSecret.values(), ...lost.values()],
    update,
    addLost(person: Person, hasReturned: boolean): void {
      const username = person.user?.username ?? ''
      lost.set(username, { ...person, hasReturned: lost.get(username)?.hasReturned ?? hasReturned })
    },
    forget({ credential, secret, user }: ScheduledMember): void {
      if (secret) withSecret.delete(credential)
      else lost.delete(user?.username ?? '')
    },
    clear(): void {
      withSecret.clear()
      lost.clear()
    },
  }
}

const hasAppliedRevocation = ({ wasRevoked, secret, lastResult }: ScheduledMember): boolean =>
  secret?.password.is === 'revoked' && (wasRevoked || lastResult?.state === 'Applied')

const isMintedSince = (known: ScheduledMember, { mintedIds }: AccountSecret): boolean =>
  mintedIds.some((id) => !known.secret?.mintedIds.includes(id))

/**
 * Whether a revoked member may be left without a user. If the revocation has never been applied, the user may be missing only
 * because the revocation has overtaken the first password. It is then created, so that its marker keeps a restore from
 * bringing that password back, unless the password has expired anyway.
 */
export function mayStayDropped(member: ScheduledMember, now: number): boolean {
  const { secret } = member
  if (secret?.password.is !== 'revoked') return false
  const revokedAt = parseTimestamp(secret.endsAt ?? '') ?? now
  return hasAppliedRevocation(member) || revokedAt + parseDuration(secret.annotations[MAX_TTL] ?? '') < now
}

/**
 * Whether the member's warnings are unknown: the result comes only from the status, or predates the preparation's first
 * report on the access levels (`awaitsInspection`).
 */
export const hasUnknownWarnings = ({ lastResult }: ScheduledMember): boolean =>
  lastResult?.isReported === true || lastResult?.awaitsInspection === true

/**
 * Returns the Secret versions that a team's row reports as applied. Versions with an unchecked replica are left out, so
 * that the next status does not show them as applied without mentioning that replica.
 */
function listSettledVersions({
  appliedVersions = '',
  uncheckedVersions = '',
}: TeamStatus): readonly string[] {
  const unchecked = new Set(uncheckedVersions.split(' '))
  return appliedVersions.split(' ').filter((version) => !unchecked.has(version))
}

/**
 * Returns a function that gives a Secret version a result with `isReported` if the status lists it as applied. A member
 * without a result is urgent, so after a restart every member would otherwise be.
 */
function reportsIn({ status }: AccountSet): (version: string) => Pick<ScheduledMember, 'lastResult'> {
  let applied: ReadonlySet<string> | undefined
  let expired: ReadonlyMap<string, string> | undefined
  return (version) => {
    applied ??= new Set(status?.teams?.flatMap(listSettledVersions))
    if (!applied.has(version)) return {}
    expired ??= indexExpired(status)
    const expiredAt = expired.get(version)
    return { lastResult: { state: 'Applied', isReported: true, ...(expiredAt && { expiredAt }) } }
  }
}
