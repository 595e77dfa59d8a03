/** The message about two unequal users. `test/engines` runs its SQL. */
import { expect, test } from 'vitest'
import type { Difference } from '../../../../../controllers/databases/comparison.ts'
import type { FoundUser } from '../../../../../controllers/databases/found-user.ts'
import type { PairedUser } from '../../../../../controllers/operator/converge/pairs.ts'
import { listSettingIds } from '../../../../../controllers/operator/converge/settings.ts'
import { describeInequality } from '../../../../../controllers/operator/converge/unequal-users.ts'
import { utf8 } from '../../../../../src/core/text.ts'
import { readyWorld, WEB } from '../../../../support/in-memory/operator-world.ts'

const OWNER = 'db/orders'

const user = (username: string, found: Partial<FoundUser> = {}): PairedUser => ({
  desired: {
    username,
    password: { is: 'notIssued' },
    secretVersion: '',
    countsSessions: false,
    reread: async () => undefined,
  },
  found: { isLocked: false, actsAs: [], privileges: [], marker: { owner: OWNER }, ...found },
})
const compare = (a: Partial<FoundUser>, b: Partial<FoundUser>, differences: readonly Difference[] = []) =>
  describeInequality({ engine: 'postgresql' }, [user('a', a), user('b', b)], differences)

const grantOn = (table: string, database = 'shop'): Difference => ({
  holder: 'a',
  what: `SELECT on ${table}`,
  isAccess: true,
  statements: [`GRANT SELECT ON ${table} TO b`],
  database,
})

test('only an entry with two users has a partner to compare', async () => {
  const world = await readyWorld([
    WEB,
    { name: 'dual', dualPassword: true },
    { name: 'one', users: 1, deliverTo: 'shop/one' },
  ])
  expect(world.server.asked.map(({ username, partner }) => [username, partner])).toEqual([
    ['web-a', 'web-b'],
    ['web-b', 'web-a'],
    ['dual', undefined],
    ['one', undefined],
  ])
})

test("ignores another entry's differences", () => {
  expect(compare({}, {}, [{ ...grantOn('t'), holder: 'c' }])).toBeUndefined()
})

test('reports access only for its holder, and names it before what a session could have created', () => {
  const owned = ['t1', 't2', 't3'].map((table) => ({ ...grantOn(table), isAccess: false }))
  const settings = [{ name: 'work_mem', value: '5MB' }]
  const { summary, exclusiveAccess } = compare({}, { settings }, [...owned, grantOn('prices')]) ?? {}
  expect(exclusiveAccess).toEqual(new Map([['a', 'SELECT on prices']]))
  expect(summary).toContain('Only "a" has SELECT on prices;')
})

test('prints one script for each database, and creates a role only once', () => {
  const owned = (database: string) => ({
    ...grantOn('t', database),
    statements: ['CREATE ROLE r', 'REASSIGN'],
  })
  const { warning = '', summary } = compare({}, {}, [owned('shop'), owned('reports')]) ?? {}
  expect(warning).toMatch(
    /"shop": SET [^;]+; CREATE ROLE r; REASSIGN; Run .* "reports": SET [^;]+; REASSIGN;$/,
  )
  expect(summary).toBe(warning)
})

test('a long message ends with a whole statement, and its summary has no SQL', () => {
  const differences = Array.from({ length: 500 }, (_, index) => grantOn(`${'é'.repeat(100)}${index}`))
  const { warning = '', summary = '' } = compare({}, {}, differences) ?? {}
  expect(warning).toMatch(/and 497 more\..* the rest appears here .* TO b;$/)
  expect(utf8(warning).length).toBeLessThan(8192)
  expect(utf8(summary).length).toBeLessThanOrEqual(800)
  expect(summary).not.toContain('GRANT')
})

test('ignores a setting that the operator has copied to only one user so far', () => {
  const settings = [{ name: 'work_mem', value: '5MB' }]
  const marker = { owner: OWNER, copiesSettings: true, settings: listSettingIds(settings) } as const
  expect(compare({ settings, marker }, {})).toBeUndefined()
  expect(compare({ settings }, {})?.warning).toContain(`ALTER ROLE "b" SET "work_mem" = E'5MB';`)
})

test.for([
  ['may be a secret', 'app.key', []],
  ['differs between the users', 'search_path', [{ name: 'search_path', value: 'other' }]],
] as const)('does not print the value of a setting that %s', ([, name, settings]) => {
  const { warning } = compare({ settings: [{ name, value: 'hunter2' }] }, { settings }) ?? {}
  expect(warning).toContain(`Give both users the same ${name}`)
  expect(warning).not.toContain('hunter2')
})
