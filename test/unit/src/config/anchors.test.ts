import { expect, test } from 'vitest'
import { readConfig } from '../../../../src/config/config.ts'
import { DEFAULT_NAMES, releaseFor, sourceFor } from '../../../../src/platform/trust-anchor/names.ts'

const ON = { MINTONCE_TRUST_ANCHORS: 'on' }
const anchorsOf = async (env: Readonly<Record<string, string>>) => (await readConfig(env)).anchors
const named = (table: unknown) => ({ ...ON, MINTONCE_TRUST_ANCHOR_NAMES: JSON.stringify(table) })

test.each([
  [{}, undefined],
  [{ MINTONCE_TRUST_ANCHORS: 'off' }, undefined],
  [ON, { labels: false, names: new Map() }],
  [
    { ...ON, MINTONCE_TRUST_ANCHOR_LABELS: 'on' },
    { labels: true, names: new Map() },
  ],
  [
    { ...ON, MINTONCE_TRUST_ANCHOR_NAMES: 'default' },
    { labels: false, names: DEFAULT_NAMES },
  ],
])('reads %j', async (env, expected) => {
  expect(await anchorsOf(env)).toEqual(expected)
})

test('a given table replaces the built-in one, and the key defaults to ca.crt', async () => {
  const table = { Kafka: { source: '{release}-tls' }, Queue: { source: 'ca.{release}.x', key: 'tls.crt' } }
  const names = Object.fromEntries((await anchorsOf(named(table)))?.names ?? [])
  expect(names).toEqual({ ...table, Kafka: { ...table.Kafka, key: 'ca.crt' } })
})

test.each<readonly [string, Readonly<Record<string, string>>]>([
  ['MINTONCE_TRUST_ANCHORS', { MINTONCE_TRUST_ANCHORS: 'true' }],
  ['MINTONCE_TRUST_ANCHOR_LABELS', { ...ON, MINTONCE_TRUST_ANCHOR_LABELS: '1' }],
  ['MINTONCE_TRUST_ANCHOR_LABELS', { MINTONCE_TRUST_ANCHOR_LABELS: 'on' }],
  ['MINTONCE_TRUST_ANCHOR_NAMES', { MINTONCE_TRUST_ANCHOR_NAMES: 'default' }],
  ...[
    [],
    {},
    'defaults',
    { Postgres: '{release}-ca' },
    { Postgres: { source: '{release}-ca', keys: 'ca.crt' } },
    { Postgres: { source: 'the-ca' } },
    { Postgres: { source: '{release}' } },
    { Postgres: { source: '{release}.tenant-ca' } },
    { Postgres: { source: '{release}-{release}' } },
    { Postgres: { source: '{Release}-ca' } },
    { Postgres: { source: '../{release}' } },
    { Postgres: { source: '{release}-ca', key: '' } },
    { Postgres: { source: '{release}-ca', key: 'ca.crt/../ca.key' } },
    { postgres: { source: '{release}-ca' } },
    { Postgres: { source: '{release}-ca' }, 'Maria DB': { source: '{release}-ca' } },
  ].map((table) => ['MINTONCE_TRUST_ANCHOR_NAMES', named(table)] as const),
])('rejects and names an invalid %s: %j', async (variable, env) => {
  await expect(readConfig(env)).rejects.toThrow(new RegExp(`^bad configuration:\n {2}${variable}: [^\n]+$`))
})

test('a pattern maps a release to its Secret and back', () => {
  const rule = { source: 'a-{release}-ca', key: 'ca.crt' }
  expect(sourceFor(rule, '$&')).toBe('a-$&-ca')
  expect(releaseFor(rule, 'a-postgres-x-ca')).toBe('postgres-x')
  for (const name of ['a--ca', 'a-ca', 'a-x-c', 'b-x-ca', 'a-X-ca', 'a--x-ca', '']) {
    expect(releaseFor(rule, name), name).toBeUndefined()
  }
})
