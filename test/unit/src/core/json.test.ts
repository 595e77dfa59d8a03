import { expect, test } from 'vitest'
import { isSameJson, parseJson, shapeOf } from '../../../../src/core/json.ts'

test.each([
  ['{"a":{"x":[1,{"y":2,"z":3}],"w":null}}', '{"a":{"w":null,"x":[1,{"z":3,"y":2}]}}', true],
  ['{"10":1,"9":2,"a":3}', '{"a":3,"9":2,"10":1}', true],
  ['{"__proto__":1,"a":2}', '{"a":2,"__proto__":1}', true],
  ['invalid', 'invalid', true],
  ['invalid', 'null', false],
  ['{"a":1}', '{"a":1,"b":null}', false],
  ['{"a":1}', '{"a":"1"}', false],
  ['[1,2]', '[2,1]', false],
  ['null', '{}', false],
  ['{"a":{"__proto__":1}}', '{"a":{}}', false],
  ['{"a":["b"]}', '{"a":{"0":"b"}}', false],
  ['"\\u00e9"', '"e\\u0301"', false],
])('%s and %s are the same: %s', (a, b, isSame) => {
  expect(isSameJson(parseJson(a), parseJson(b))).toBe(isSame)
})

test('inherited fields do not count', () => {
  expect(isSameJson(Object.create({ a: 1 }), {})).toBe(true)
})

test('measuring JSON ignores what is inside strings', () => {
  expect(shapeOf(Buffer.from(JSON.stringify({ a: ['"[[,', '\\'], b: {} })))).toEqual({ depth: 2, values: 7 })
})
