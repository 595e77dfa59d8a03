import { expect, test } from 'vitest'
import { JSON_TYPE, negotiate } from '../../../../src/handlers/media-type.ts'
import { TABLE_TYPE as TABLE } from '../../../../src/handlers/table.ts'

test.each([
  [' ', JSON_TYPE],
  ['APPLICATION/JSON', JSON_TYPE],
  ['application/json;as=Table;v=v1beta1;g=meta.k8s.io,application/json', JSON_TYPE],
  [`application/json,${TABLE}`, JSON_TYPE],
  [`${TABLE};q=0.4,application/json;q=0.5`, JSON_TYPE],
  [`${TABLE};q=0,*/*;q=0.1`, JSON_TYPE],
  [' application/json ; g="meta.k8s.io" ; v=v1 ; as=Table ', TABLE],
  [`text/html,application/json;q=0.999,${TABLE}`, TABLE],
  ['application/json;as=Table', undefined],
  ['application/json;as=Table;v=v1;g=example.org', undefined],
  ['application/json;as=Pony;v=v1;g=meta.k8s.io', undefined],
  ['*/*;as=Table;v=v1;g=meta.k8s.io', undefined],
  ['application/json;q=0.000', undefined],
  [',', undefined],
])('Accept %j gets %s', (accept, value) => {
  const failure = { reason: 'not_acceptable', served: [JSON_TYPE, TABLE] }
  expect(negotiate(accept, TABLE)).toMatchObject(value ? { value } : { failure })
})
