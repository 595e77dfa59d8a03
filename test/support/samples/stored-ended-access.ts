/** The samples of test/fixtures/format-13. */
import { fileURLToPath } from 'node:url'
import { fixture } from '../fixtures.ts'
import type { Anything } from '../kube.ts'
import { findAccount, type StoredAccount } from './stored-account-sets.ts'
import type { StoredSlots } from './stored-slots.ts'

/** One server's AccountSets. The names of the others start with that of the first. */
export interface StoredEndedAccess extends Pick<StoredSlots, 'engine' | 'port' | 'sets'> {
  readonly teams: readonly StoredSlots['teams'][0][]
  readonly accounts: readonly StoredAccount[]
  /** The AccountSet `NAME-deleted`, just before its deletion. */
  readonly deletedSet: Anything
}

interface Stored {
  readonly madeAt: string
  /** The UID of the namespace `kube-system`. */
  readonly clusterId: string
  readonly blocks: readonly Anything[]
  readonly items: readonly StoredEndedAccess[]
}

export const { madeAt, clusterId, blocks, items: storedEndedAccess }: Stored = fixture('account-sets', 13)

/** The accounts whose last password works, by the start of their name after that of the first AccountSet. */
export const WORKING = ['.contractor', '.analysts.jane', '-plain.legacy'] as const

/** The accounts whose last password has ended, in the same form. */
export const ENDED = {
  byDate: ['.intern', '.auditors.ann'],
  byBlock: ['.analysts.bob'],
  byDeletion: ['-deleted.visitor', '-deleted.support.dan', '-returned.guest', '-returned.support.rita'],
} as const

export const nameOf = ({ sets }: StoredEndedAccess): string => sets[0].metadata.name

export const accountIn = (stored: StoredEndedAccess, suffix: string): StoredAccount =>
  findAccount(stored.accounts, nameOf(stored) + suffix)

interface StoredLogin {
  readonly login: Anything
  readonly loginSecret: Anything
  /** The credentials that the Login had before these. */
  readonly previous: { readonly username: string; readonly password: string }
}

export const logins: Readonly<Record<string, StoredLogin>> = fixture('logins', 13)

/** AccountSets and a Login in states that do not last. */
export const statuses: Readonly<Record<string, Anything>> = fixture('statuses', 13)

export const conversion: Readonly<Record<'record' | 'release' | 'secrets', Anything>> = fixture(
  'conversion',
  13,
)

export const dumpOf = ({ engine }: StoredEndedAccess): string =>
  fileURLToPath(new URL(`../../fixtures/format-13/${engine}.sql`, import.meta.url))
