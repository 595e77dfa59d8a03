import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { fill } from '../../../../controllers/logins/secret/placeholders.ts'
import { codeOf } from '../../../support/pages/code.ts'

const PAIR = { username: '{host}@', password: 'hunter2' }

test.each([
  [
    'mysql://{username}:{password}@{host}:{port}/{dbname}',
    'mariadb://db/shop',
    'mysql://%7Bhost%7D%40:hunter2@db:3306/shop',
  ],
  ['{username}', undefined, '{host}@'],
  ['user={rawUsername} password={password}', undefined, 'user={host}@ password=hunter2'],
  ['{"port": {port}, "more": {}}', 'postgresql://db:6432', '{"port": 6432, "more": {}}'],
  ['{}', undefined, '{}'],
  ['{host}:{port}', 'mysql://[fd00::1]', '[fd00::1]:3306'],
  ['{host}', 'mysql://[fd00::1]', 'fd00::1'],
  ['/{dbname}', 'mysql://db/a%2Fb', '/a%2Fb'],
  ['{dbname}', 'mysql://db/a%2Fb', 'a/b'],
  ['{host}', undefined, undefined],
  ['{host}/{dbname}', 'mysql://db', undefined],
  ['{port}', 'amqp://broker', undefined],
])('%s with the address %s is %s', (template, address, expected) => {
  expect(fill(template, PAIR, address)).toBe(expected)
})

test("the manual's key for .NET is filled", () => {
  const { DOTNET } = parse(codeOf('#connecting-dotnet-key'))
  expect(fill(DOTNET, { username: 'web-a', password: 'hunter2' }, 'mariadb://db/shop')).toBe(
    'Server=db;Port=3306;Database=shop;User ID=web-a;Password=hunter2',
  )
})
