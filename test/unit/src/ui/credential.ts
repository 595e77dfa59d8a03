import type { Condition, Credential } from '../../../../src/client/client.ts'
import { type Judged, judge } from '../../../../src/ui/accounts/judged.ts'

export const NOW = Date.parse('2026-03-01T12:00:00Z')

export interface Parts {
  readonly metadata?: Partial<Credential['metadata']>
  readonly spec?: Partial<Credential['spec']>
  readonly password?: Partial<Credential['status']['password']>
  /** The reason of the newest entry in the history. */
  readonly reason?: string
  readonly history?: Credential['status']['history']
  /** The condition Applied. */
  readonly applied?: readonly [status: Condition['status'], reason: string]
  /** Further facts. */
  readonly status?: Partial<Credential['status']>
}

/** `db/orders.web`, which has no password unless the parts give it one. */
export const credential = ({
  metadata,
  spec,
  password,
  reason,
  history,
  applied,
  status,
}: Parts = {}): Credential => ({
  metadata: { namespace: 'db', name: 'orders.web', uid: 'a', resourceVersion: '1', ...metadata },
  spec: { user: 'web', ...spec },
  status: {
    password: { origin: 'NotIssued', ...password },
    history:
      history ?? (reason === undefined ? [] : [{ operation: 'Mint', at: MINTED.at, by: MINTED.by, reason }]),
    conditions: applied ? [{ type: 'Applied', status: applied[0], reason: applied[1], message: 'why' }] : [],
    ...status,
  },
})

export const judged = (parts?: Parts): Judged => judge(credential(parts), { now: NOW })

/** The `spec` of an account that an AccountSet manages. */
export const IN_SET = { accountSet: 'orders' }

export const MINTED = { origin: 'Minted', id: 'first', at: '2026-02-28T12:00:00Z', by: 'jane' } as const
export const REVOKED = { ...MINTED, origin: 'Revoked' } as const

export const EXPIRED_AT = '2026-02-28T13:00:00Z'
const EXPIRY = { at: '2026-02-28T13:05:00Z', by: 'system:mintonce:expiry' }
/** A password whose expiry was recorded five minutes late. */
export const EXPIRED: Parts = {
  password: { ...REVOKED, ...EXPIRY },
  history: [
    { operation: 'Revoke', ...EXPIRY },
    { operation: 'Mint', at: MINTED.at, by: MINTED.by, expiresAt: EXPIRED_AT },
  ],
}

const team = 'orders.analysts'

/** The team, as a list shows it. */
export const TEAM: Parts = { metadata: { name: team }, spec: { user: '', team } }
/** The team, as Jane gets it by its name. */
export const OWN: Parts = { metadata: { name: team }, spec: { user: 'jane_analysts', team, person: 'jane' } }
/** Jane's account under its own name. */
export const PERSON: Parts = { ...OWN, metadata: { name: `${team}.jane-5d1c09e7` } }

export const LOCKED_AT = '2026-03-01T09:00:00Z'
/** An account with a TTL, after the deletion of its AccountSet. The account or its team also has `lockedAt`. */
export const WITHOUT_SET: Parts = {
  password: { ...MINTED, expiresAt: '2026-03-01T20:00:00Z' },
  reason: 'INC-2041',
  applied: ['False', 'Pending'],
}
export const LOCKED: Parts = { ...WITHOUT_SET, status: { lockedAt: LOCKED_AT } }

/** A password that expired five seconds ago, and has yet to be revoked. */
export const EXPIRING: Parts = {
  password: {
    ...MINTED,
    overdue: true,
    expiresAt: '2026-03-01T11:59:55Z',
    message: 'the password is overdue: act; look',
  },
  applied: ['True', 'Applied'],
}
