import { expect, test } from 'vitest'
import { checkReason, needsReason } from '../../../../../src/ui/issue/reason.ts'
import { credential } from '../credential.ts'

test('a reason is required only for minting, and only if the Credential requires one', () => {
  const strict = credential({ spec: { requireReason: true } })
  expect(needsReason('mint', strict)).toBe(true)
  expect(needsReason('revoke', strict)).toBe(false)
  expect(needsReason('mint', credential())).toBe(false)
})

test('an empty reason is rejected only if one is required', () => {
  expect(checkReason('', true)).toBe('A reason is required to mint this password.')
  expect(checkReason('', false)).toBeUndefined()
})

test.each(['INC-2041', '<b>"it\'s"</b>', '=1+1', 'x'.repeat(200)])('%j is a valid reason', (reason) => {
  expect(checkReason(reason, true)).toBeUndefined()
})

test.each([
  ['x'.repeat(201), 'The reason must have at most 200 characters, not 201.'],
  ['two\nlines', 'The reason must be one line of text, without control characters.'],
])('%j is rejected, even where a reason is optional', (reason, words) => {
  expect(checkReason(reason, false)).toBe(words)
})
