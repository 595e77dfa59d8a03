import { expect, test } from 'vitest'
import { checkTarget } from '../../../../src/handlers/params.ts'

// test/processes/raw-sockets.test.ts has the targets that Node's parser lets through.

test.each(['/', '/a?', '/a?continue=..%2F..', '/a??b=/../..'])('%j is accepted', (target) => {
  expect(checkTarget(target).ok).toBe(true)
})

test.each(['/a/..', '/a/.', '/a/?b', '/a b', '/a\tb', '/é', '/\uff0e\uff0e', 'a:443', '', '?a'])(
  '%j is rejected',
  (target) => {
    expect(checkTarget(target)).toMatchObject({ failure: { reason: 'request_malformed' } })
  },
)

// A quadratic check of this input would not finish.
test('rejects an invalid character after a million segments', () => {
  expect(checkTarget(`${'/a'.repeat(1_000_000)}%`)).toMatchObject({ ok: false })
})
