import { expect, test } from 'vitest'
import { addressTemplates, parseServerAddress } from '../../../../src/core/server-address.ts'

test.each([
  ['postgresql://orders.db.svc:6432/app', { host: 'orders.db.svc', port: 6432, database: 'app' }],
  ['mariadb://shop/my%20app?ssl=true', { host: 'shop', port: 3306, database: 'my app' }],
  ['mysql://[fd00::1]', { host: 'fd00::1', port: 3306, database: '' }],
  ['postgresql://orders/app?password=secret', { database: 'app', rest: 'orders/app' }],
  ['mysql://orders/app?PWD=secret&ssl=true&password=&a=b', { rest: 'orders/app?ssl=true&a=b' }],
  ['rediss://cache', { host: 'cache', port: undefined, database: '' }],
])('%s is an address', (text, parts) => {
  expect(parseServerAddress(text)).toMatchObject(parts)
})

test.each([
  '',
  'orders:5432',
  'postgresql://web:secret@orders/app',
  'postgresql://web:12/secret@orders/app',
  'postgresql://web:12?password=secret@orders/app',
  'postgresql://-oProxyCommand/app',
  'postgresql://orders:0',
  'postgresql://orders:65536',
  'postgresql://orders/app\n',
  'postgresql://orders/a%0Ab',
  'postgresql://orders/%zz',
  'postgresql://orders/%7Bpassword%7D',
  'postgresql://orders/app?x={password}',
  `postgresql://${'a'.repeat(1024)}`,
])('%j is not an address', (text) => {
  expect(parseServerAddress(text)).toBeUndefined()
})

test.each([
  [
    'postgres://db?sslmode=require',
    'jdbc:postgresql://db/?sslmode=require&password={password}&user={username}',
  ],
  ['mysql://db:3307/app', 'jdbc:mysql://db:3307/app?password={password}&user={username}'],
  ['rediss://cache:6380', undefined],
])('converts %s to a JDBC URL', (text, uri) => {
  expect(addressTemplates(text)['jdbc-uri']).toBe(uri)
})
