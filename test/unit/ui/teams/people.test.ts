import { expect, test } from 'vitest'
import { findPeople } from '../../../../src/ui/teams/people.ts'
import { credential, TEAM } from '../credential.ts'

const account = (team: string, person: string) =>
  credential({ metadata: { name: `${team}.user-5d1c09e7` }, spec: { team, person } })

test("a team's members are sorted by name, without the team itself and without other accounts", () => {
  const listed = [
    credential(TEAM),
    account('orders.analysts', 'Omar'),
    account('orders.analysts-eu', 'li'),
    credential({ metadata: { name: 'orders.analysts.lookalike' } }),
    account('orders.analysts', 'jane'),
  ]
  expect(findPeople(listed, 'orders.analysts').map(({ spec }) => spec.person)).toEqual(['jane', 'Omar'])
})
