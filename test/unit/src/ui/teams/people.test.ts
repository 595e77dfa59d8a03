import { expect, test } from 'vitest'
import { countPeople, describePerson, findPeople } from '../../../../../src/ui/teams/people.ts'
import { judged, TEAM } from '../credential.ts'

const account = (team: string, person: string, slot?: number) =>
  judged({ metadata: { name: `${team}.user-5d1c09e7` }, spec: { team, person, ...(slot && { slot }) } })

test("a team's members are sorted by name, without the team itself and without other accounts", () => {
  const listed = [
    judged(TEAM),
    account('orders.analysts', 'Omar'),
    account('orders.analysts-eu', 'li'),
    judged({ metadata: { name: 'orders.analysts.lookalike' } }),
    account('orders.analysts', 'jane'),
  ]
  expect(findPeople(listed, 'orders.analysts').map(({ credential }) => credential.spec.person)).toEqual([
    'jane',
    'Omar',
  ])
})

test('slots follow the ordinary account of their person, who counts once', () => {
  const listed = [10, 2, undefined].map((slot) => account('orders.analysts', 'ci', slot))
  const people = findPeople([account('orders.analysts', 'jane'), ...listed], 'orders.analysts')
  expect(people.map(({ credential }) => describePerson(credential))).toEqual([
    'ci',
    'ci (slot 2)',
    'ci (slot 10)',
    'jane',
  ])
  expect(countPeople(people)).toBe(2)
})
