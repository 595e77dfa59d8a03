import { expect, test } from 'vitest'
import { scramAccepts } from '../../../../cli/demo/verifier.ts'

/** The keys for the exchange in RFC 7677, section 3: user "user", password "pencil". */
const STORED_KEY = 'WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY='
const SERVER_KEY = 'wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU='
const VERIFIER = `SCRAM-SHA-256$4096:W22ZaJ0SNY7soEsUEjb6gQ==$${STORED_KEY}:${SERVER_KEY}`

test('accepts the password of the published exchange, and no other', () => {
  expect(scramAccepts(VERIFIER, 'pencil')).toBe(true)
  expect(scramAccepts(VERIFIER, 'pencils')).toBe(false)
})

test.each([
  ['iterations', VERIFIER.replace('4096', '4095')],
  ['salt', VERIFIER.replace('W22Z', 'W22Y')],
  ['StoredKey', VERIFIER.replace('$WG5d', '$WG5e')],
  ['ServerKey', VERIFIER.replace(':wfPL', ':wfPM')],
])('rejects the password when the %s are changed', (_part, verifier) => {
  expect(scramAccepts(verifier, 'pencil')).toBe(false)
})

test.each(['', 'pencil', 'SCRAM-SHA-256$4096:$a:b', 'SCRAM-SHA-256$x:a$b:c'])(
  '%j is not a verifier',
  (value) => {
    expect(scramAccepts(value, value)).toBe(false)
  },
)
