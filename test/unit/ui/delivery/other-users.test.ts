import { expect, test } from 'vitest'
import { toOtherUsersCsv } from '../../../../src/ui/delivery/other-users.ts'
import type { AccountSet } from '../../../../src/ui/delivery/resources.ts'

const linesOf = (status: NonNullable<AccountSet['status']>) =>
  toOtherUsersCsv({
    metadata: { namespace: 'db', name: 'orders' },
    spec: { server: { engine: 'postgresql' } },
    status,
  }).split('\r\n')

test('the file has the stray users and the other users, as text', () => {
  const strayUsers = [{ username: 'joe', message: 'add its entry' }]
  expect(linesOf({ strayUsers, otherUsers: { count: 2, names: ['=1+1', 'a",\r\nb'] } })).toEqual([
    '\ufeff"Namespace","AccountSet","User","Kind","Message"',
    '"db","orders","joe","Stray","add its entry"',
    `"db","orders","'=1+1","Other",""`,
    '"db","orders","a"", b","Other",""',
    '',
  ])
})

test('the last row counts the users that the status does not name', () => {
  expect(linesOf({ otherUsers: { count: 4, names: ['app'] } }).slice(1)).toEqual([
    '"db","orders","app","Other",""',
    '"db","orders","","Other","3 more users not listed."',
    '',
  ])
})

test("the file names a user with another AccountSet's marker, even beyond the listed names", () => {
  const otherUsers = { count: 2, names: ['app'], orphaned: [{ name: 'web', accountSet: 'db/old' }] }
  expect(linesOf({ otherUsers }).slice(2)).toEqual([
    expect.stringMatching(/^"db","orders","web","Other",".*db\/old/),
    '',
  ])
})
