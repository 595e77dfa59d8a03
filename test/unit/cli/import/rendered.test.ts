import { expect, test } from 'vitest'
import { parseObjects } from '../../../../cli/import/helm/rendered.ts'

test('reads a rendered object that uses an anchor 120 times', () => {
  const [object] = parseObjects([`kind: Deployment\na: &a 1\nb: [${'*a, '.repeat(120)}]`])
  expect(object).toHaveProperty('b', Array(120).fill(1))
})

test('reads unquoted keys and values as Helm does', () => {
  expect(parseObjects(['data: {e1: 3:30, day: 2001-12-14}\nimmutable: yes'])).toEqual([
    { data: { e1: '3:30', day: '2001-12-14' }, immutable: true },
  ])
})
