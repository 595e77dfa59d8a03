import { expect, test } from 'vitest'
import { checkTarget } from '../../../src/handlers/params.ts'
import { cpuTime } from '../cpu-time.ts'

// test/processes/raw-sockets.test.ts has the targets that Node's parser lets through.

test.each(['/', '/a?', '/a?continue=..%2F..', '/a??b=/../..'])('%j is accepted', (target) => {
  expect(checkTarget(target).ok).toBe(true)
})

test.each(['/a/..', '/a/.', '/a/?b', '/a b', '/a\tb', '/é', '/\uff0e\uff0e', 'a:443', '', '?a'])(
  '%j is refused',
  (target) => {
    expect(checkTarget(target)).toMatchObject({ failure: { reason: 'request_malformed' } })
  },
)

test('a target of 100,000 segments costs little', () => {
  const startedAt = cpuTime()
  expect(checkTarget(`${'/a'.repeat(100_000)}%`)).toMatchObject({ ok: false })
  expect(cpuTime() - startedAt).toBeLessThan(500)
})
