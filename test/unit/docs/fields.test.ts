/** The resources' pages agree with the schemas and the examples. */
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { findRefusals } from '../../../src/cli/check/crd/validate.ts'
import { isObject } from '../../../src/core/json.ts'
import type { Anything } from '../../support/kube.ts'
import { blocksOf, codeOf } from '../../support/pages/code.ts'
import { keysOf, readObjects, readPage, readText } from '../../support/pages/page.ts'

const { schemas } = JSON.parse(await readText('src/handlers/openapi.json')).components
const [crd] = await readObjects('deploy/logins/crd.yaml')
const [setCrd] = await readObjects('deploy/operator/crd.yaml')

/** The paths of the fields that have no fields themselves, such as `status.history[].at`. */
function leavesOf(schema: Anything, path: string): readonly string[] {
  const reference = (schema.allOf?.[0] ?? schema).$ref
  if (reference) return leavesOf(schemas[reference.split('/').at(-1)], path)
  if (schema.items) return leavesOf(schema.items, `${path}[]`).map((leaf) => leaf.replace(/\[\]$/, ''))
  if (!schema.properties) return [path]
  return Object.entries(schema.properties).flatMap(([name, field]) => leavesOf(field, `${path}.${name}`))
}

const SCHEMAS = {
  credential: schemas['io.cozystack.core.v1alpha1.Credential'],
  request: schemas['io.cozystack.core.v1alpha1.CredentialRequest'],
  login: crd.spec.versions[0].schema.openAPIV3Schema,
  accountSet: setCrd.spec.versions[0].schema.openAPIV3Schema,
}

test.each([
  ['docs/credentials.md#the-credentials-fields', SCHEMAS.credential],
  ['docs/credentials.md#the-credentialrequest', SCHEMAS.request],
  ['docs/logins.md', SCHEMAS.login],
  ['docs/account-sets.md', SCHEMAS.accountSet],
])('%s has every field of the schema, and no other', async (path, schema) => {
  const listed = keysOf(await readPage(path), 'field', 'meaning')
  expect(listed.toSorted()).toEqual(fieldsOf(schema).toSorted())
})

function fieldsOf({ properties }: Anything): readonly string[] {
  const { apiVersion: _version, kind: _kind, metadata: _metadata, ...own } = properties
  return Object.entries(own).flatMap(([name, schema]) => leavesOf(schema, name))
}

/** The paths of the values in an object, written like those of a schema. */
function pathsIn(value: unknown, path: string): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item) => pathsIn(item, `${path}[]`))
  if (!isObject(value)) return [path]
  return Object.entries(value).flatMap(([name, field]) => pathsIn(field, `${path}.${name}`))
}

test.each([
  ['#credentials-sample', SCHEMAS.credential],
  ['#credentials-response', SCHEMAS.request],
  ['#logins-status', SCHEMAS.login],
] as const)('the sample %s shows only fields of the schema', (id, schema) => {
  const { spec = {}, status } = parse(codeOf(id))
  const shown = [...pathsIn(spec, 'spec'), ...pathsIn(status, 'status')]
  expect(fieldsOf(schema)).toEqual(expect.arrayContaining(shown))
})

test('docs/logins.md shows the Login and the variable of its example', async () => {
  const [, login, deployment] = await readObjects('examples/logins/shop.yaml')
  const [{ env }] = deployment.spec.template.spec.containers
  expect(parse(codeOf('#logins-example'))).toEqual(login)
  expect(parse(codeOf('#logins-example-variable'))).toEqual({ env })
})

test.each(['#logins-without-restarts', '#logins-secret-data', '#rotation-copied-secret'] as const)(
  'a Login with the fields of %s is valid',
  (id) => {
    const login = parse(codeOf('#logins-example'))
    const spec = { ...login.spec, ...parse(codeOf(id)).spec }
    expect(findRefusals('Login', { ...login, spec })).toEqual([])
  },
)

test('docs/accounts.md shows the Secret and the role of its example', async () => {
  const example = await readText('examples/any-cluster/postgres.yaml')
  for (const block of blocksOf('#accounts-example')) expect(example).toContain(block)
})
