/** Pairs Credentials with their verdicts. Every view takes these pairs, so that none decides for itself who has access. */
import { findApplied } from '../../client/applied.ts'
import type { Credential } from '../../client/client.ts'
import { type Circumstances, judgeAccess, type Verdict } from '../../client/verdict.ts'
import { isWholeTeam } from '../teams/people.ts'

export interface Judged extends Circumstances {
  readonly credential: Credential
  readonly verdict: Verdict
}

export const judge = (credential: Credential, { now, team }: Circumstances): Judged => ({
  credential,
  now,
  team,
  verdict: judgeAccess(credential, { now, team }),
})

/** Returns a function that finds a member's team in a list. Getting the team by name would return the viewer's own account. */
export function indexTeams(listed: readonly Credential[]): (member: Credential) => Credential | undefined {
  const keyOf = ({ metadata, spec }: Credential) => `${metadata.namespace}/${spec.team}`
  const teams = new Map(listed.filter(isWholeTeam).map((team) => [keyOf(team), team]))
  return (member) => (member.spec.team === undefined ? undefined : teams.get(keyOf(member)))
}

export function judgeAll(listed: readonly Credential[], now: number): readonly Judged[] {
  const findTeam = indexTeams(listed)
  return listed.map((credential) => judge(credential, { now, team: findTeam(credential) }))
}

/** Whether a deleted AccountSet has locked the account or its team, and has not returned. Nothing would apply a new password. */
export const isAbandoned = ({ credential, team, verdict }: Judged): boolean =>
  (credential.status.lockedAt ?? team?.status.lockedAt) !== undefined &&
  (verdict.reason === 'LockedByDeletion' || verdict.reason === 'NoPassword')

/** Whether a change is waiting for the engine, or has failed. A normal expiry and a lock by deletion need no attention. */
export const isUnapplied = (account: Judged): boolean =>
  findApplied(account.credential)?.status === 'False' &&
  account.verdict.reason !== 'Expiring' &&
  !isAbandoned(account)
