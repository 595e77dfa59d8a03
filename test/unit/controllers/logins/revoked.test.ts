/** Which revocations stop a Login, after a restore and during a delivery. The last delivery is a1. */
import { describe, expect, test } from 'vitest'
import { readClaim, readDelivery, withClaim } from '../../../../controllers/logins/secret/secret.ts'
import type { Secret } from '../../../../src/k8s/objects.ts'
import {
  claimed,
  consumer,
  entry,
  type Given,
  held,
  minted,
  planFor,
  ref,
  revoked,
  secretOf,
  statusOf,
  summarize,
} from './planner.ts'

const only = (...names: string[]) => ({ credentials: { namespace: 'db', names } })
const FIXED: Given = {
  consumers: [
    consumer('deployment', 'a1', { uses: { variables: [['password']], files: [], fixedFiles: [] } }),
  ],
}
/** The history has `isRetirement`. Unless `id` is given, the revocation has stored the value a0 or b0. */
const marked = (name: string, isRetirement: boolean, id = `${name}0`) =>
  revoked(name, '', {
    id,
    history: [
      { ...entry('Revoke', isRetirement ? 'helper' : 'jane'), isRetirement },
      entry('Mint', 'helper'),
    ],
  })
const retired = (name: string) => marked(name, true)
const lockedOut = (name: string, id?: string) => marked(name, false, id)
/** The request has gone from 1 to 2, and this claim answers the revocations with these ids. */
const answering = (name: string, ids: string[], helper = 'me') =>
  withClaim(secretOf('a1', { request: '1' }), {
    namespace: 'db',
    name,
    helper,
    answers: { revocations: ids.map(ref), request: '2', previousRequest: '1' },
  })
const requesting = (request: number, more: object = {}) => ({ spec: { rotation: { request }, ...more } })
const REVERTED: Given = {
  ...requesting(1),
  status: statusOf('a1', 1, { observedRequest: '1' }),
  secret: answering('b', ['a0', 'b0']),
  accounts: [lockedOut('a'), lockedOut('b')],
}
const REVERTED_MINT: Given = { ...REVERTED, accounts: [lockedOut('a'), minted('b1')], held: held('b1') }
const ONE_REVERTED: Given = {
  ...REVERTED,
  ...requesting(1, only('a')),
  secret: answering('a', ['a0']),
  accounts: [lockedOut('a')],
}
const REVOKED_AGAIN: Given = { ...REVERTED, accounts: [lockedOut('a', 'a9'), lockedOut('b', 'b9')] }
const STALE = { applied: { status: 'False', reason: 'Stale', message: 'revoked since' } } as const
/** After a leak, the Login went from b1 to a1. Then the account Secrets were restored. */
const RESTORED_ACCOUNTS: Given = { accounts: [retired('a'), minted('b1', STALE)] }
const CLAIMS_B = 'record that me claims b'

/** The situation, what the planner sees, its step, and a part of its message. */
type Row = readonly [string, Given, string, string?]

