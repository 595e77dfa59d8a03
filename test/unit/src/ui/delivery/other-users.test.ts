import { expect, test } from 'vitest'
import type { AccountSetStatus } from '../../../../../src/k8s/crds/account-set.ts'
import { toOtherUsersCsv } from '../../../../../src/ui/delivery/other-users.ts'

const linesOf = (status: Partial<AccountSetStatus>) =>
  toOtherUsersCsv({
    metadata: { namespace: 'db', name: 'orders', uid: 'uid', generation: 1, resourceVersion: '1' },
    spec: { server: { engine: 'postgresql', adminSecret: 'orders-admin' } },
    status: { observedGeneration: 1, ...status },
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
