/** The AccountSets, the Login and the import folder of test/fixtures/format-9. */
import { fileURLToPath } from 'node:url'
import { fixture } from '../fixtures.ts'
import type { Anything } from '../kube.ts'
import type { StoredAccount, StoredSets } from './stored-account-sets.ts'
import type { Imported } from './stored-admin-rotation.ts'
import type { StoredTeams } from './stored-teams.ts'

/** One server's AccountSet. */
export interface StoredRevocations
  extends Pick<StoredSets, 'engine' | 'sets' | 'accounts'>,
    Pick<StoredTeams, 'namespace' | 'teams'> {
  readonly ports: Readonly<Record<'primary' | 'replica', number>>
  readonly adminSecret: Anything
  /** The ownership marker of `sprayer` on the paused replica. */
  readonly replicaNote: string
  /** The spec and the Secrets from before the revocations. Each `note` is from after them. */
  readonly backup: { readonly spec: Anything; readonly accounts: readonly Omit<StoredAccount, 'shown'>[] }
}

interface Stored {
  readonly madeAt: string
  readonly items: readonly StoredRevocations[]
}

export const { madeAt, items: storedRevocations }: Stored = fixture('account-sets', 9)

/** A Login in the middle of a rotation. Its accounts are on PostgreSQL. */
interface Rotation extends Pick<StoredTeams, 'login' | 'loginSecret'> {
  readonly deployments: readonly Anything[]
  /** The only pod. It has the previous password. */
  readonly oldPod: Anything
}

export const rotation: Rotation = fixture('rotation', 9)

export const imported: Imported = fixture('import-cluster', 9)

export const pathOf = (name: string): string =>
  fileURLToPath(new URL(`../../fixtures/format-9/${name}`, import.meta.url))
