import { expect, test } from 'vitest'
import { chooseOffers, type Offers } from '../../../../src/ui/accounts/offers.ts'
import { credential, MINTED, OWN, type Parts, PERSON, REVOKED } from '../credential.ts'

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
])('offers the expected buttons for %s', (_, parts, offers) => {
  expect(chooseOffers(credential(parts))).toEqual(offers)
})
