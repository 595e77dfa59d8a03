/** `check` understands all that the shipped CRDs say. test/control-plane/check-agrees.test.ts compares it with an API server. */
import { expect, test } from 'vitest'
import { explainPattern } from '../../../../../cli/shared/manifests/crd/patterns.ts'
import { findBrokenRules } from '../../../../../cli/shared/manifests/crd/rules.ts'
import { SCHEMAS } from '../../../../../cli/shared/manifests/crd/shipped.ts'
import type { Anything } from '../../../../support/kube.ts'

/** Every part of a schema, with its path. */
function listParts(schema: Anything, path: string): readonly (readonly [string, Anything])[] {
  const inner = schema.items ?? schema.additionalProperties
  const fields = Object.entries(schema.properties ?? {})
  return [
    [path, schema],
    ...(inner ? listParts(inner, path) : []),
    ...fields.flatMap(([name, field]) => listParts(field, `${path}.${name}`)),
  ]
}
const PARTS = Object.values(SCHEMAS).flatMap(({ properties }) => listParts(properties?.spec, 'spec'))

test('the CRDs use no keyword that check would ignore', () => {
  const known = [
    ...['description', 'type', 'properties', 'required', 'additionalProperties', 'maxProperties'],
    ...['items', 'minItems', 'maxItems', 'enum', 'pattern', 'minLength', 'maxLength', 'minimum', 'maximum'],
    ...['int-or-string', 'list-type', 'list-map-keys', 'validations'].map((name) => `x-kubernetes-${name}`),
  ]
  expect(new Set(PARTS.flatMap(([, schema]) => Object.keys(schema)))).toEqual(new Set(known))
})

test('each pattern has an explanation, and each integer has both limits', () => {
  for (const [path, { pattern, type, minimum, maximum, minLength = 1 }] of PARTS) {
    if (pattern) expect(explainPattern(path), path).toBeDefined()
    if (type === 'integer') expect([minimum, maximum], path).not.toContain(undefined)
    expect(minLength, path).toBe(1)
  }
})

test('a rule with nested loops skips an unchanged value, because it would delay each write of the status', () => {
  const nested = PARTS.flatMap(([, schema]) => schema['x-kubernetes-validations'] ?? []).filter(({ rule }) =>
    /\.all\(.*\.exists/s.test(rule),
  )
  expect(nested).not.toEqual([])
  for (const { rule, optionalOldSelf } of nested) {
    expect(rule).toContain('oldSelf.hasValue() && self == oldSelf.value() ||')
    // Without this, the API server would skip the rule for a new object.
    expect(optionalOldSelf, rule).toBe(true)
  }
})

test.each([
  [{}, true],
  [{ a: null }, true],
  [{ a: {} }, true],
  [{ a: { b: 1 } }, true],
  [{ a: { b: 0 } }, false],
  [{ a: { b: false } }, false],
])('an optional field uses its default only when it is missing: %j', (value, holds) => {
  const rules = [{ rule: 'self.?a.?b.orValue(1) == 1', message: 'broken' }]
  expect(findBrokenRules(rules, value)).toEqual(holds ? [] : rules)
})
