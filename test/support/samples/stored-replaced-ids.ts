/** The samples of test/fixtures/format-12. */
import { fileURLToPath } from 'node:url'
import { fixture } from '../fixtures.ts'
import type { Anything } from '../kube.ts'
import type { StoredAccount } from './stored-account-sets.ts'
import type { StoredSlots } from './stored-slots.ts'

/** Each has one slot, and is named after its past. */
export const SLOT_HOLDERS = ['reused', 'rolled-back', 'forgotten'] as const
export type SlotHolder = (typeof SLOT_HOLDERS)[number]

export interface ReusedSlot extends StoredAccount {
  /** The last password that was minted. It still works. */
  readonly password: string
  /** The ids of all minted passwords, newest first. */
  readonly ids: readonly [string, ...string[]]
}

/** One server's AccountSet. */
export interface StoredReplacedIds extends Omit<StoredSlots, 'accounts'> {
  readonly accounts: readonly ReusedSlot[]
}

interface Stored {
  readonly madeAt: string
  readonly items: readonly StoredReplacedIds[]
}

export const { madeAt, items: storedReplacedIds }: Stored = fixture('account-sets', 12)

export function findSlot({ accounts }: StoredReplacedIds, person: SlotHolder): ReusedSlot {
  const found = accounts.find(({ shown }) => shown.spec.person === person)
  if (!found) throw new Error(`the fixture has no slot of ${person}`)
  return found
}

/** An AccountSet whose admin user is a superuser, and one whose status 0.10.0 has written last. */
export const adminUserSamples: Readonly<Record<'superuser' | 'rolledBack', Anything>> = fixture(
  'admin-users',
  12,
)

export const dumpOf = ({ engine }: StoredReplacedIds): string =>
  fileURLToPath(new URL(`../../fixtures/format-12/${engine}.sql`, import.meta.url))
