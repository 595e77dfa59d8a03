import { createHash } from 'node:crypto'
import { beforeAll, describe, expect, test } from 'vitest'
import { toAccountName } from '../../src/credentials/naming.ts'
import { generatePassword } from '../../src/credentials/password.ts'
import { deriveStored } from '../../src/formats/derive.ts'
import type { Format } from '../../src/formats/format.ts'
import { noSalt } from '../../src/formats/format.ts'
import { formats } from '../../src/formats/index.ts'
import { referencesTo, withValuesReferences } from '../../src/platform/accounts/values-from.ts'
import { sized } from '../support/soak.ts'
import { type Composed, type Composition, fluxValues } from '../support/tools/flux-values.ts'

/** Values as helm-controller composes them, with its own code: `github.com/fluxcd/pkg/chartutil`. */

const RELEASE = 'clickhouse-events'
const PATH = '_accounts'
const deps = { randomBytes: (length: number) => crypto.getRandomValues(new Uint8Array(length)) }
const encode = (text: string) => Buffer.from(text).toString('base64')
const keyOf = (username: string) => `u${createHash('sha256').update(username).digest('hex')}`

interface Wiring {
  readonly valuesPath?: string
  readonly values?: object
  readonly before?: readonly object[]
  readonly secrets?: Composition['secrets']
}

/** A release whose users have these stored values, wired as the function wires it. */
async function wiredWith(
  stored: ReadonlyMap<string, string>,
  { valuesPath = PATH, values = {}, before = [], secrets = {} }: Wiring = {},
): Promise<Composition> {
  const accounts = [...stored.keys()].map((username, index) => ({
    username,
    name: { release: RELEASE, account: toAccountName(username) },
    // Two usernames of one table may map to one name; in a release they may not.
    secretName: `${RELEASE}.n${index}.account`,
  }))
  const ours = accounts.map(({ username, secretName }) => {
    const data = { username: encode(username), password: encode(stored.get(username) ?? '') }
    return [secretName, data] as const
  })
  return {
    values,
    valuesFrom: withValuesReferences(before, referencesTo(accounts, valuesPath), RELEASE),
    secrets: { ...secrets, ...Object.fromEntries(ours) },
  }
}

const expected = (stored: ReadonlyMap<string, string>) =>
  Object.fromEntries([...stored].map(([username, value]) => [keyOf(username), value]))

const compose = async (composition: Composition): Promise<Composed | undefined> =>
  (await fluxValues([composition]))[0]

beforeAll(() => fluxValues([]))

/** Without those that store passwords, which no chart is given. */
const wireable = [...formats.values()].filter(
  ({ storesPlaintext, neverInValues }) => !storesPlaintext && !neverInValues,
)

describe('a minted value reaches the chart unchanged', () => {
  test('the cases include the formats of the SQL engines', () => {
    expect(wireable.map(({ name }) => name)).toEqual(
      expect.arrayContaining(['scram-sha-256', 'mysql-native', 'caching_sha2_password', 'sha256']),
    )
  })

  const count = sized({ usual: 20, soak: 100 })

  test.each(wireable.map((format) => [format.name, format] as const))(
    `for ${count} values in the format %s`,
    async (_, format) => {
      const stored = new Map<string, string>()
      for (let index = 0; index < count; index += 1) {
        const username = `user-${index}`
        const value = await deriveStored(format, { username, password: generatePassword(deps) }, deps, {
          valuesPath: PATH,
        })
        stored.set(username, value.ok ? value.value : '')
      }
      expect(new Set(stored.values()).size).toBe(count)
      expect(await compose(await wiredWith(stored))).toEqual({ values: { [PATH]: expected(stored) } })
    },
  )

  test.each(['a.b.c', '_a-b._c'])('under a nested path: %s', async (valuesPath) => {
    const stored = new Map([['etl', 'f'.repeat(64)]])
    const inner = valuesPath
      .split('.')
      .reduceRight<unknown>((value, name) => ({ [name]: value }), expected(stored))
    expect(await compose(await wiredWith(stored, { valuesPath }))).toEqual({ values: inner })
  })
})

test('only under the hash of the username, for any username', async () => {
  const usernames = [
    'etl',
    'ETL',
    'a.b',
    'a,b=c',
    'a=b',
    '{a,b}',
    '[0]',
    'a[0]',
    'a\\.b',
    '"a"',
    "'a'",
    '',
    ' ',
    'é',
    '😀',
    '$(x)',
    '$x',
    '{{ .Values }}',
    '../x',
    'true',
    'null',
    '0',
    '-',
    '__proto__',
    'constructor',
    'x'.repeat(63),
    '\u2028',
    '#',
    '&a',
    '*a',
    '!a',
  ]
  const stored = new Map(
    usernames.map((username, index) => [username, `${index.toString(16).padStart(63, 'f')}a`]),
  )
  expect(await compose(await wiredWith(stored))).toEqual({ values: { [PATH]: expected(stored) } })
})

/** A format that says yes to everything: what is left is the check of every value that reaches a chart. */
const anything: Format = {
  name: 'anything',
  storesPlaintext: false,
  canonical: /^/,
  derive: async ({ username }) => username,
  readSalt: noSalt,
}

const derive = (value: string) =>
  deriveStored(anything, { username: value, password: 'p'.repeat(32) }, deps, { valuesPath: PATH })

