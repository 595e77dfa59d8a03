import { expect, test } from 'vitest'
import { parseObjects } from '../../../../src/cli/import/helm/rendered.ts'

test('reads a rendered object that uses an anchor 120 times', () => {
  const [object] = parseObjects([`kind: Deployment\na: &a 1\nb: [${'*a, '.repeat(120)}]`])
  expect(object).toHaveProperty('b', Array(120).fill(1))
})
