/** A history is a list of steps. It follows from its seed alone, so a replay takes the same steps. */
import { ACCESS_LEVELS, type Access } from '../../../../src/operator/account-set.ts'
import { pick, type Random, seeded } from '../../../support/fuzz/http.ts'

/** Few names, so that the steps of a short history meet. */
const ACCOUNTS = ['web', 'bob'] as const
export const PEOPLE = ['jane', 'joe'] as const
export const HOLDERS = [...ACCOUNTS, ...PEOPLE] as const
const ENTRIES = [...ACCOUNTS, 'team'] as const

/** Somebody who gets passwords. */
export type Holder = (typeof HOLDERS)[number]
/** What the AccountSet lists. */
export type Entry = (typeof ENTRIES)[number]
export type OperatorLogin = 'superuser' | 'least'

export const isPerson = (holder: Holder): holder is (typeof PEOPLE)[number] =>
  PEOPLE.some((person) => person === holder)

/** A step that finds nothing to act on, such as a mint for a removed account, does nothing. */
export type Step =
  // Through mintonce and the AccountSet.
  | { readonly do: 'mint' | 'revoke'; readonly holder: Holder }
  | { readonly do: 'let all passwords expire' }
  | { readonly do: 'list'; readonly entry: Entry; readonly level: Access }
  | { readonly do: 'remove'; readonly entry: Entry }
  // Backups.
  | { readonly do: 'dump the server' | 'back up the cluster' }
  | { readonly do: 'restore the dump'; readonly into: 'an empty server' | 'the running server' }
  | { readonly do: 'restore the cluster'; readonly what: 'Secrets' | 'Secrets and spec' | 'everything' }
  // By hand, on the server.
  | {
      readonly do: 'unlock with a new password' | 'rename' | 'set their own password'
      readonly holder: Holder
    }
  | { readonly do: 'grant write'; readonly holder: Holder; readonly by: 'the superuser' | 'another grantor' }
  // The operator. It sees the steps before a `settle` all at once.
  | { readonly do: 'change the login'; readonly to: OperatorLogin }
  | { readonly do: 'restart the operator' | 'settle' }

export const describeStep = (step: Step): string => Object.values(step).join(': ')

const SETTLE: Step = { do: 'settle' }

/** A kind that is here twice is twice as likely. */
const KINDS: readonly [(random: Random) => Step, ...((random: Random) => Step)[]] = [
  (random) => ({ do: 'mint', holder: pick(random, HOLDERS) }),
  (random) => ({ do: 'mint', holder: pick(random, HOLDERS) }),
  (random) => ({ do: 'mint', holder: pick(random, HOLDERS) }),
  (random) => ({ do: 'revoke', holder: pick(random, HOLDERS) }),
  (random) => ({ do: 'revoke', holder: pick(random, HOLDERS) }),
  () => ({ do: 'let all passwords expire' }),
  (random) => ({ do: 'list', entry: pick(random, ENTRIES), level: pick(random, ACCESS_LEVELS) }),
  (random) => ({ do: 'list', entry: pick(random, ENTRIES), level: pick(random, ACCESS_LEVELS) }),
  (random) => ({ do: 'list', entry: pick(random, ENTRIES), level: 'read' }),
  (random) => ({ do: 'remove', entry: pick(random, ENTRIES) }),
  (random) => ({ do: 'remove', entry: pick(random, ENTRIES) }),
  () => ({ do: 'dump the server' }),
  () => ({ do: 'back up the cluster' }),
  () => ({ do: 'restore the dump', into: 'an empty server' }),
  () => ({ do: 'restore the dump', into: 'the running server' }),
  (random) => ({
    do: 'restore the cluster',
    what: pick(random, ['Secrets', 'Secrets and spec', 'everything']),
  }),
  (random) => ({ do: 'unlock with a new password', holder: pick(random, HOLDERS) }),
  (random) => ({ do: 'rename', holder: pick(random, HOLDERS) }),
  (random) => ({ do: 'set their own password', holder: pick(random, HOLDERS) }),
  (random) => ({
    do: 'grant write',
    holder: pick(random, HOLDERS),
    by: pick(random, ['the superuser', 'another grantor']),
  }),
  (random) => ({ do: 'change the login', to: pick(random, ['superuser', 'least']) }),
  () => ({ do: 'restart the operator' }),
]

/** Everybody has a password, and both backups exist. Either backup may be from before the mints. */
function drawOpening(random: Random): readonly Step[] {
  const listing: readonly Step[] = [
    { do: 'change the login', to: pick(random, ['superuser', 'least']) },
    ...ENTRIES.map((entry): Step => ({ do: 'list', entry, level: pick(random, ACCESS_LEVELS) })),
    SETTLE,
  ]
  const minting = [...HOLDERS.map((holder): Step => ({ do: 'mint', holder })), SETTLE]
  const backUp: Step = { do: 'back up the cluster' }
  const isBackupEarly = random() < 0.3
  return [
    ...listing,
    ...(isBackupEarly ? [backUp, ...minting] : [...minting, backUp]),
    { do: 'dump the server' },
  ]
}

export function drawHistory(seed: number, length: number): readonly Step[] {
  const random = seeded(seed)
  const steps = [...drawOpening(random)]
  for (let count = 1; count <= length; count++) {
    steps.push(pick(random, KINDS)(random))
    if (count === length || random() < 0.7) steps.push(SETTLE)
  }
  return steps
}
