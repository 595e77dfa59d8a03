/** The samples of test/fixtures/format-11. */
import { fileURLToPath } from 'node:url'
import type { Login } from '../databases/server.ts'
import { fixture } from '../fixtures.ts'
import type { Anything } from '../kube.ts'
import type { StoredAccount, StoredSets } from './stored-account-sets.ts'

export const PEOPLE = ['bob', 'jane@example.org'] as const
export type Person = (typeof PEOPLE)[number]

/** Each person has one account in each state. All but `ordinary` are slots. */
export type MemberState = 'ordinary' | 'inUse' | 'free' | 'revoked'

export interface StoredMember extends StoredAccount {
  readonly state: MemberState
  /** The last password that was minted, and its id. */
  readonly password: string
  readonly id: string
}

type Shown = Pick<StoredAccount, 'credential' | 'object' | 'shown'>

/** One server's AccountSet. */
export interface StoredSlots extends Pick<StoredSets, 'sets'> {
  readonly engine: 'postgresql' | 'mariadb'
  readonly port: number
  readonly teams: readonly [Shown]
  readonly accounts: readonly (StoredAccount & Partial<StoredMember>)[]
}

interface Stored {
  readonly madeAt: string
  readonly items: readonly StoredSlots[]
}

export const { madeAt, items: storedSlots }: Stored = fixture('account-sets', 11)

export function findMember({ accounts }: StoredSlots, person: Person, state: MemberState): StoredMember {
  const found = accounts.find((account) => account.shown.spec.person === person && account.state === state)
  if (!found) throw new Error(`the fixture has no account of ${person} in the state ${state}`)
  return found as StoredMember
}

export type LoginName = 'harbor' | 'market' | 'leftover'

interface StoredLogin {
  readonly login: Anything
  readonly loginSecret: Anything
  /** The credentials from before its rotation. */
  readonly previous: Login
}

export const logins: Readonly<Record<LoginName, StoredLogin>> = fixture('logins', 11).logins

/** An account of a platform, with the HelmRelease or the CredentialTemplate that has the annotation. */
type Owned = Shown & { readonly owner: Anything }

export const platform: { readonly seeded: readonly Owned[]; readonly templated: Owned } = fixture(
  'platform',
  11,
)

export const dumpOf = ({ engine }: StoredSlots): string =>
  fileURLToPath(new URL(`../../fixtures/format-11/${engine}.sql`, import.meta.url))