const NOT_ARRIVING = [
  'x,_namespace.host=evil',
  'a,b',
  '{a,b}',
  '{}',
  'a\\b',
  'a\\,b',
  'true',
  'false',
  'null',
  'True',
  'TRUE',
  'Null',
  'NULL',
  'FALSE',
  '0',
  '7',
  '1234',
  '-1',
  '+1',
  '9223372036854775807',
  "'a'",
  '"a"',
  "'",
  '"',
  "''",
  '',
  ',',
  '\\',
]

describe('a value that would not reach the chart unchanged', () => {
  test('is misread or rejected by Flux', async () => {
    const composed = await fluxValues(
      await Promise.all(NOT_ARRIVING.map((value) => wiredWith(new Map([['etl', value]])))),
    )
    const arrived = NOT_ARRIVING.filter((value, index) => isExactly(composed[index], value))
    // Only the empty string arrives unchanged. It is rejected anyway, because an engine could read it as "no password".
    expect(arrived).toEqual([''])
  })

  test.each(NOT_ARRIVING)('is never stored: %j', async (value) => {
    expect(await derive(value)).toMatchObject({ ok: false, failure: { reason: 'value_not_canonical' } })
  })
})

const isExactly = (composed: Composed | undefined, value: string): boolean =>
  composed !== undefined &&
  'values' in composed &&
  JSON.stringify(composed.values) === JSON.stringify({ [PATH]: { [keyOf('etl')]: value } })

test('every accepted value reaches the chart, including all values of one and two characters', async () => {
  const ascii = Array.from({ length: 0x7f - 0x20 }, (_, index) => String.fromCharCode(0x20 + index))
  const shapes = [
    '00012',
    '1e5',
    '0x10',
    '1.5',
    '-1.5',
    '.5',
    '1_000',
    '.inf',
    '.NaN',
    'yes',
    'no',
    'on',
    'off',
    '~',
    'y',
    'n',
    '2026-10-02',
    '12:30:45',
    '=',
    '==',
    'a=b',
    '-',
    '--',
    '*',
    '*a',
    ':',
    'a:',
    '$',
    '$a',
    '/',
    '0o7',
    '0b1',
    'undefined',
    '99999999999999999999999999',
    '+',
    '1-1',
  ]
  const candidates = [...new Set([...ascii, ...ascii.flatMap((a) => ascii.map((b) => a + b)), ...shapes])]
  const derived = await Promise.all(candidates.map(derive))
  const accepted = candidates.filter((_, index) => derived[index]?.ok)
  expect(accepted.length).toBeGreaterThan(1000)
  // A user for each: one composition of them all.
  const stored = new Map(accepted.map((value, index) => [`user-${index}`, value]))
  expect(await compose(await wiredWith(stored))).toEqual({ values: { [PATH]: expected(stored) } })
})

describe('other sources of values', () => {
  const others = {
    'cozystack-values': { 'values.yaml': encode('_namespace: {host: example.org}\nreplicas: 3\n') },
    patch: { value: encode('7') },
  }
  const before = [
    { kind: 'Secret', name: 'cozystack-values' },
    { kind: 'Secret', name: 'patch', valuesKey: 'value', targetPath: 'resources.cpu' },
    { kind: 'Secret', name: 'not-there', optional: true },
  ]
  const stored = new Map([['etl', 'a'.repeat(64)]])

  test('keep their effect', async () => {
    const values = { users: { etl: {} }, resources: { memory: '1Gi' }, replicas: 5 }
    expect(await compose(await wiredWith(stored, { values, before, secrets: others }))).toEqual({
      values: {
        _namespace: { host: 'example.org' },
        users: { etl: {} },
        resources: { memory: '1Gi', cpu: 7 },
        replicas: 5,
        [PATH]: expected(stored),
      },
    })
  })

  test('are not overridden by a stale or misplaced entry for an account', async () => {
    const stale = [
      { kind: 'Secret', name: `${RELEASE}.gone.account`, valuesKey: 'password', targetPath: `${PATH}.u00` },
      { kind: 'Secret', name: `${RELEASE}.n0.account`, valuesKey: 'password', targetPath: '_namespace.host' },
    ]
    expect(
      await compose(await wiredWith(stored, { before: [...stale, ...before], secrets: others })),
    ).toEqual({
      values: {
        _namespace: { host: 'example.org' },
        resources: { cpu: 7 },
        replicas: 3,
        [PATH]: expected(stored),
      },
    })
  })
})

test('a missing Secret stops Flux from rendering the chart without the account', async () => {
  const composition = await wiredWith(new Map([['etl', 'a'.repeat(64)]]))
  expect(await compose({ ...composition, secrets: {} })).toEqual({
    error: expect.stringContaining(`${RELEASE}.n0.account`),
  })
})

describe('an inline value at the path of a verifier', () => {
  const stored = new Map([['etl', 'a'.repeat(64)]])

  test.each([
    ['another value', 'mine'],
    ['null', null],
    ['a map', { x: 1 }],
  ])('is overridden if it is %s', async (_, mine) => {
    const values = { [PATH]: { [keyOf('etl')]: mine } }
    expect(await compose(await wiredWith(stored, { values }))).toEqual({
      values: { [PATH]: expected(stored) },
    })
  })

  // Such a path begins with an underscore, which tenants cannot set.
  test.each([
    ['a text', 'x'],
    ['null', null],
    ['a list', []],
  ])('stops Flux if its parent is %s', async (_, mine) => {
    expect(await compose(await wiredWith(stored, { values: { [PATH]: mine } }))).toHaveProperty('error')
  })
})
