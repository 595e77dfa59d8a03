import { expect, test } from 'vitest'
import { expand, referencesIn, type Variables } from '../../../../../cli/shared/k8s/pod-variables.ts'

const VARIABLES: Variables = new Map([['A', { type: 'variable', name: 'A', value: 'x$$y', literal: 'x$$y' }]])

// The rules are those of `EnvVar.value` in the Kubernetes API reference.
test.each([
  ['pa$$word', 'pa$word', []],
  ['$$$$', '$$', []],
  ['$$(A)', '$(A)', []],
  ['$$$(A)', '$x$$y', ['A']],
  ['$(A)$', 'x$$y$', ['A']],
  ['$(MISSING) $A', '$(MISSING) $A', ['MISSING']],
])('%s becomes %s', (literal, value, references) => {
  expect(expand(literal, VARIABLES)).toBe(value)
  expect(referencesIn({ literal, value })).toEqual(references)
})
