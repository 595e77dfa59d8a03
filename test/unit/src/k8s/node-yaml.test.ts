import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { decodeText } from '../../../../src/k8s/node-files.ts'
import { parseManifests, parseSettings } from '../../../../src/k8s/node-yaml.ts'

const TEXT = 'name: Jürgen\r\n'

test.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${TEXT}`)],
  ['UTF-16LE', Buffer.from(`\ufeff${TEXT}`, 'utf16le')],
  ['UTF-16BE', Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16()],
])('decodes %s', (_what, bytes) => {
  expect(decodeText(bytes)).toBe(TEXT)
})

test('settings may have merge keys and a trailing ---', () => {
  expect(parseSettings('a: &people {x: 1}\nb: {<<: *people}\n---\n')).toEqual({ a: { x: 1 }, b: { x: 1 } })
})

test.each([
  ['a: hunter2\n---\nb: 2', 'has 2 YAML documents'],
  ['a: 1\na: hunter2', 'line 2, column 1: this key appears twice'],
  ['a:\n\tb: hunter2', 'indent with spaces'],
  ['a: 1\nhunter2\nb: 2', 'line 2, column 1: check the indentation'],
  ['a: *hunter2', 'an alias'],
  ['metadata: {name: {{ .Release.Name }}}', 'helm template'],
  ['a: hunter2\rb:\r  c: 2\r', 'a lone carriage return'],
  ['# a comment\ra: hunter2\r', 'a lone carriage return'],
  ['```yaml\na: hunter2\n```\n', 'line 1 is a Markdown fence'],
  ['Apply this\n\n```\na: hunter2\n```\n', 'line 3 is a Markdown fence'],
  ['a:\u00a0hunter2\nb: 2\n', 'line 1 has a no-break space'],
  ['a:\u00a0hunter2\nb:\u00a02\n', 'line 1 has a no-break space'],
  ['a:\n\u00a0\u00a0b: hunter2\n  c: 2\n', 'line 2 has a no-break space'],
])('explains what is wrong with %j without quoting it', (text, said) => {
  expect(() => parseSettings(text)).toThrow(said)
  expect(() => parseSettings(text)).not.toThrow(/hunter2|[A-Z]_[A-Z]/)
})

test('warns about names that kubectl would change', () => {
  const warnings: string[] = []
  parseManifests('users: {yes: {}, "on": {}, 7: {tls: yes}}\nlist: [{name: 007}]', (line) =>
    warnings.push(line),
  )
  expect(warnings).toEqual([
    'line 1: kubectl reads yes as true: quote it to keep the name',
    'line 2: kubectl reads 007 as 7: quote it to keep the name',
  ])
})

test('a no-break space is a warning in a key, and text anywhere else', () => {
  const warnings: string[] = []
  const text = 'metadata:\n\u00a0\u00a0name: a\nnote: |\n  \u00a0b\n  ```\n'
  const [document] = parseManifests(text, (line) => warnings.push(line))
  expect(warnings).toEqual([expect.stringContaining('line 2 has a no-break space')])
  expect(document).toHaveProperty('note', '\u00a0b\n```\n')
})

const parseQuietly = (text: string) => parseManifests(text, () => undefined)

// The expected values and keys are the output of `kubectl annotate --local -o json`, version 1.34.
test.each([
  ...'. e1 E1 .e1 -. ._5 _1 0x_ 0b2 0x1p3 3:30 1:2:3.5 12e4567 1.2.3 inf NaN yEs 2001-12-14'.split(' '),
  '0x1FFFFFFFFFFFFFFFF',
  '-0xFFFFFFFFFFFFFFFF',
])('reads %s as a string without a warning, as kubectl does', (text) => {
  const warnings: string[] = []
  const documents = parseManifests(`${text}: ${text}`, (line) => warnings.push(line))
  expect([documents, warnings]).toEqual([[{ [text]: text }], []])
})

test.each([
  ['y', true, 'true'],
  ['OFF', false, 'false'],
  ['010', 8, '8'],
  ['019', 19, '19'],
  ['0o17', 15, '15'],
  ['0X1f', 31, '31'],
  ['0b-101', -5, '-5'],
  ['0_', 0, '0'],
  ['-_1', -1, '-1'],
  ['-0.0', 0, '-0'],
  ['1.10', 1.1, '1.1'],
  ['.5e1_0', 5e9, '5e+09'],
  ['100000.0', 1e5, '100000'],
  ['1e6', 1e6, '1e+06'],
  ['0.00001', 0.00001, '1e-05'],
  ['1.23456789012', 1.23456789012, '1.2345679'],
  ['1e39', 1e39, '.inf'],
  ['9223372036854775807', 2 ** 63, '9223372036854775807'],
  ['18446744073709551616', 2 ** 64, '1.8446744e+19'],
  ['!!str 1', '1', '1'],
  ['!!float 1', 1, '1'],
  ['!!binary aGk=', 'hi', 'hi'],
])('reads %s as the value %j and the key %j, as kubectl does', (text, value, key) => {
  expect(parseQuietly(`${text}: ${text}`)).toEqual([{ [key]: value }])
})

