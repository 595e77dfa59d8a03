/** The names of a person's account in a team. The mint service and the operator both derive them, and must agree. */
import { cutWords, shorten, toMemberCredential, toWords } from '../../core/person-names.ts'
import { shortDigest } from '../secret/value-location.ts'

export interface Team {
  /** The name of its AccountSet. */
  readonly set: string
  /** Its name in `spec.teams`. */
  readonly name: string
  /**
   * The identity of its AccountSet: `[CLUSTER/]NAMESPACE/SET`, as in the ownership markers. With it, two AccountSets on
   * one server get different users.
   */
  readonly owner: string
}

export interface PersonNames {
  /** The name of the Credential, such as `orders.analysts.jane-5d1c09e7`. */
  readonly credential: string
  /** The database username, such as `jane_analysts_5d1c09e7`. It needs no quotes in SQL or in a URI. */
  readonly username: string
}

/** The maximum size of a person's stored name, which contains their full Kubernetes username. */
export const MAX_PERSON_BYTES = 1024

/** The maximum length of a database username. MySQL's limit is the lowest. */
const MAX_USERNAME = 32
const DIGEST_LENGTH = 8

/** The Credential that the team's members mint. */
export const teamCredential = ({ set, name }: Pick<Team, 'set' | 'name'>): string => `${set}.${name}`

/**
 * Derives the names of a person's account. `person` is a result of `toStoredPerson`. The names are stored in databases,
 * so the derivation must never change. Two people can get the same names, so always compare the full username too.
 */
export function namePerson(team: Team, person: string): PersonNames {
  const digest = shortDigest('person', JSON.stringify([team.owner, team.name, person])).slice(
    0,
    DIGEST_LENGTH,
  )
  const readable = cutWords(`${shorten(person)}_${toWords(team.name)}`, MAX_USERNAME - DIGEST_LENGTH - 1)
  const username = `${readable}_${digest}`
  return { credential: toMemberCredential(teamCredential(team), person, username), username }
}

/** The value of `SLOT_HOLDER_LABEL`. It is stored, so it must never change. */
export const nameSlotHolder = (team: Team, person: string): string =>
  shortDigest('slot holder', JSON.stringify([team.owner, team.name, person]))
