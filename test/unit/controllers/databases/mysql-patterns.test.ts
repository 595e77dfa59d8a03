/** Database patterns in the grants of MySQL and MariaDB. The expected values were observed on real servers. */
import { describe, expect, test } from 'vitest'
import type { Comparison } from '../../../../controllers/databases/comparison.ts'
import { findDifferences } from '../../../../controllers/databases/mysql/differences/differences.ts'
import type { Grant } from '../../../../controllers/databases/mysql/differences/grants.ts'
import { findUsersWithGrant } from '../../../../controllers/databases/mysql/grantees.ts'
import { matchesPattern } from '../../../../controllers/databases/mysql/patterns.ts'
import type { Server } from '../../../../controllers/databases/mysql/server.ts'

test.each([
  ['cms%', 'cms_db', true],
  ['cms_db', 'cms-db', true],
  ['cms\\_db', 'cms_db', true],
  ['cms\\_db', 'cms-db', false],
  ['cms', 'cms_db', false],
  [`${'%a'.repeat(30)}b`, 'a'.repeat(64), false],
])('the pattern %s against %s is %s', (pattern, name, expected) => {
  expect(matchesPattern(pattern, name)).toBe(expected)
})

// A matcher that backtracks could not finish the first case.
describe.each([
  ['a'.repeat(64), false],
  [`${'a'.repeat(63)}b`, true],
])('a pattern with 30 wildcards covers %s: %s', (database, isCovered) => {
  const pattern = `${'%a'.repeat(30)}b`

  test('when the two users of an entry are compared', () => {
    const select = { object: '', column: '', privilege: 'SELECT' }
    const grants: Grant[] = [
      { ...select, grantee: 'web-a', level: 'TABLE', database, object: 'orders' },
      { ...select, grantee: 'web-b', level: 'DATABASE', database: pattern },
    ]
    const comparison = {
      holder: 'web-a',
      other: 'web-b',
      otherPrivileges: [],
      extraPrivileges: [],
    } as unknown as Comparison
    expect(findDifferences({ hasWildcards: true }, grants, comparison)).toHaveLength(isCovered ? 0 : 1)
  })

  test('when the operator looks for users with a grant on a hidden database', async () => {
    const server = {
      hasWildcards: true,
      dialect: { memberships: {} },
      query: async (sql: string) => (sql.includes('mysql.db') ? [{ User: 'web', Db: pattern }] : []),
    } as unknown as Server
    expect(await findUsersWithGrant(server, ['web'], database, 'listed')).toEqual(isCovered ? ['web'] : [])
  })
})
