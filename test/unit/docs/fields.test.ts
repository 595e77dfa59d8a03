/** The guides' samples agree with the schemas and the examples. */
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { findRejections } from '../../../cli/shared/manifests/crd/validate.ts'
import { fieldsOf } from '../../../dev/reference/fields.ts'
import { KINDS } from '../../../dev/reference/schemas.ts'
import { isObject } from '../../../src/core/json.ts'
import { blocksOf, codeOf } from '../../support/pages/code.ts'
import { readObjects, readText } from '../../support/pages/page.ts'

/** The paths of the values in an object, written like those of a schema. */
function pathsIn(value: unknown, path: string): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item) => pathsIn(item, `${path}[]`))
  if (!isObject(value)) return [path]
  return Object.entries(value).flatMap(([name, field]) => pathsIn(field, `${path}.${name}`))
}

test.each([
  ['#credentials-sample', KINDS.Credential],
  ['#credentials-response', KINDS.CredentialRequest],
  ['#logins-status', KINDS.Login],
] as const)('the sample %s shows only fields of the schema', (id, { schema }) => {
  const { spec = {}, status } = parse(codeOf(id))
  const shown = [...pathsIn(spec, 'spec'), ...pathsIn(status, 'status')]
  expect(fieldsOf(schema).map(({ path }) => path)).toEqual(expect.arrayContaining(shown))
})

test('docs/applications/logins-and-rotation.md shows the Login and the variable of its example', async () => {
  const [, login, deployment] = await readObjects('examples/getting-started/shop.yaml')
  const [{ env }] = deployment.spec.template.spec.containers
  expect(parse(codeOf('#logins-example'))).toEqual(login)
  expect(parse(codeOf('#logins-example-variable'))).toEqual({ env })
})

test.each([
  '#logins-without-restarts',
  '#logins-secret-data',
  '#rotation-copied-secret',
  '#rotation-flagger',
  '#rotation-session-timeout',
] as const)('a Login with the fields of %s is valid', (id) => {
  const login = parse(codeOf('#logins-example'))
  const spec = { ...login.spec, ...parse(codeOf(id)).spec }
  expect(findRejections('Login', { ...login, spec })).toEqual([])
})

test('docs/mint-service/accounts-and-engines.md shows the Secret and the role of its example', async () => {
  const example = await readText('examples/any-cluster/postgres.yaml')
  for (const block of blocksOf('#accounts-example')) expect(example).toContain(block)
})
