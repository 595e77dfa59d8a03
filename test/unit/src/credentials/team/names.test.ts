import { expect, test } from 'vitest'
import { namePerson } from '../../../../../src/credentials/team/names.ts'
import { isDnsSubdomain } from '../../../../../src/k8s/names.ts'
import { NASTY, pick, type Random, seeded } from '../../../../support/fuzz/http.ts'
import { sized } from '../../../../support/soak.ts'

const SEED = Number(process.env.MINTONCE_FUZZ_SEED ?? 1)
const ANALYSTS = { set: 'orders', name: 'analysts', owner: 'db/orders' }

test.each([
  ['jane@example.org', 'jane'],
  ['oidc:Jane.Doe@example.org', 'jane_doe'],
  ['https://issuer.example#Zoë', 'zoe'],
  ['system:serviceaccount:ci:deployer', 'deployer'],
  ['108234567890', 'u108234567890'],
  ['pg_monitor', 'upg_monitor'],
  ['山田', 'user'],
])("the user of %s starts with the person's name", (person, start) => {
  expect(namePerson(ANALYSTS, person).username).toMatch(new RegExp(`^${start}_analysts_[0-9a-f]{8}$`))
})

test('the names never change, because databases store them', () => {
  expect(namePerson(ANALYSTS, 'jane@example.org')).toEqual({
    credential: 'orders.analysts.jane-5e7cb75b',
    username: 'jane_analysts_5e7cb75b',
  })
})

test('another person, team, namespace or cluster gets another user', () => {
  const users = [
    namePerson(ANALYSTS, 'jane@example.org'),
    namePerson(ANALYSTS, 'Jane@example.org'),
    namePerson(ANALYSTS, 'jane@example.com'),
    namePerson({ ...ANALYSTS, name: 'analysts-' }, 'jane@example.org'),
    namePerson({ ...ANALYSTS, owner: 'staging/orders' }, 'jane@example.org'),
    namePerson({ ...ANALYSTS, owner: 'east/db/orders' }, 'jane@example.org'),
  ].map(({ username }) => username)
  expect(new Set(users).size).toBe(users.length)
})

const PARTS = [
  ...NASTY,
  'pg',
  'pg_',
  'PG.',
  '9',
  'jane',
  'Ö',
  'ﬁ',
  'İ',
  '山',
  '😀',
  '@',
  ':',
  '_',
  '-',
  "'",
  'x'.repeat(300),
] as const
const TEAMS = ['a', '9', 'pg', 'on-call', 'a-b-c-d-e-f-g-h-i-j-k-l-m', 't'.repeat(63)] as const

const anyPerson = (random: Random): string =>
  Array.from({ length: 1 + Math.floor(random() * 6) }, () => pick(random, PARTS)).join('')

test(`no person's name makes an invalid user or Secret (seed ${SEED})`, () => {
  const random = seeded(SEED)
  const invalid = Array.from({ length: sized({ usual: 3000, soak: 100_000 }) }, () => {
    const team = { set: pick(random, ['o', 's'.repeat(63)]), name: pick(random, TEAMS), owner: 'db/orders' }
    const person = anyPerson(random)
    return { team, person, ...namePerson(team, person) }
  }).filter(({ username, credential }) => {
    const isUser = /^[a-z][a-z0-9_]{0,31}$/.test(username) && !username.startsWith('pg_')
    return !isUser || !isDnsSubdomain(`${credential}.account`) || credential.split('.').length !== 3
  })
  expect(invalid.slice(0, 3)).toEqual([])
})
