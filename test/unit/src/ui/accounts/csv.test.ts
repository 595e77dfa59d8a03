import { expect, test } from 'vitest'
import { toCsv } from '../../../../../src/ui/accounts/csv.ts'
import { EXPIRED, EXPIRED_AT, IN_SET, judged, MINTED, PERSON, REVOKED } from '../credential.ts'

test('the file has a byte order mark, a header, and a line for each account', () => {
  const minted = judged({
    spec: { deliverTo: 'shop/orders', format: 'scram-sha-256', address: 'postgresql://orders/app' },
    password: { ...MINTED, expiresAt: '2026-03-02T12:00:00Z', message: 'look' },
    applied: ['True', 'Applied'],
  })
  expect(toCsv([minted, judged()]).split('\r\n')).toEqual([
    '\ufeff"Namespace","Account","User","State","Password","Since","Minted by","Ends","Login","Format","Address","Message","Team","Person","Reason","Slot","End date"',
    '"db","orders.web","web","Minted","Works","2026-02-28T12:00:00Z","jane","2026-03-02T12:00:00Z","shop/orders","scram-sha-256","postgresql://orders/app","look","","","","",""',
    '"db","orders.web","web","Not minted","No password","","","","","","","","","","","",""',
    '',
  ])
})

test.each([
  ['=1+1', `"'=1+1"`],
  ['+1', `"'+1"`],
  ['-1', `"'-1"`],
  ['@SUM(A1)', `"'@SUM(A1)"`],
  ['＝1', `"'＝1"`],
  ['\t=1', `"' =1"`],
  ['\r\n=1', `"' =1"`],
  ['a;=1; +2', `"a;'=1;' +2"`],
  ['a;"=1', `"a;'""=1"`],
  ['a",=1,"b', '"a"",=1,""b"'],
  ['two\r\nlines', '"two lines"'],
  ['a\u202eb\0', '"a\ufffdb\ufffd"'],
  ['jane-doe+db@example.org', '"jane-doe+db@example.org"'],
])('the user %j is saved as %s', (user, cell) => {
  const [, line] = toCsv([judged({ spec: { user } })]).split('\r\n')
  expect(line).toBe(
    `"db","orders.web",${cell},"Not minted","No password","","","","","","","","","","","",""`,
  )
})

test('the Password column has the labels of the UI', () => {
  const csv = toCsv([
    judged({ spec: IN_SET, password: REVOKED, applied: ['True', 'Applied'] }),
    judged({ password: MINTED, applied: ['False', 'Pending'] }),
  ])
  expect(csv).toContain('"Revoked","Rejected"')
  expect(csv).toContain('"Minted","May work"')
})

test('a line has the team, the person, the reason and the slot, as text', () => {
  const spec = { ...PERSON.spec, person: '@jane\n"doe"', slot: 3 }
  const [, line] = toCsv([judged({ ...PERSON, spec, password: MINTED, reason: '=1+1' })]).split('\r\n')
  expect(line).toMatch(/,"orders.analysts","'@jane ""doe""","'=1\+1","3",""$/)
})

test('an expired password is saved as expired, with its time and the end date', () => {
  const spec = { ...IN_SET, notAfter: '2026-06-01T00:00:00Z' }
  const [, line] = toCsv([judged({ ...EXPIRED, spec, applied: ['True', 'Applied'] })]).split('\r\n')
  expect(line).toContain(`"Expired","Rejected","","","${EXPIRED_AT}"`)
  expect(line).toMatch(/,"2026-06-01T00:00:00Z"$/)
})

test('a password that an end date has ended before its TTL is saved with that date', () => {
  const notAfter = '2026-02-28T12:30:00Z'
  const csv = toCsv([judged({ ...EXPIRED, spec: { ...IN_SET, notAfter }, applied: ['True', 'Applied'] })])
  expect(csv).toContain(`"Expired","Rejected","","","${notAfter}"`)
})
