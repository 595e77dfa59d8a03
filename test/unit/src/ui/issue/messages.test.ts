import { expect, test } from 'vitest'
import { judge } from '../../../../../src/ui/accounts/judged.ts'
import { describeLoss, titleAfter, titleBefore } from '../../../../../src/ui/issue/messages.ts'
import { credential, judged, LOCKED, MINTED, NOW, OWN, PERSON, REVOKED } from '../credential.ts'

function wordsOfRevoke(shown: ReturnType<typeof credential>): readonly string[] {
  return [
    titleBefore('revoke', shown),
    describeLoss('revoke', judge(shown, { now: NOW })),
    titleAfter('revoke', shown, 'applied'),
  ]
}

const LOSS =
  'This revokes the password that jane minted 1 day ago. It will stop working for user jane_analysts once the database applies the change.'

test("revoking by team name explains that only the caller's password is revoked", () => {
  expect(wordsOfRevoke(credential({ ...OWN, password: MINTED }))).toEqual([
    'Revoke your password for orders.analysts',
    `${LOSS} Other team members are not affected.`,
    'Revoked your password for orders.analysts',
  ])
})

test("revoking a member's account does not describe it as the caller's", () => {
  expect(wordsOfRevoke(credential({ ...PERSON, password: MINTED }))).toEqual([
    'Revoke the password for orders.analysts.jane-5d1c09e7',
    LOSS,
    'Revoked the password for orders.analysts.jane-5d1c09e7',
  ])
})

test.each(['waiting', 'partial', 'plaintext', 'unconfirmed', 'ineffective', 'superseded'] as const)(
  'the heading does not say "Revoked" while the revocation is %s',
  (stage) => {
    expect(titleAfter('revoke', credential(), stage)).not.toContain('Revoked')
  },
)

test.each([
  ['bcrypt', 'True', 'no known valid password'],
  ['bcrypt', 'False', 'may still work'],
  ['bcrypt', 'Unknown', 'may still work'],
  ['plaintext', 'True', 'Secret is still valid'],
] as const)('a revoked %s account whose condition is %s: %s', (format, status, says) => {
  const shown = judged({ spec: { format }, password: REVOKED, applied: [status, 'Any'] })
  expect(describeLoss('revoke', shown)).toContain(says)
})

test('a user that a deleted AccountSet has locked has no password to lose', () => {
  expect(describeLoss('revoke', judged(LOCKED))).toBe('User web has no known valid password.')
})
