/** Describes a Credential for the list that `kubectl mint` prints and for shell completion. */
import type { Credential } from '../../../src/client/client.ts'
import { describeOrigin } from '../../../src/core/expired.ts'

/**
 * Whether the Credential is a team. This compares the names, because `spec.person` is also set when a member reads the
 * team.
 */
export const isTeam = ({ metadata, spec }: Credential): boolean => spec.team === metadata.name

/** Whether this is the account of a team member. Nobody can mint such an account by its own name. */
export const isPersonal = (credential: Credential): boolean =>
  credential.spec.person !== undefined && !isTeam(credential)

export function describeCredential(credential: Credential): string {
  if (isTeam(credential)) return 'team'
  const { application, user } = credential.spec
  const about = application ? `${application.kind} ${application.name}` : `user ${user}`
  return `${about}, ${describeOrigin(credential)}`
}
