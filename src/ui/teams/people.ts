/** Classifies Credentials as teams and team members. */
import type { Credential } from '../../client/client.ts'

/**
 * Whether the Credential has the name of its team. Under that name, a list shows the team itself, and a get shows the
 * caller's own account.
 */
export const hasTeamsName = ({ metadata, spec }: Credential): boolean => spec.team === metadata.name

/** Whether this is the team itself, as a list shows it. It has no user or password. */
export const isWholeTeam = (credential: Credential): boolean =>
  hasTeamsName(credential) && credential.spec.person === undefined

/** Whether the Credential has a member's name, such as `orders.analysts.jane-5d1c09e7`. It cannot be minted by that name. */
export const hasPersonsName = (credential: Credential): boolean =>
  credential.spec.team !== undefined && !hasTeamsName(credential)

interface Listed {
  readonly credential: Credential
}

const { compare } = new Intl.Collator('en', { numeric: true })

/** The accounts of a team's members, sorted by person and slot. `listed` holds the accounts in the namespace of the team. */
export const findPeople = <T extends Listed>(listed: readonly T[], team: string): readonly T[] =>
  listed
    .filter(({ credential }) => credential.spec.team === team && hasPersonsName(credential))
    .sort(
      ({ credential: { spec: a } }, { credential: { spec: b } }) =>
        compare(a.person ?? '', b.person ?? '') || (a.slot ?? 0) - (b.slot ?? 0),
    )

/** The slots that the person of this account has in its team. */
export const findSlots = <T extends Listed>(listed: readonly T[], { spec: { team, person } }: Credential) =>
  listed.filter(
    ({ credential: { spec } }) => spec.slot !== undefined && spec.team === team && spec.person === person,
  )

/** Counts the people who have these accounts. A person counts once, however many slots they have. */
export const countPeople = (accounts: readonly Listed[]): number =>
  new Set(accounts.map(({ credential }) => credential.spec.person)).size

/** Names the person, and adds the slot to tell their accounts apart. */
export const describePerson = ({ metadata, spec: { person = metadata.name, slot } }: Credential): string =>
  slot ? `${person} (slot ${slot})` : person
