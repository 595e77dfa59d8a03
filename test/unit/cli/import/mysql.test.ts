/** The parts of `import` for MySQL and MariaDB that need no server. The expected values were observed on real ones. */
import { describe, expect, test } from 'vitest'
import { formatGrant, parseGrants } from '../../../../cli/import/mysql/grants.ts'
import {
  findRemoteAccounts,
  findShadowingAccounts,
  matchAccounts,
} from '../../../../cli/import/mysql/hosts.ts'
import { matchesHost } from '../../../../cli/import/mysql/patterns.ts'
import { toPrintable } from '../../../../cli/import/mysql/sql.ts'

const MYSQL = { engine: 'mysql', resolvesNames: false } as const
const MARIADB = { engine: 'mariadb', resolvesNames: false } as const
const POD = '10.244.0.7'
const VERIFIER = '*7B9EBEED26AA52ED10C0F549FA863F13C39E0209'

describe('hosts', () => {
  const at = (...hosts: readonly string[]) => hosts.map((host) => ({ name: 'app', host }))

  test.each([
    [MYSQL, ['%', '10.%', '10.244.%', '192.168.%'], ['10.244.%']],
    [MYSQL, ['10.0.0.0/255.0.0.0', '10.244.0.%'], ['10.0.0.0/255.0.0.0']],
    [MYSQL, ['10.0.0.0/255.0.0.0', '10.0.0.0/8', POD], [POD]],
    [MYSQL, ['10.0.0.0/8', '10.244.0.%'], ['10.0.0.0/8']],
    [MARIADB, ['10.0.0.0/8', '10.244.0.%'], ['10.244.0.%']],
    [MYSQL, ['%.0.7', '1%'], ['1%']],
    [MARIADB, ['%.0.7', '1%'], ['%.0.7']],
    [MYSQL, ['%.0.7', '%'], ['%.0.7']],
    [MYSQL, ['localhost', '10.245.0.0/255.255.0.0', '10.245.0.0/16'], []],
    [{ ...MYSQL, resolvesNames: true }, ['%', '%.shop.svc.cluster.local'], ['%.shop.svc.cluster.local', '%']],
  ])('with %o, a pod matches among %j: %j', (rules, hosts, expected) => {
    expect(matchAccounts(rules, at(...hosts), POD).map(({ host }) => host)).toEqual(expected)
  })

  test('a hostname never matches if the server does not resolve names', () => {
    expect(matchesHost(MYSQL, '%.shop.svc.cluster.local', POD)).toBe(false)
  })

  test("an anonymous user shadows a user at '%' only from a more specific host that matches", () => {
    const anonymous = ['%', '10.%', 'localhost', 'db-0'].map((host) => ({ name: '', host }))
    const rules = { ...MARIADB, resolvesNames: true }
    expect(findShadowingAccounts(rules, anonymous, 'app', [POD])).toEqual([{ name: '', host: '10.%' }])
    expect(findShadowingAccounts(rules, anonymous, 'app', ['192.168.0.1'])).toEqual([])
  })

  test('a pod at an unknown address uses an account that is neither local nor locked', () => {
    const accounts = at('localhost', '10.%', '%').map((each) => ({ ...each, isLocked: each.host === '%' }))
    expect(findRemoteAccounts(accounts).map(({ host }) => host)).toEqual(['10.%'])
  })
})

describe('SHOW GRANTS', () => {
  const copy = (line: string) =>
    parseGrants([line], ['SELECT', 'DROP']).grants.map((grant) => formatGrant(grant, 'new'))

  test.each([
    ['GRANT USAGE ON *.* TO `u`@`%`', []],
    ['GRANT USAGE ON `o`.* TO `u`@`%` WITH GRANT OPTION', ['GRANT USAGE ON `o`.* TO new WITH GRANT OPTION']],
    ['GRANT ALL PRIVILEGES ON `a``b%`.* TO `u`@`%`', ['GRANT SELECT, DROP ON `a``b%`.* TO new']],
    [
      'GRANT BACKUP_ADMIN,XA_RECOVER_ADMIN ON *.* TO `u`@`%`',
      ['GRANT BACKUP_ADMIN, XA_RECOVER_ADMIN ON *.* TO new'],
    ],
    [
      'GRANT SELECT (`A,) ON b`, `id`), INSERT ON `d`.`t\n TO x` TO `u`@`%`',
      ['GRANT SELECT (`A,) ON b`), SELECT (`id`), INSERT ON `d`.`t\n TO x` TO new'],
    ],
    ['GRANT EXECUTE ON PACKAGE BODY `d`.`p` TO `u`@`%`', ['GRANT EXECUTE ON PACKAGE BODY `d`.`p` TO new']],
    ["GRANT PROXY ON 'p'@'%' TO 'u'@'%'", ["GRANT PROXY ON 'p'@'%' TO new"]],
    ['REVOKE SELECT ON `o`.* FROM `u`@`%`', ['REVOKE SELECT ON `o`.* FROM new']],
    ['GRANT SELECT ON `o`.`t` TO PUBLIC', []],
    [
      `GRANT PROCESS ON *.* TO \`u\`@\`%\` IDENTIFIED BY PASSWORD '${VERIFIER}' REQUIRE SUBJECT ' WITH GRANT OPTION'`,
      ['GRANT PROCESS ON *.* TO new'],
    ],
  ])('copies %j', (line, expected) => {
    expect(copy(line)).toEqual(expected)
  })

  test('reads the roles of both servers', () => {
    const lines = [
      'GRANT `a`@`%`,`b`@`h` TO `u`@`%`',
      'GRANT `c` TO `u`@`%` WITH ADMIN OPTION',
      'SET DEFAULT ROLE `c` FOR `u`@`%`',
    ]
    expect(parseGrants(lines, []).roles).toEqual([
      { name: 'a', host: '%', hasAdminOption: false },
      { name: 'b', host: 'h', hasAdminOption: false },
      { name: 'c', host: '', hasAdminOption: true },
    ])
  })

  test('rejects an unknown statement without quoting it', () => {
    expect(() => parseGrants([`DENY '${VERIFIER}'`], [])).toThrow(/^SHOW GRANTS returned [^*\d]+$/)
  })
})

test('a printed statement has no control character', () => {
  expect(toPrintable('GRANT SELECT ON `a\\_b`.* TO u')).toBe('GRANT SELECT ON `a\\_b`.* TO u;')
  expect(toPrintable("DROP USER `a\n'b`")).toBe(
    "SET @statement = CONCAT('DROP USER `a', _utf8mb4 X'0a', '''b`'); PREPARE statement FROM @statement; EXECUTE statement;",
  )
})
