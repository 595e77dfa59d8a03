import { expect, test } from 'vitest'
import { isDnsLabel, isDnsSubdomain, joinPath } from '../../../../src/k8s/names.ts'

// The rules of `k8s.io/apimachinery/pkg/util/validation`.
const LABELS = ['a', 'abc', 'a-1', 'a--1--2--b', '0', '012', '1a', 'a'.repeat(63)]
const SUBDOMAINS = ['a.a', 'a--1--2--b.a', '1-2.3', '0.0.0.0', 'a'.repeat(64), 'a'.repeat(253)]
const INVALID = [
  ...['', 'A', 'aBc', '-', 'a-', '-a', '_', 'a_b', ' ', 'a ', ' a', 'a b', 'a'.repeat(254)],
  ...['.', 'a.', '.a', 'a..a', 'A.a', 'a.A', 'a-.a', '-a.a', 'a.a-', 'a.-a', 'a.a_b', 'a.b '],
  ...['..', 'a/b', 'a\\b', '%2e%2e', 'a%2fb', 'a?b', 'a#b', 'a;b', 'a\n', '/a', 'ä'],
]

test('recognises DNS labels and subdomains', () => {
  const all = [...LABELS, ...SUBDOMAINS, ...INVALID]
  expect(all.filter(isDnsLabel)).toEqual(LABELS)
  expect(all.filter(isDnsSubdomain)).toEqual([...LABELS, ...SUBDOMAINS])
})

test.each(INVALID)('a path cannot contain %j', (segment) => {
  expect(() => joinPath('namespaces', segment, 'secrets')).toThrow(TypeError)
})
