import { expect, test } from 'vitest'
import { decodeUtf8Value, linesOf, toHeaderLines, valuesOf } from '../../../../src/core/headers.ts'

test('keeps repeated header fields separate, including their commas', () => {
  const lines = linesOf(['X-Remote-Group', 'cn=db,ou=x', 'Host', 'a', 'x-remote-group', 'ops'])
  expect(valuesOf(lines, 'x-remote-group')).toEqual(['cn=db,ou=x', 'ops'])
  expect(lines.areJoined).toBe(false)
})

test('a name with underscores is a different header', () => {
  expect(valuesOf(linesOf(['X_Remote_User', 'admin']), 'x-remote-user')).toEqual([])
})

test('headers from the Fetch API are marked as joined', () => {
  const headers = new Headers([
    ['X-Remote-Group', 'a,b'],
    ['X-Remote-Group', 'c'],
  ])
  expect(toHeaderLines(headers)).toEqual({ lines: [['x-remote-group', 'a,b, c']], areJoined: true })
})

test.each([
  ['jane', 'jane'],
  [Buffer.from('Jürgen Größe 数据库').toString('latin1'), 'Jürgen Größe 数据库'],
  ['', ''],
])('%j was %j on the wire', (value, text) => {
  expect(decodeUtf8Value(value)).toBe(text)
})

test.each(['J\xfcrgen', '\xc3', '\xed\xa0\x80', '数'])('%j is not valid UTF-8', (value) => {
  expect(decodeUtf8Value(value)).toBeUndefined()
})