// biome-ignore format: one row on each line
const TABLE: Readonly<Record<string, readonly Row[]>> = {
  'a restore has brought back a retirement of the active account': [
    ['the other password is stale', RESTORED_ACCOUNTS, CLAIMS_B],
    ['the other account is claimed', { ...RESTORED_ACCOUNTS, secret: claimed('b') }, 'mint b'],
    ['it is minted', { secret: claimed('b'), accounts: [retired('a'), minted('b2')], held: held('b2') }, 'deliver b2, rolling (repair)'],
    ['somebody else has revoked it with deliverTo', { accounts: [revoked('a', '', { history: [{ ...entry('Revoke', 'jane'), isRetirement: true }, entry('Mint', 'helper')] }), retired('b')] }, 'Revoked', 'jane revoked db/a'],
    ['its restored password was retired first', { accounts: [retired('a'), retired('b')] }, CLAIMS_B],
    ['an administrator has revoked the other account, which may have been the active one', { accounts: [retired('a'), lockedOut('b')] }, 'Revoked', 'jane revoked db/b'],
    ['the history does not classify that revocation', { accounts: [retired('a'), revoked('b', 'jane')] }, 'Revoked', 'jane revoked db/b'],
    ['the retirement is inferred', { accounts: [revoked('a', 'helper'), minted('b1', STALE)] }, CLAIMS_B],
    ['it would be inferred, but the history shows that it is no retirement', { accounts: [revoked('a', 'helper', { history: [{ ...entry('Revoke', 'helper'), isRetirement: false }, entry('Mint', 'helper')] }), minted('b1')] }, 'Revoked'],
    ['a claim for an account of the same name in another namespace does not explain the other password', { secret: withClaim(secretOf('a1'), { namespace: 'other', name: 'b', helper: 'me' }), accounts: [revoked('a', 'helper'), minted('b1')] }, CLAIMS_B],
    ['a claim explains the other password', { secret: claimed('b'), accounts: [revoked('a', 'helper'), minted('b1')] }, 'Revoked'],
    ['the claim has recorded the inferred retirement', { secret: answering('b', ['a0']), accounts: [revoked('a', 'helper'), minted('b1', STALE)] }, 'mint b'],
  ],
  'a request has answered a revocation, and is reverted': [
    ['nothing is claimed yet', { ...REVERTED, secret: secretOf('a1', { request: '1' }) }, 'Revoked'],
    ['the claim records the revocations', REVERTED, 'mint b'],
    ['the request is removed instead', { ...REVERTED, spec: {} }, 'mint b'],
    ['the claim is from 0.8.0', { ...REVERTED, secret: claimed('b') }, 'Revoked'],
    ['the password is ready', REVERTED_MINT, 'deliver b1, rolling (repair)'],
    ['the Login controller with the claim is gone', { ...REVERTED, secret: answering('b', ['a0', 'b0'], 'other'), quietMs: 3000 }, CLAIMS_B],
    ['there is one account', ONE_REVERTED, 'mint a'],
    ['both accounts have one user', { ...REVERTED, ...FIXED, accounts: [lockedOut('a'), { ...lockedOut('b'), username: 'a' }] }, 'mint b'],
    ['the Secret was deleted with its claim', { ...REVERTED, secret: undefined }, 'Revoked'],
  ],
  'an administrator revokes again after that claim': [
    ['the request was reverted', REVOKED_AGAIN, 'Revoked', 'jane revoked db/a'],
    ['the request is still there', { ...REVOKED_AGAIN, ...requesting(2) }, 'Revoked'],
    ['the request is reverted after the status has recorded it', { ...REVOKED_AGAIN, status: statusOf('a1', 1, { observedRequest: '2' }) }, 'Revoked'],
    ['only the active account is revoked', { ...REVERTED_MINT, accounts: [lockedOut('a', 'a9'), minted('b1')] }, 'Revoked', 'db/b still has a password'],
    ['only the claimed account is revoked', { ...REVERTED, accounts: [lockedOut('a'), lockedOut('b', 'b9')] }, 'Revoked', 'jane revoked db/b'],
    ['there is one account', { ...ONE_REVERTED, ...requesting(2, only('a')), accounts: [lockedOut('a', 'a9')] }, 'Revoked'],
    ['b1 was delivered, and a restore has brought back the claim', { ...REVERTED, status: statusOf('b1', 2, { observedRequest: '1' }), accounts: [lockedOut('a'), lockedOut('b', 'b9')] }, 'Revoked', 'jane revoked db/b'],
    ['the claim has answered a restored revocation, which is older than the last delivery', { secret: answering('a', ['b0']), status: statusOf('b1', 2, { lastRotationTime: '2030-01-10T11:30:00Z' }), accounts: [lockedOut('a', 'a9'), lockedOut('b')] }, 'Revoked', 'jane revoked db/a'],
    ['a new request follows', { ...REVOKED_AGAIN, ...requesting(3) }, CLAIMS_B],
    ['a new request follows, and an account is missing', { ...REVOKED_AGAIN, ...requesting(3), accounts: [lockedOut('a', 'a9')] }, 'WaitingForAccount'],
  ],
}

describe.each(Object.entries(TABLE))('%s', (_title, rows) => {
  test.for(rows)('%s', ([, given, expected, message]) => {
    const step = planFor(given)
    expect(summarize(step)).toBe(expected)
    if (message) expect(step).toMatchObject({ state: { message: expect.stringContaining(message) } })
  })
})

test.for<[string, Given]>([
  ['there is no claim', { secret: secretOf('a1', { request: '1' }) }],
  [
    'an earlier rotation has minted already',
    { secret: claimed('b'), accounts: [lockedOut('a'), minted('b1')], held: held('b1') },
  ],
  ['another Login controller has the claim', { secret: claimed('b', 'other') }],
])('a request that answers a revocation is recorded first if %s', ([, given]) => {
  const { secret } = planFor({ ...REVERTED, ...given, ...requesting(2) }) as { secret: Secret }
  expect(readClaim(secret)).toMatchObject({
    helper: readClaim(given.secret)?.helper ?? 'me',
    answers: { revocations: expect.arrayContaining([ref('a0')]), request: '2', previousRequest: '1' },
  })
  expect(summarize(planFor({ ...REVERTED, ...given, secret }))).not.toBe('Revoked')
})

test('a delivery records the reverted request, so that no second rotation follows', () => {
  const { secret } = planFor(REVERTED_MINT) as { secret: Secret }
  expect(readDelivery(secret)?.request).toBe('1')
})
