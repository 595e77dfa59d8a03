import { expect, test } from 'vitest'
import { safeMessage } from '../../../../controllers/databases/errors.ts'
import { findPrivilegeProblem, findUsernameProblem } from '../../../../controllers/databases/index.ts'
import { readMarker, writeMarker } from '../../../../controllers/databases/ownership-marker.ts'

const problem = (text: string | undefined) => (text === undefined ? undefined : expect.stringContaining(text))

test.each([
  ['postgresql', 'x'.repeat(63), undefined],
  ['postgresql', 'é'.repeat(32), '63 bytes'],
  ['postgresql', `a'"%@😀`, undefined],
  ['postgresql', 'pg_jane', 'reserved'],
  ['postgresql', 'public', 'reserved'],
  ['postgresql', 'a\0b', 'not printable'],
  ['postgresql', 'a\ud800', 'not printable'],
  ['mysql', '', 'empty'],
  ['mysql', 'é'.repeat(32), undefined],
  ['mysql', 'x'.repeat(33), '32 characters'],
  ['mysql', 'a😀', 'four bytes'],
  ['mysql', 'jane ', 'space'],
  ['mariadb', 'x'.repeat(129), '128 characters'],
  ['mariadb', 'system user', 'reserved'],
] as const)('on %s, validates the username %j', (engine, name, expected) => {
  expect(findUsernameProblem(engine, name)).toEqual(problem(expected))
})

test.each([
  ['mysql', 'select', undefined],
  ['mariadb', 'ALL PRIVILEGES', undefined],
  ['mysql', 'CREATE TEMPORARY TABLES', undefined],
  ['mysql', 'SUPER', 'not a privilege on a database'],
  ['mysql', 'GRANT OPTION', 'not a privilege on a database'],
  ['mariadb', 'SELECT ON *.* TO jane --', 'not a privilege on a database'],
  ['postgresql', 'SELECT', 'use role or memberOf'],
] as const)('on %s, validates the privilege %j', (engine, privilege, expected) => {
  expect(findPrivilegeProblem(engine, privilege)).toEqual(problem(expected))
})

test.each([
  ["near '0123456789abcdef' at line 1.", "near '***' at line 1"],
  ["near '456789ab", "near '***"],
  ['wrong: pw\nnext', 'wrong: *** next'],
])('redacts every part of a secret from the message %j', (message, expected) => {
  expect(safeMessage(new Error(message), ['0123456789abcdef', undefined, '', 'pw'])).toBe(expected)
})

test('parses an ownership marker and ignores other comments', () => {
  const marker = {
    owner: 'db/orders',
    passwordId: 'p',
    revokeId: 'r',
    role: 'app',
    rights: [{ memberOf: 'app' }],
  }
  expect(readMarker(writeMarker(marker))).toEqual(marker)
  for (const text of [null, 'for Jane', '[]', '{"mintonce":{"owner":1}}'])
    expect(readMarker(text)).toBeUndefined()
  expect(readMarker('{"mintonce":{"owner":"o","rights":[1,{"memberOf":2}]}}')).toEqual({
    owner: 'o',
    rights: [],
  })
})
