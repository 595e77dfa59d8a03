/** Which rules of pg_hba.conf make two users unequal, or keep both out. */
import { expect, test } from 'vitest'
import { admitsNeither, compareRules } from '../../../../controllers/databases/postgresql/differences/hba.ts'
import type { Rule } from '../../../../controllers/databases/postgresql/hba.ts'

const COMPARISON = {
  holder: 'a',
  other: 'b',
  otherPrivileges: [],
  extraPrivileges: [],
  actsAsRole: false,
  role: undefined,
  levelRole: undefined,
  levelSettings: [],
  passwordId: undefined,
}

/** TYPE DATABASES USERS ADDRESS[/NETMASK] METHOD [clientcert] */
function toRule(text: string, index: number): Rule {
  const [type = '', databases = '', users = '', network = '', method = '', option] = text.split(' ')
  const [address = '', netmask = null] = network.split('/')
  return {
    line: index + 1,
    type,
    databases: databases.split(','),
    users: users.split(','),
    address: type === 'local' ? null : address,
    netmask,
    method,
    needsCertificate: option === 'clientcert',
  }
}

// biome-ignore format: one row on each line
test.for<[string, readonly string[], readonly number[]]>([
  ['a rule for one user', ['host all a all md5'], [1]],
  ['the same rule for each user', ['host all a all md5', 'host all b all scram-sha-256'], []],
  ['a certificate for one user, and no rule for the other', ['hostssl all a all cert'], [1]],
  ['a rejection that the other user gets anyway', ['host all a all reject'], []],
  ['a rule after a rejection for both', ['host all a,b all reject', 'host all a all md5'], []],
  ['an exception from a rejection', ['host all a all md5', 'host all a,b all reject'], [1]],
  ['an exception from clientcert', ['hostssl all a all md5', 'hostssl all a,b all md5 clientcert'], [1]],
  ['clientcert for each user', ['hostssl all a all md5 clientcert', 'hostssl all a,b all md5 clientcert'], []],
  ['no GSSAPI encryption for both', ['hostssl all a all md5', 'hostnogssenc all a,b all md5'], []],
  ['another method', ['hostssl all a all md5', 'host all a,b all ldap'], [1]],
  ['a wider network for both', ['hostssl shop a 10.1.0.0/255.255.0.0 md5', 'host all a,b 10.0.0.0/255.0.0.0 md5'], []],
  ['a narrower network for both', ['host all a 10.0.0.0/255.0.0.0 md5', 'host all a,b 10.0.0.0/255.255.0.0 md5'], [1]],
  ['a wider IPv6 network for both', ['host all a fd00:1::/ffff:ffff:: md5', 'host all a,b fd00::/ff00:: md5'], []],
  ['another address family for both', ['host all a fd00::/ff00:: md5', 'host all a,b 0.0.0.0/0.0.0.0 md5'], [1]],
  ['only TLS for both', ['host all a all md5', 'hostssl all a,b all md5'], [1]],
  ['another database for both', ['host shop a all md5', 'host reports a,b all md5'], [1]],
  ['replication, which "all" does not include', ['host replication a all md5', 'host all a,b all md5'], [1]],
])('%s', ([, rules, lines]) => {
  expect(compareRules(rules.map(toRule), COMPARISON).map(({ what }) => what)).toEqual(
    lines.map((line) => `the rule in line ${line} of pg_hba.conf`),
  )
})

test.for([
  ['host all a all reject', 'host all a,b all md5'],
  ['host all a all cert', 'host all a,b all md5'],
  ['hostssl all a all md5 clientcert', 'host all a,b all md5'],
  ['host all a all reject', 'hostssl shop a,b 10.0.0.0/255.0.0.0 md5'],
  ['host shop a all reject', 'host all a,b 10.0.0.0/255.0.0.0 md5'],
])('"%s" before "%s" gives the access to the other user', (lines) => {
  expect(compareRules(lines.map(toRule), COMPARISON)).toMatchObject([
    { holder: 'b', what: 'the access that line 1 of pg_hba.conf denies to "a"', isAccess: true },
  ])
})

test('a rule can give each user access that the other lacks', () => {
  const rules = ['hostssl all a all md5 clientcert', 'host all a,b 10.0.0.0/255.0.0.0 md5'].map(toRule)
  expect(compareRules(rules, COMPARISON).map(({ holder }) => holder)).toEqual(['a', 'b'])
})

const ADMIN = 'host all admin all md5'
const SOCKET = ['local all a,b - trust', ADMIN]
const LOCAL = ['local all a,b - trust', 'host all a,b 127.0.0.1/255.255.255.255 md5', ADMIN]

// biome-ignore format: one row on each line
test.for<[string, readonly string[], boolean, { adminAddress?: string | null; hasClientHost?: true }?]>([
  ['only the admin user has a rule', [ADMIN], true],
  ['a rule rejects both first', ['host shop a,b all reject', 'host all a,b all md5'], true],
  ['their rule is for another database', ['host reports,replication a,b all md5'], true],
  ['their rule takes no password', ['hostssl all a,b all cert'], true],
  ['only local rules match them', LOCAL, true],
  ['only local rules match them, and the operator is local', LOCAL, false, { adminAddress: '127.0.0.6' }],
  ['only local rules match them, and clients use a pooler', LOCAL, false, { hasClientHost: true }],
  ['only the socket admits them, and the operator uses loopback', SOCKET, true, { adminAddress: '127.0.0.1' }],
  ['only the socket admits them, and clients use a pooler', SOCKET, false, { hasClientHost: true }],
  ['only the socket admits them, and the host is a pooler that uses it', SOCKET, false, { adminAddress: null }],
  ['both need a client certificate with their password', ['hostssl all a,b all md5 clientcert'], false],
  ['one of them has a rule', ['host shop b all md5'], false],
  ['they are rejected only without TLS', ['hostnossl all a,b all reject', 'host all a,b all md5'], false],
  ['they are rejected in another database', ['host reports a,b all reject', 'host all a,b all md5'], false],
  ['a pattern may match the database', ['host /^sh a,b all md5'], false],
  ['the rules cannot be read', [], false],
])('whether neither user is admitted: %s', ([, lines, isShutOut, more = {}]) => {
  const { adminAddress = '10.0.0.7', hasClientHost } = more
  const server = { rules: lines.map(toRule), adminAddress }
  expect(admitsNeither(server, { ...COMPARISON, hasClientHost }, 'shop')).toBe(isShutOut)
})
