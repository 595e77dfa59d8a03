/** Describes a Credential for the list that `kubectl mint` prints and for shell completion. */
import type { Credential } from '../../client/client.ts'

/** A member's read of a team's name also has a `person`. */
export const isTeam = ({ metadata, spec }: Credential): boolean => spec.team === metadata.name

/** Nobody can mint such an account by its own name. */
export const isPersonal = (credential: Credential): boolean =>
  credential.spec.person !== undefined && !isTeam(credential)

export function describeCredential(credential: Credential): string {
  if (isTeam(credential)) return 'team'
  const { application, user } = credential.spec
  const about = application ? `${application.kind} ${application.name}` : `user ${user}`
  return `${about}, ${credential.status.password.origin}`
}
