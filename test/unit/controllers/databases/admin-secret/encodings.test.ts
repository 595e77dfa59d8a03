/** `kubectl create secret --from-file` stores a file's bytes, in whatever encoding the editor or shell chose. */
import { describe, expect, test } from 'vitest'
import {
  findLegacyDatabaseName,
  findLegacyUsername,
} from '../../../../../controllers/databases/admin-secret/credentials.ts'
import { readEndpoint } from '../../../../../controllers/databases/admin-secret/endpoint.ts'
import { readClientCa } from '../../../../../controllers/operator/kubernetes/client-ca.ts'
import type { ServerSpec } from '../../../../../src/k8s/crds/account-set.ts'
import type { Anything } from '../../../../support/kube.ts'
import { AUTHORITIES } from '../../../../support/samples/authorities.ts'

type Values = Readonly<Record<string, string | Buffer>>

const BOM = '\ufeff'
const utf16 = (text: string) => Buffer.from(BOM + text, 'utf16le')
const ENCODINGS: Readonly<Record<string, (text: string) => Buffer>> = {
  'UTF-8 with a byte order mark': (text) => Buffer.from(BOM + text),
  'UTF-8 with two byte order marks': (text) => Buffer.from(BOM + BOM + text),
  'UTF-16LE': utf16,
  'UTF-16BE': (text) => utf16(text).swap16(),
  'UTF-16LE without a byte order mark': (text) => Buffer.from(text, 'utf16le'),
  'UTF-16BE without a byte order mark': (text) => Buffer.from(text, 'utf16le').swap16(),
}

const SERVER: ServerSpec = { engine: 'postgresql', adminSecret: 'admin' }
const KEYS = { username: 'admin', password: 'hunter2', host: 'pg.test', port: '5433', dbname: 'orders' }
const URI = 'postgresql://admin:hunter2@pg.test:5433/orders'
const { first, second } = AUTHORITIES

const secretOf = (values: Values): Anything => ({
  metadata: { namespace: 'db', name: 'admin' },
  data: Object.fromEntries(
    Object.entries(values).map(([key, value]) => [key, Buffer.from(value).toString('base64')]),
  ),
})

function read(values: Values) {
  const set: Anything = { metadata: { namespace: 'db', name: 'orders' }, spec: { server: SERVER } }
  return readEndpoint(set, secretOf(values))
}

function passwordsOf(values: Values) {
  const { password, otherPasswords = [] } = read(values)
  return [password, ...otherPasswords]
}

describe.each(Object.entries(ENCODINGS))('%s', (_name, encode) => {
  test.each<[string, Readonly<Record<string, string>>]>([
    ['username', KEYS],
    ['host', KEYS],
    ['port', KEYS],
    ['dbname', KEYS],
    ['dbname', { ...KEYS, dbname: '*' }],
    ['dbname', { ...KEYS, dbname: 'orders\r\n' }],
    ['PGUSER', { PGUSER: 'admin', PGPASSWORD: 'hunter2', PGHOST: 'pg.test' }],
    ['uri', { uri: URI }],
    ['DATABASE_URL', { DATABASE_URL: `${URI}\r\n` }],
    ['json', { json: JSON.stringify(KEYS) }],
    ['ca.crt', { ...KEYS, 'ca.crt': first }],
    ['tls.crt', { ...KEYS, 'tls.crt': first, 'tls.key': 'key' }],
    ['tls.key', { ...KEYS, 'tls.crt': first, 'tls.key': 'key' }],
  ])('%s gives the same endpoint as plain UTF-8 (%#)', (key, values) => {
    expect(read({ ...values, [key]: encode(values[key] ?? '') })).toEqual(read(values))
  })

  test('the decoded password is tried', () => {
    expect(passwordsOf({ ...KEYS, password: encode('hunter2') })).toContain('hunter2')
  })

  test('a CA bundle that was concatenated from two files has both certificates', async () => {
    const values = { ...KEYS, 'ca.crt': Buffer.concat([encode(first), encode(second)]) }
    const server: ServerSpec = { ...SERVER, clientTLS: { mode: 'verify-ca' } }
    expect(read(values).tls.ca).toBe(first + second)
    expect(await readClientCa(server, secretOf(values), async () => undefined)).toEqual({
      pem: first + second,
    })
  })
})

test.each<[string, Values, readonly string[]]>([
  ['it starts with a byte order mark', { ...KEYS, password: `${BOM}hunter2` }, [`${BOM}hunter2`, 'hunter2']],
  ['a key in UTF-16 has another one', { uri: URI, password: utf16('other') }, ['hunter2', 'other']],
  [
    'the superuser has two',
    { ...KEYS, username: 'postgres', password: `${BOM}one`, 'postgres-password': `${BOM}two` },
    [`${BOM}one`, `${BOM}two`, 'one', 'two'],
  ],
])('the password that 0.5.0 sent is tried first when %s', (_name, values, expected) => {
  expect(passwordsOf(values)).toEqual(expected)
})

test.each([
  ['truncated UTF-16', utf16('admin').subarray(0, -1)],
  ['UTF-32', Buffer.from([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0])],
])('rejects a username in %s', (_name, username) => {
  expect(() => read({ ...KEYS, username })).toThrow('its key username is empty or is not UTF-8 text')
})

test.each<[string, Values, Partial<ServerSpec>, string | undefined]>([
  ['a byte order mark', { ...KEYS, dbname: `${BOM}orders\r\n` }, {}, `${BOM}orders`],
  ['UTF-16 next to a URI', { uri: URI, dbname: utf16('other') }, {}, 'orders'],
  ['a clean name', KEYS, {}, undefined],
  ['UTF-16, which 0.5.0 ignored', { ...KEYS, dbname: utf16('orders') }, {}, undefined],
  ['a Secret that 0.5.0 rejected', { uri: BOM + URI }, {}, undefined],
  ['spec.server.database', { ...KEYS, dbname: `${BOM}orders` }, { database: 'orders' }, undefined],
])('the legacy database name with %s', (_name, values, server, expected) => {
  expect(findLegacyDatabaseName({ ...SERVER, ...server }, secretOf(values))).toBe(expected)
})

test('the legacy username keeps its byte order mark', () => {
  expect(findLegacyUsername(SERVER, secretOf({ ...KEYS, username: `${BOM}admin` }))).toBe(`${BOM}admin`)
  expect(findLegacyUsername(SERVER, secretOf(KEYS))).toBeUndefined()
})
