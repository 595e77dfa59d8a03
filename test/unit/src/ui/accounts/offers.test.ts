import { expect, test } from 'vitest'
import { chooseOffers, type Offers } from '../../../../../src/ui/accounts/offers.ts'
import { judged, LOCKED, LOCKED_AT, MINTED, OWN, type Parts, PERSON, REVOKED } from '../credential.ts'

const mintBy = (by: string) => ({ operation: 'Mint', at: MINTED.at, by })
const BY_CONTROLLER = mintBy('system:serviceaccount:apps:mintonce-logins')
const [PAST, FUTURE] = ['2026-03-01T12:00:00Z', '2026-03-01T12:00:01Z']

test.each<[string, Parts, Offers]>([
  ['an account', {}, { mint: 'Mint…', revoke: 'Revoke…' }],
  ["a Login's account", { spec: { deliverTo: 'shop/orders' } }, { revoke: 'Revoke…' }],
  ["a person's account under its own name", { ...PERSON, password: MINTED }, { revoke: 'Revoke…' }],
  ['a team, before the first mint', OWN, { mint: 'Mint my password…' }],
  [
    'a team, after a mint',
    { ...OWN, password: MINTED },
    { mint: 'Mint my password…', revoke: 'Revoke my password…' },
  ],
  ['a team, after a revocation', { ...OWN, password: REVOKED }, { mint: 'Mint my password…' }],
  ['an account that the Login controller minted last', { history: [BY_CONTROLLER] }, { revoke: 'Revoke…' }],
  [
    'such an account after a person has revoked it',
    { history: [{ ...mintBy('jane'), operation: 'Revoke' }, BY_CONTROLLER] },
    { revoke: 'Revoke…' },
  ],
  [
    'such an account after a person has minted',
    { history: [mintBy('jane'), BY_CONTROLLER] },
    { mint: 'Mint…', revoke: 'Revoke…' },
  ],
  [
    'the old user of an import',
    {
      metadata: { name: 'orders.old-web' },
      spec: { accountSet: 'orders' },
      password: REVOKED,
      history: [{ ...mintBy('jane'), operation: 'Revoke' }],
    },
    { revoke: 'Revoke…' },
  ],
  ['an account before its end date', { spec: { notAfter: FUTURE } }, { mint: 'Mint…', revoke: 'Revoke…' }],
  ['an account at its end date', { spec: { notAfter: PAST } }, { revoke: 'Revoke…' }],
  ['a team after its end date', { ...OWN, spec: { ...OWN.spec, notAfter: PAST } }, {}],
  ['an account that a deleted AccountSet has locked', LOCKED, { revoke: 'Revoke…' }],
  ['a locked team, before the first mint', { ...OWN, status: { lockedAt: LOCKED_AT } }, {}],
  [
    'a locked account whose AccountSet is back',
    { ...LOCKED, applied: ['True', 'Applied'] },
    { mint: 'Mint…', revoke: 'Revoke…' },
  ],
])('offers the expected buttons for %s', (_, parts, offers) => {
  expect(chooseOffers(judged(parts))).toEqual(offers)
})
