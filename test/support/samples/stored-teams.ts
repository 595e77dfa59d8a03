/** The AccountSets of test/fixtures/format-5. */
import { fileURLToPath } from 'node:url'
import { fixture } from '../fixtures.ts'
import type { Anything } from '../kube.ts'
import type { StoredAccount, StoredSets } from './stored-account-sets.ts'

/** One server's AccountSets. */
export interface StoredTeams extends Pick<StoredSets, 'engine' | 'sets'> {
  readonly namespace: string
  readonly teams: readonly Pick<StoredAccount, 'credential' | 'object' | 'shown'>[]
  /** Listed accounts and people. One person has no note, because the operator has not seen them. */
  readonly accounts: readonly (Omit<StoredAccount, 'note'> & { readonly note?: string })[]
  /** A person whose Secret was deleted while the password worked. */
  readonly withoutSecret: { readonly username: string; readonly password: string }
  /** By the name of the role or the row that holds it. */
  readonly databaseNotes: Readonly<Record<string, string>>
  readonly clientsCa: Anything
  readonly login: Anything
  readonly loginSecret: Anything
}

export const { madeAt, items: storedTeams }: { madeAt: string; items: readonly StoredTeams[] } = fixture(
  'account-sets',
  5,
)

/** The file of SQL that creates the database, the users and the notes. */
export const dumpOf = ({ engine }: Pick<StoredTeams, 'engine'>): string =>
  fileURLToPath(new URL(`../../fixtures/format-5/${engine}.sql`, import.meta.url))

/** The members of the teams of `orders` on PostgreSQL, after the operator of 0.3.0 has run on them. */
export const usersAfterRollback: readonly Pick<StoredAccount, 'username' | 'note'>[] = fixture(
  'after-rollback',
  5,
).users
