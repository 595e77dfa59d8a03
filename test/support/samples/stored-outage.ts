/** The AccountSets and the import folder of test/fixtures/format-8. */
import { fileURLToPath } from 'node:url'
import { fixture } from '../fixtures.ts'
import type { Anything } from '../kube.ts'
import type { StoredSets } from './stored-account-sets.ts'
import type { Imported } from './stored-admin-rotation.ts'
import type { StoredTeams } from './stored-teams.ts'

/** One server's AccountSets. The first has an unchecked replica, and the second holds back a new address. */
export interface StoredOutage
  extends Pick<StoredSets, 'engine' | 'sets' | 'accounts'>,
    Pick<StoredTeams, 'namespace' | 'teams' | 'login' | 'loginSecret'> {
  /** Of the primary and its two replicas. */
  readonly ports: Readonly<Record<'primary' | 'checked' | 'unchecked', number>>
  /** The items of `checkedServers` in the ownership markers. */
  readonly serverIds: Readonly<Record<'primary' | 'checked', string>>
  /** One for each AccountSet. */
  readonly adminSecrets: readonly Anything[]
}

interface Stored {
  readonly madeAt: string
  readonly items: readonly StoredOutage[]
}

export const { madeAt, items: storedOutages }: Stored = fixture('account-sets', 8)

export const imported: Imported = fixture('import-cluster', 8)

export const pathOf = (name: string): string =>
  fileURLToPath(new URL(`../../fixtures/format-8/${name}`, import.meta.url))
