import { expect, test } from 'vitest'
import { readText } from '../../../support/pages/page.ts'
import { check } from '../../../support/processes/check.ts'

const [DEFINITION = '', RELEASE = ''] = (await readText('examples/local-development/broker.yaml')).split(
  '---\n',
)

const definition = (when: string, schema: object) =>
  `${DEFINITION.replace('"{}"', `'${JSON.stringify(schema)}'`)}      - { kind: Static, name: mirror, when: ${when} }\n`

const open = (properties: object) => ({ properties, 'x-kubernetes-preserve-unknown-fields': true })
const SCHEMA = open({ mirror: open({ enabled: { type: 'boolean' } }), extra: { type: 'object' } })

test.each([
  ['mirror.enable', 'did you mean mirror.enabled?'],
  ['miror.enabled', 'did you mean mirror.enabled?'],
  ['extra.enabled', 'correct the name, or add the field to the schema'],
])('warns about when: %s, which the schema allows but does not describe', async (when, remedy) => {
  const { code, stdout } = await check([definition(when, SCHEMA)])
  expect(code).toBe(0)
  expect(stdout).toContain(
    `warning: spec.credentials.accounts[2].when: openAPISchema has no field "${when}". An absent setting counts as true, so the account exists: ${remedy}`,
  )
})

test('without a schema, warns if a release has a setting with a similar name', async () => {
  const { code, stdout } = await check(
    [definition('mirror.enable', {})],
    `${RELEASE}    mirror: {enabled: false}`,
  )
  expect(code).toBe(0)
  expect(stdout).toMatch(
    /"broker-jobs": warning: spec.values has "mirror.enabled", but .* is "mirror.enable"/,
  )
})

test.each([
  ['the schema describes it', 'mirror.enabled', SCHEMA, 'mirror: {enable: true}'],
  ['the platform sets it', '_cluster.mirror', SCHEMA, ''],
  ['the release sets it', 'mirror.enabled', {}, 'mirror: {enable: true, enabled: false}'],
  ['the similar value is not a boolean', 'tls', {}, 'ttl: 60'],
  ['the release has nothing similar', 'mirror.enabled', {}, 'mirror: {size: 1}'],
])('does not warn about a setting if %s', async (_, when, schema, values) => {
  const { code, stdout } = await check([definition(when, schema)], `${RELEASE}    ${values}`)
  expect([code, stdout]).toEqual([0, expect.not.stringContaining('warning')])
})
