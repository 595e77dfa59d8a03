/** The AccountSets and the Logins of test/fixtures/format-10. */
import { fileURLToPath } from 'node:url'
import { fixture } from '../fixtures.ts'
import type { Anything } from '../kube.ts'
import type { StoredSets } from './stored-account-sets.ts'

/** One server's AccountSet. */
export interface StoredLeaks extends Pick<StoredSets, 'engine' | 'sets' | 'accounts'> {
  readonly port: number
}

interface Stored {
  readonly madeAt: string
  readonly items: readonly StoredLeaks[]
}

export const { madeAt, items: storedLeaks }: Stored = fixture('account-sets', 10)

export type LoginName = 'locked' | 'leaked' | 'reverted' | 'overruled' | 'down' | 'nightly'

interface StoredLogins {
  readonly logins: Readonly<Record<LoginName, { readonly login: Anything; readonly loginSecret: Anything }>>
  /** The workload of `down`. */
  readonly deployment: Anything
}

export const { logins, deployment }: StoredLogins = fixture('logins', 10)

export const dumpOf = ({ engine }: StoredLeaks): string =>
  fileURLToPath(new URL(`../../fixtures/format-10/${engine}.sql`, import.meta.url))