test('ignores the tags of collections and a version directive, as kubectl does', () => {
  expect(parseQuietly('%YAML 1.1\n---\na: !!set {e1}\nb: !!omap [c: ~]')).toEqual([
    { a: { e1: null }, b: [{ c: null }] },
  ])
})

test.each(['b: .inf', 'b: .NaN', 'null: b', '~: b', '9223372036854775808: b'])(
  'rejects %j, as kubectl does',
  (line) => {
    expect(() => parseQuietly(`a: 1\n${line}`)).toThrow(
      /line 2, column \d: kubectl cannot convert .*quote it/,
    )
  },
)

test.each([
  [
    'block style',
    'kind: List\nitems:\n- a: 1\n- a: 2\n  b: [x]\n- a: |+\n    3\n\n- a: 4\n- a: 5\nmetadata: {}\n',
  ],
  [
    'comments',
    'items:\n  - {a: 1} # x\n    # y\n  - {a: 2}\n    # y\n\n  # z\n  - a: 3\n  # z\n  -\n    a: 4\n  # end\n',
  ],
  ['flow style', '{\n  items: [{a: 1}, {a: 2} , # x\n {a: 3}, {a: 4},\n ],\n  kind: "List",\n}'],
  ['items that are not objects', 'items: [{a: 1}, {a: 2}, 3, {a: 4}, a: 5, {a: 6}]'],
  ['an empty item', 'items:\n- a: 1\n- a: 2\n-\n- a: 4\n- a: 5\n'],
  ['an anchor in a later item', 'items:\n- a: 1\n- a: 2\n- a: &x 3\n- a: *x\n- a: *x\n- a: 6\n'],
  ['a nested List', 'items:\n- a: 1\n- items: [{b: 1}, {b: 2}, {b: 3}]\n- a: 3\n- a: 4\n'],
  [
    'a second List',
    '# x\nitems: [{a: 1}, {a: 2}, {a: 3}]\n---\nb: 1\n---\nitems: [{c: 1}, {c: 2}, {c: 3}]\n',
  ],
])('reads a List with %s as the YAML library does', (_, text) => {
  expect(parseQuietly(text)).toEqual(parseAllDocuments(text).map((document) => document.toJS()))
})

test.each([
  ['items:\n- a: 1\n- a: 2\n  a: 2\n- a: 3\n- a: 4\n', 'line 4, column 3: this key appears twice'],
  ['items: [{a: 1},\n {a: 2} {a: 3},\n {a: 4}, {a: 5}]', 'line 2,'],
  ['items: [{a: 1},\n, {a: 3},\n {a: 4}, {a: 5}]', 'line 2,'],
])('reports the position of an error within the List %j', (text, said) => {
  expect(() => parseQuietly(text)).toThrow(said)
})

test('accepts an anchor that is used 120 times', () => {
  const [document] = parseQuietly(`a: &a {x: 1}\nb:\n${'- *a\n- {<<: *a}\n'.repeat(60)}`)
  expect(document).toHaveProperty('b', Array(120).fill({ x: 1 }))
})

const nest = (use: (alias: string) => string) =>
  Array.from({ length: 40 }, (_, level) => `a${level + 1}: &a${level + 1} ${use(`*a${level}`)}\n`).join('')

test.each([
  ['nested aliases', nest((alias) => `[${alias}, ${alias}]`), '2 million keys and values'],
  ['nested merge keys', nest((alias) => `{<<: [${alias}, ${alias}]}`), '2 million keys and values'],
  ['a deep chain of aliases', nest((alias) => `${'['.repeat(20)}${alias}${']'.repeat(20)}`), '500 levels'],
  ['too many aliases', `b: [${'*a0,'.repeat(50_001)}]`, '50,000 aliases'],
  ['aliases of a long value', `b: &b ${'x'.repeat(2 ** 20)}\nc: [${'*b,'.repeat(33)}]`, '32 MiB'],
  [
    'nested aliases of a long key',
    `b: &b {? ${'ü'.repeat(2 ** 19)}}\nc: &c [*b, *b]\nd: [${'*c,'.repeat(16)}]`,
    '32 MiB',
  ],
])('names the limit for %s', (_, text, limit) => {
  expect(() => parseQuietly(`a0: &a0 {x: 1}\n${text}`)).toThrow(limit)
})

test.each([
  ['a: &a [*a]', 'line 1, column 8'],
  ['a: &a\n  b: {<<: *a}', 'line 2, column 11'],
  ['a: &a 1\nb: &a [*a]', 'line 2, column 8'],
])('rejects %j, whose value contains itself', (text, position) => {
  expect(() => parseQuietly(text)).toThrow(
    `${position}: this alias (*) is inside the value that it refers to`,
  )
})

test('an alias refers to an inner anchor that has the name of an outer one', () => {
  expect(parseQuietly('a: &a [&a 1, *a]')).toEqual([{ a: [1, 1] }])
})
