/** The names of a person's account in a team. The mint service and the operator both derive them, and must agree. */
import { shortDigest } from '../secret/value-location.ts'

export interface Team {
  /** The name of its AccountSet. */
  readonly set: string
  /** Its name in `spec.teams`. */
  readonly name: string
  /** `[CLUSTER/]NAMESPACE/SET`, as in the ownership markers. With it, two AccountSets on one server get different users. */
  readonly owner: string
}

export interface PersonNames {
  /** Such as `orders.analysts.jane-5d1c09e7`. */
  readonly credential: string
  /** Such as `jane_analysts_5d1c09e7`. It needs no quotes in SQL or in a URI. */
  readonly username: string
}

/** The full username of a person is stored, so it needs a limit. */
export const MAX_PERSON_BYTES = 1024

/** MySQL's limit is the lowest. */
const MAX_USERNAME = 32
const DIGEST_LENGTH = 8
const MAX_SHORT_NAME = 14
/** SQL would need quotes for a leading digit. PostgreSQL, its operators and its clouds reserve the prefixes. */
const BAD_START = /^(\d|(pg|cnpg|rds)(_|$))/

/** The Credential that the team's members mint. */
export const teamCredential = ({ set, name }: Pick<Team, 'set' | 'name'>): string => `${set}.${name}`

/**
 * `person` is a Kubernetes username. The result is stored in databases, so it must never change. Two people can get the
 * same names, so always compare the full username too.
 */
export function namePerson(team: Team, person: string): PersonNames {
  const digest = shortDigest('person', JSON.stringify([team.owner, team.name, person])).slice(
    0,
    DIGEST_LENGTH,
  )
  const shortName = shorten(person)
  const readable = cutWords(`${shortName}_${toWords(team.name)}`, MAX_USERNAME - DIGEST_LENGTH - 1)
  return {
    credential: `${teamCredential(team)}.${shortName.replaceAll('_', '-')}-${digest}`,
    username: `${readable}_${digest}`,
  }
}

/** `oidc:Jane.Doe@example.org` becomes `jane_doe`, and `system:serviceaccount:ci:deployer` becomes `deployer`. */
function shorten(person: string): string {
  const [withoutDomain = ''] = person.split('@')
  const withoutIssuer = withoutDomain
    .split(/[:#/|\\]/)
    .map(toWords)
    .findLast(Boolean)
  const name = withoutIssuer ?? 'user'
  return cutWords(BAD_START.test(name) ? `u${name}` : name, MAX_SHORT_NAME)
}

/** Lower-case ASCII letters and digits, with one `_` between words. Accents are dropped. */
function toWords(text: string): string {
  const plain = text.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase()
  return plain.match(/[a-z0-9]+/g)?.join('_') ?? ''
}

const cutWords = (words: string, maxLength: number): string => words.slice(0, maxLength).replace(/_$/, '')
