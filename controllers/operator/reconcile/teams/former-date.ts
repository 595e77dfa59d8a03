/**
 * Finishes an end date that was moved or removed after it had passed. Members are ended in batches, so the team Secret keeps
 * that date until the last one is done. It thereby survives a restart, and nobody can mint in the meantime.
 */
import { endDateOf, NOT_AFTER } from '../../../../src/credentials/secret/end-date.ts'
import { hasPassed } from '../../../../src/credentials/secret/expiry-time.ts'
import type { DesiredUser } from '../../../databases/desired-user.ts'
import { mapUnrevoked, toExpired } from '../../../databases/end-date.ts'
import type { ScheduledMember } from './members.ts'
import type { ListedTeam } from './team-secret.ts'

/** Whether the date in the spec or in the team Secret has passed. */
export const hasEnded = ({ spec, secret }: ListedTeam, now: number): boolean =>
  hasPassed(endDateOf(spec), now) || hasPassed(secret?.annotations[NOT_AFTER], now)

/** Returns the passed date that only the team Secret still has, unless every password of the team has been ended. */
export function findFormerDate(
  team: ListedTeam,
  members: readonly ScheduledMember[],
  now: number,
): string | undefined {
  const { spec, secret } = team
  if (hasPassed(endDateOf(spec), now) || !hasEnded(team, now)) return undefined
  return members.some((member) => member.team === spec.name && isLeft(member))
    ? secret?.annotations[NOT_AFTER]
    : undefined
}

/**
 * A member who has failed, or whose deleted Secret a finalizer keeps, does not count. That would keep the others from minting
 * indefinitely, and the deletion revokes the password anyway.
 */
const isLeft = ({ secret, lastResult }: ScheduledMember): boolean =>
  secret?.password.is === 'live' &&
  !secret.isDeleted &&
  (lastResult?.state ?? 'Pending') === 'Pending' &&
  !lastResult?.expiredAt

/** Leaves the date in the team Secret as it is. */
export function withoutDate(team: ListedTeam): ListedTeam {
  const { [NOT_AFTER]: _date, ...annotations } = team.declaration.annotations
  return { ...team, declaration: { ...team.declaration, annotations } }
}

export const describeFormerDate = (date: string): Required<ListedTeam>['problem'] => ({
  state: 'Pending',
  message: `the operator is still ending the passwords at the former notAfter, ${date}, and nobody can mint until it is done`,
})

/** Ends the password that was seen together with the date. A newer one was minted after another operator had finished. */
export function endAtFormerDate(user: DesiredUser, date: string): DesiredUser {
  const seenId = user.password.is === 'live' ? user.password.id : undefined
  return mapUnrevoked(user, (password, credential) =>
    password.is === 'live' && password.id === seenId ? toExpired(password, credential, date) : password,
  )
}
