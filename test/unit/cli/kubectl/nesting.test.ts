/** test/control-plane/tools-postgresql.test.ts nests the real plugin. */
import { expect, test } from 'vitest'
import { type Environment, withAddressOptions } from '../../../../cli/kubectl/address-options.ts'
import { withOwnSettings, withoutOuterSettings } from '../../../../cli/kubectl/nesting.ts'
import { parseServerAddress } from '../../../../src/core/server-address.ts'

/** The environment of a command, for an account whose CA is in `caFile`. */
function mint(outer: Environment, caFile?: string, { prefix = 'DB_', query = '' } = {}): Environment {
  const tls = caFile ? ({ mode: 'verify-full', caFile } as const) : undefined
  const address = parseServerAddress(`postgresql://db${query}`)
  const prefixed = tls && { [`${prefix}SSLMODE`]: tls.mode, [`${prefix}SSLROOTCERT`]: caFile }
  const settings = { ...withAddressOptions({}, address, undefined, tls).env, ...prefixed }
  const { inherited } = withoutOuterSettings(outer, prefix, settings)
  const { env } = withAddressOptions(
    { ...inherited, PGPASSWORD: 'hunter2', ...prefixed },
    address,
    undefined,
    tls,
  )
  return withOwnSettings(env, inherited, prefix)
}

test('each of three nested commands gets its own CA', () => {
  expect(mint(mint(mint({}, '/a'), '/b'), '/c')).toMatchObject({ PGSSLROOTCERT: '/c', DB_SSLROOTCERT: '/c' })
})

const withOptions = (outer: Environment, query: string) => mint(outer, undefined, { query })

test('an account inherits no setting that requires nothing of the connection', () => {
  const outer = withOptions(
    {},
    '?options=-crole%3Dapp&sslmode=disable&sslrootcert=/a&channel_binding=disable',
  )
  expect(mint(outer)).toEqual({ PGPASSWORD: 'hunter2' })
})

// The user may have set the same value again between the two commands.
test.each([
  ['?sslmode=require', '', { PGSSLMODE: 'require' }],
  ['?sslmode=require', '?sslmode=disable', { PGSSLMODE: 'require' }],
  ['?sslmode=require', '?sslmode=verify-ca', { PGSSLMODE: 'verify-ca' }],
  ['?sslmode=verify-ca&sslrootcert=/a', '?sslmode=require', { PGSSLMODE: 'verify-ca', PGSSLROOTCERT: '/a' }],
  [
    '?sslmode=verify-full&sslrootcert=/a',
    '?sslmode=verify-ca&sslrootcert=/b',
    { PGSSLMODE: 'verify-full', PGSSLROOTCERT: '/b' },
  ],
  ['?channel_binding=require', '?channel_binding=prefer', { PGCHANNELBINDING: 'require' }],
  ['?sslrootcert=system', '', { PGSSLROOTCERT: 'system' }],
])('inside %s, an account with %j gets the stricter requirement', (outer, inner, expected) => {
  expect(withOptions(withOptions({}, outer), inner)).toMatchObject(expected)
})

test('a requirement also reaches a third command, and a program that is not built on libpq', () => {
  const expected = { PGSSLMODE: 'verify-full', DB_SSLMODE: 'verify-full', DB_SSLROOTCERT: '/a' }
  expect(mint(mint(mint({}, '/a')))).toMatchObject(expected)
})

test('unsetting the variables that the warning names leaves nothing of the outer account', () => {
  const outer = mint({}, '/a')
  const { stricter } = withoutOuterSettings(outer, 'DB_', {})
  const unset = Object.fromEntries(stricter.map((name) => [name, undefined]))
  expect(mint({ ...outer, ...unset })).toEqual({ PGPASSWORD: 'hunter2' })
})

test("the user's variable wins, whether it is set before or inside the outer command", () => {
  const own = { PGSSLROOTCERT: '/mine' }
  expect(mint(mint(own, '/a'), '/b')).toMatchObject(own)
  expect(mint(mint({ ...mint({}, '/a'), ...own }, '/b'), '/c')).toMatchObject(own)
})

test("the user's verify-full stays if the outer account has the same mode", () => {
  const own = { PGSSLMODE: 'verify-full' }
  expect(mint(mint(own, '/a'), undefined, { query: '?sslmode=disable' })).toMatchObject(own)
})

test('the variables of another prefix stay, until a command uses that prefix', () => {
  const both = mint(mint({}, '/a'), '/b', { prefix: 'TO_' })
  expect(both).toMatchObject({ DB_SSLROOTCERT: '/a', TO_SSLROOTCERT: '/b' })
  expect(mint({ ...both, DB_SSLMODE: undefined })).not.toHaveProperty('DB_SSLROOTCERT')
})

test('the record has no password', () => {
  expect(mint({}, '/a').KUBECTL_MINT_SETTINGS).not.toContain('hunter2')
})

test.each(['{', 'null', '[]', '{"PATH":"/bin"}'])('the record %s removes nothing', (record) => {
  const env = { KUBECTL_MINT_SETTINGS: record, PGSSLMODE: 'disable', PATH: '/bin' }
  expect(withoutOuterSettings(env, 'DB_', {}).inherited).toEqual(env)
})
