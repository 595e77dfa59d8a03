/**
 * Recognizes the two kinds of Secret that a team has. The operator creates the team Secret, which never contains a
 * password. A member's Secret is created when they first mint. It is an ordinary account Secret that also identifies
 * the team and the person.
 */
import { textAt } from '../../core/json.ts'
import { ACCOUNT_SET_LABEL, TEAM_LABEL } from '../../core/labels.ts'
import { type PersonInTeam, parseStoredPerson } from '../../core/person-names.ts'
import type { Secret } from '../../k8s/objects.ts'
import { SECRET_SUFFIX } from '../naming.ts'
import { hasAccountLabel } from '../secret/account-secret.ts'
import { type Team, teamCredential } from './names.ts'

/** The annotation of a team's Secret that holds `Team.owner`. */
export const TEAM_OWNER = 'credentials.cozystack.io/team-owner'
/**
 * The annotation of a team's Secret that holds the password format for its members. It differs from the usual format
 * annotation, so that the team's Secret does not declare an account.
 */
export const TEAM_FORMAT = 'credentials.cozystack.io/team-format'
/**
 * The annotation of a person's Secret that holds the full Kubernetes username, and for a slot its number. See
 * `toStoredPerson`.
 */
export const PERSON = 'credentials.cozystack.io/person'

/** Returns the team that the Secret declares, or undefined if it is not a team's Secret. */
export function readTeam(secret: Secret): Team | undefined {
  const names = readTeamLabels(secret)
  const owner = textAt(secret.metadata.annotations, TEAM_OWNER)
  if (!names || !owner || !hasAccountLabel(secret)) return undefined
  return secret.metadata.name === `${teamCredential(names)}${SECRET_SUFFIX}` ? { ...names, owner } : undefined
}

/**
 * Returns the person and slot that the Secret belongs to, or undefined if it is not a person's Secret. `team` is the
 * name of the team's Credential.
 */
export function readPerson(secret: Secret): (PersonInTeam & { readonly team: string }) | undefined {
  const names = readTeamLabels(secret)
  const person = textAt(secret.metadata.annotations, PERSON)
  return names && person !== undefined
    ? { ...parseStoredPerson(person), team: teamCredential(names) }
    : undefined
}

function readTeamLabels({ metadata: { labels } }: Secret): Pick<Team, 'set' | 'name'> | undefined {
  const set = textAt(labels, ACCOUNT_SET_LABEL)
  const name = textAt(labels, TEAM_LABEL)
  return set && name ? { set, name } : undefined
}
