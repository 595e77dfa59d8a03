/** The AccountSets and the import folder of test/fixtures/format-6. */
import { fileURLToPath } from 'node:url'
import type { Login } from '../databases/server.ts'
import { fixture } from '../fixtures.ts'
import type { Anything } from '../kube.ts'
import type { StoredSets } from './stored-account-sets.ts'
import type { StoredTeams } from './stored-teams.ts'

/** One server's AccountSets. */
export interface StoredGrants
  extends Pick<StoredSets, 'engine' | 'sets' | 'accounts'>,
    Pick<StoredTeams, 'namespace' | 'teams' | 'login' | 'loginSecret'> {
  /** A removed account and a member of a removed team, with the passwords that they had before. */
  readonly removedUsers: readonly Login[]
  /** It has an ownership marker and a working password, but no entry. */
  readonly strayUser: Login
  /** It was created manually. */
  readonly otherUser: Login
}

interface Stored {
  readonly madeAt: string
  /** On PostgreSQL, the owner of the databases `ledger` and `blog`. */
  readonly superuser: Login
  readonly items: readonly StoredGrants[]
}

export const { madeAt, superuser, items: storedGrants }: Stored = fixture('account-sets', 6)

/** What `mintonce import` found. */
interface Imported {
  /** The port of the server, which the folder and the workloads contain. */
  readonly port: number
  /** The ordinary user that the folder adopts. */
  readonly applicationUser: Login
  /** Two Deployments, and the Secrets with their old passwords. */
  readonly workloads: readonly Anything[]
}

export const imported: Imported = fixture('import', 6)

export const pathOf = (name: string): string =>
  fileURLToPath(new URL(`../../fixtures/format-6/${name}`, import.meta.url))
