/** The readable parts of the names of a team member's account. They are stored in databases, so they must never change. */

const MAX_SHORT_NAME = 14
/**
 * Matches the starts that a username must not have. SQL would need quotes for a leading digit. PostgreSQL, its
 * operators and its clouds reserve the prefixes.
 */
const BAD_START = /^(\d|(pg|cnpg|rds)(_|$))/

/** The member's own Credential, such as `orders.analysts.jane-5d1c09e7`. It ends in the same digest as the username. */
export const toMemberCredential = (teamCredential: string, person: string, username: string): string =>
  `${teamCredential}.${shorten(person).replaceAll('_', '-')}-${username.split('_').at(-1)}`

/** Whose account it is, and which of their accounts in the team. */
export interface PersonInTeam {
  /** The full Kubernetes username. */
  readonly person: string
  /** The number of the slot. Absent for the ordinary account. */
  readonly slot?: number
}

/** Separates a person's name from the number of a slot. No caller's name has a control character: see `isCleanName`. */
const SLOT_SEPARATOR = '\u001f'

/** The name from which an account is derived. To the operator and the database, each slot is a person of its own. */
export const toStoredPerson = (person: string, slot: number | undefined): string =>
  slot === undefined ? person : `${person}${SLOT_SEPARATOR}${slot}`

export function parseStoredPerson(stored: string): PersonInTeam {
  const [person = '', digits = ''] = stored.split(SLOT_SEPARATOR)
  const slot = Number(digits)
  const isSlot = Number.isInteger(slot) && slot > 0 && toStoredPerson(person, slot) === stored
  return isSlot ? { person, slot } : { person: stored }
}

/**
 * Shortens a Kubernetes username to its readable part. `oidc:Jane.Doe@example.org` becomes `jane_doe`, and
 * `system:serviceaccount:ci:deployer` becomes `deployer`.
 */
export function shorten(person: string): string {
  const [withoutDomain = ''] = person.split('@')
  const withoutIssuer = withoutDomain
    .split(/[:#/|\\]/)
    .map(toWords)
    .findLast(Boolean)
  const name = withoutIssuer ?? 'user'
  return cutWords(BAD_START.test(name) ? `u${name}` : name, MAX_SHORT_NAME)
}

/** Reduces text to lower-case ASCII letters and digits, with one `_` between words. Accents are dropped. */
export function toWords(text: string): string {
  const plain = text.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase()
  return plain.match(/[a-z0-9]+/g)?.join('_') ?? ''
}

export const cutWords = (words: string, maxLength: number): string =>
  words.slice(0, maxLength).replace(/_$/, '')
