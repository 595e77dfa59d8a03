import { expect, test } from 'vitest'
import { decodeFile } from '../../../src/k8s/node-files.ts'
import { parseManifests, parseSettings } from '../../../src/k8s/node-yaml.ts'

const TEXT = 'name: Jürgen\r\n'

test.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${TEXT}`)],
  ['UTF-16LE', Buffer.from(`\ufeff${TEXT}`, 'utf16le')],
  ['UTF-16BE', Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16()],
])('decodes %s', (_what, bytes) => {
  expect(decodeFile(bytes)).toBe(TEXT)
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
