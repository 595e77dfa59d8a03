/** A history is a list of steps. This file has the steps, and `draw.ts` chooses among them. */
import type { Access } from '../../../../src/k8s/crds/account-set.ts'

/** Few names, so that the steps of a short history affect each other. */
const ACCOUNTS = ['web', 'bob'] as const
const PEOPLE = ['jane', 'joe'] as const
export const HOLDERS = [...ACCOUNTS, ...PEOPLE] as const
export const ENTRIES = [...ACCOUNTS, 'team'] as const

/** Somebody who gets passwords. */
export type Holder = (typeof HOLDERS)[number]
/** What the AccountSet lists. */
export type Entry = (typeof ENTRIES)[number]
export type AdminUser = 'superuser' | 'least-privilege'

export const isPerson = (holder: Holder): holder is (typeof PEOPLE)[number] =>
  PEOPLE.some((person) => person === holder)

export const entryOf = (holder: Holder): Entry => (isPerson(holder) ? 'team' : holder)

export type Step =
  // Through the mint service and the AccountSet.
  | { readonly do: 'mint' | 'revoke' | 'delete the Secret'; readonly holder: Holder }
  | { readonly do: 'mint for everyone' | 'let all passwords expire' | 'revoke expired passwords' }
  | { readonly do: 'list'; readonly entry: Entry; readonly level: Access }
  | { readonly do: 'remove'; readonly entry: Entry }
  // Backups.
  | { readonly do: 'dump the server' | 'back up the cluster' }
  | { readonly do: 'restore the dump'; readonly into: 'an empty server' | 'the running server' }
  | { readonly do: 'restore the cluster'; readonly what: 'Secrets' | 'Secrets and spec' | 'everything' }
  // Only in a history with a replica.
  | { readonly do: 'pause the replica' | 'let the replica catch up' }
  // Directly on the server.
  | {
      readonly do: 'unlock with a new password' | 'rename' | 'set their own password'
      readonly holder: Holder
    }
  | { readonly do: 'grant write'; readonly holder: Holder; readonly by: 'the superuser' | 'another grantor' }
  | { readonly do: 'open sessions' }
  // The operator. It sees the steps before a `settle` all at once.
  | { readonly do: 'change the admin user'; readonly to: AdminUser }
  | { readonly do: 'restart the operator' | 'settle' }

export const describeStep = (step: Step): string => Object.values(step).join(': ')
