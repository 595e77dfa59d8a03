import { expect, test } from 'vitest'
import type { Anything } from '../../support/kube.ts'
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

/** On the page, `.name` is a sibling of the field before it. */
function expand(fields: readonly string[]): readonly string[] {
  let parent = ''
  return fields.map((field) => {
    if (field.startsWith('.')) return parent + field
    parent = field.slice(0, field.lastIndexOf('.'))
    return field
  })
}

test.each([
  ['credential', schemas['io.cozystack.core.v1alpha1.Credential']],
  ['credentialrequest', schemas['io.cozystack.core.v1alpha1.CredentialRequest']],
  ['login', crd.spec.versions[0].schema.openAPIV3Schema],
  ['accountset', setCrd.spec.versions[0].schema.openAPIV3Schema],
])('docs/api.md#%s has every field of the schema, and no other', async (anchor, { properties }) => {
  const { apiVersion: _version, kind: _kind, metadata: _metadata, ...own } = properties
  const fields = Object.entries(own).flatMap(([name, schema]) => leavesOf(schema, name))
  const listed = expand(keysOf(await readPage(`docs/api.md#${anchor}`), 'field', 'meaning'))
  expect(listed.toSorted()).toEqual(fields.toSorted())
})
