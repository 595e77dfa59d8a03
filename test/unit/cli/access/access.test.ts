/** `mintonce access` on clusters in memory. test/control-plane/access.test.ts compares its grants with real reviews. */
import { describe, expect, test } from 'vitest'
import { reviewAccess } from '../../../../src/cli/access/access.ts'
import { toCsv, toJson } from '../../../../src/cli/access/export.ts'
import type { Report } from '../../../../src/cli/access/report.ts'
import { toTable } from '../../../../src/cli/access/table.ts'
import type { Fetch } from '../../../../src/core/deps.ts'
import { withKeptAccess } from '../../../../src/core/kept-access.ts'
import { ENDED_BY_DELETION } from '../../../../src/core/stale-password.ts'
import { nameBlock } from '../../../../src/credentials/team/block.ts'
import { serveLists } from '../../../support/in-memory/listed-cluster.ts'
import type { Anything } from '../../../support/kube.ts'
import {
  AT,
  accountSet,
  applied,
  binding,
  block,
  company,
  credential,
  EVERYTHING,
  GROUP,
  login,
  minting,
  role,
  team,
} from '../../../support/samples/access.ts'
import { expectLinear } from '../linear.ts'

interface Options extends Partial<Pick<Report, 'namespace' | 'person'>> {
  /** The URL of `--server`. */
  readonly url?: string
  readonly kubectlFlags?: readonly string[]
  readonly intercept?: (path: string, served: Response) => Response
}

function review(
  objects: readonly Anything[],
  { namespace, person, url, intercept, kubectlFlags = [] }: Options = {},
) {
  const serve = serveLists(objects)
  const fetch: Fetch = async (request) => {
    const { pathname } = new URL(request.url)
    const found = await serve(request)
    const none = { apiVersion: `${GROUP}/v1alpha1`, kind: 'CredentialList', metadata: {}, items: [] }
    const served = !found.ok && pathname.endsWith('/credentials') ? Response.json(none) : found
    return intercept?.(pathname, served) ?? served
  }
  const mintService = { fetch, group: GROUP, serverCheck: url ? { url, isTunneled: false } : undefined }
  return reviewAccess({ fetch, mintService, now: () => Date.parse(AT) }, { namespace, person, kubectlFlags })
}

const reasonsOf = (findings: Report['gaps']) => findings.map(({ reason }) => reason)
const usersIn = ({ passwords }: Report) => passwords.map(({ username }) => username)
const subjectsIn = ({ grants }: Report) => [...new Set(grants.map(({ subject }) => subject.name))]

const TEAM = 'orders.analysts'
const CONTROLLER = 'system:serviceaccount:mintonce:mintonce-logins'
const mintedBy = (by: string, more: object = {}) => ({
  history: [{ operation: 'Mint', at: AT, by, ...more }],
})
const member = (person: string, status: object = {}) =>
  credential(
    'db',
    `${TEAM}.${person}-1`,
    { team: TEAM, person, user: `${person}_1` },
    { ...mintedBy(person), ...status },
  )

const SPEC = {
  server: { engine: 'postgresql', adminSecret: 'admin', database: 'app' },
  accounts: [
    { name: 'web', role: 'app', memberOf: ['audit'], users: 1, deliverTo: 'shop/orders' },
    { name: 'contractor', access: 'write', notAfter: '2001-01-01T00:00:00Z' },
  ],
  teams: [{ name: 'analysts', access: 'read', maxTTL: '8h', notAfter: '2999-01-01T00:00:00Z' }],
}
const ANALYSTS = role('db', 'analysts', minting(TEAM))
const SCHEDULER = { kind: 'ServiceAccount', namespace: 'kube-system', name: 'generic-garbage-collector' }
const SYSTEM = binding(undefined, 'system:controller:gc', EVERYTHING, SCHEDULER, {
  kind: 'User',
  name: 'mallory',
})
SYSTEM.metadata.labels = { 'kubernetes.io/bootstrapping': 'rbac-defaults' }
const CLUSTER = [
  accountSet('db', SPEC, {
    otherUsers: { count: 22, names: ['postgres'] },
    strayUsers: [{ username: 'old', message: 'lock it' }],
  }),
  team('db', TEAM),
  member('maria', {
    password: { origin: 'Minted', expiresAt: '2026-03-01T20:00:00Z' },
    ...mintedBy('maria', { reason: 'INC-2041' }),
  }),
  credential('db', 'orders.web', { deliverTo: 'shop/orders' }, mintedBy(CONTROLLER)),
  credential('db', 'orders.contractor', {}, mintedBy('carl')),
  login('shop', { namespace: 'db', names: ['orders.web'] }),
  block('db', { person: 'li', by: 'sam', at: AT, reason: 'left' }),
  EVERYTHING,
  ANALYSTS,
  SYSTEM,
  binding('db', 'analysts', ANALYSTS, { kind: 'Group', name: 'analysts' }),
  binding('shop', 'owners', EVERYTHING, { kind: 'User', name: 'olga' }),
  binding('elsewhere', 'owners', EVERYTHING, { kind: 'User', name: 'eve' }),
]

test('the table answers the four questions, and groups the components of Kubernetes', async () => {
  const [table] = toTable(await review(CLUSTER, { namespace: 'db' })).split('This report lists only')
  expect(table).toBe(`Who has a password:
HOLDER              ACCOUNT             USER         ACCESS                 EXPIRES                REASON
maria               orders.analysts     maria_1      read                   2026-03-01T20:00:00Z   INC-2041
Login shop/orders   orders.web          web          role app, role audit   never                  -
carl                orders.contractor   contractor   write                  never                  -

Who can get one:
SUBJECT          CAN                                DATABASE     ACCESS                 NAMESPACE   BINDING
Group analysts   mint orders.analysts               orders/app   read                   db          analysts
User olga        read Login Secrets, write Logins   orders/app   role app, role audit   shop        owners
User mallory     everything                         *            *                      *           system:controller:gc
Also 1 component of Kubernetes, which -o json and -o csv list.

Who is blocked:
PERSON   NAMESPACE   BY    SINCE                  REASON
li       db          sam   2026-03-01T12:00:00Z   left
To lift the block of li, run:
  kubectl delete configmap ${nameBlock('li')} -n db

What has an end date:
NAME                KIND      ENDS
orders.contractor   Account   2001-01-01T00:00:00Z (passed)
orders.analysts     Team      2999-01-01T00:00:00Z

Who else can log in:
ACCOUNTSET   KIND        USERS
orders       Stray       old
orders       Unmanaged   postgres, and 21 more

The report is from 2026-03-01T12:00:00Z.
`)
})

test.each([60, 80, 100])(
  'the table fits %i columns, except for commands, and loses no character',
  async (width) => {
    const report = await review([...CLUSTER, member('x'.repeat(200))])
    const table = toTable(report, width)
    expect(table.split('\n').filter((line) => line.length > width && !line.startsWith('  kubectl '))).toEqual(
      [],
    )
    const sorted = (text: string) => [...text.replace(/\s/g, '')].sort().join('')
    expect(sorted(table)).toBe(sorted(toTable(report)))
  },
)

test('JSON and CSV have every row', async () => {
  const report = await review(CLUSTER)
  const { passwords, grants, blocks, endDates, otherUsers, notes } = JSON.parse(toJson(report))
  expect(grants.filter(({ isKubernetes }: Anything) => isKubernetes)).toHaveLength(6)
  const rows = toCsv(report).trimEnd().split('\r\n').slice(1)
  expect(rows).toHaveLength([passwords, grants, blocks, endDates, otherUsers, notes].flat().length)
  expect(rows).toContain(
    '"Password","db","orders.analysts.maria-1","Person","maria","maria_1","read","Works","maria","2026-03-01T12:00:00Z","2026-03-01T20:00:00Z","INC-2041","","","","",""',
  )
  expect(rows).toContainEqual(expect.stringMatching(/^"OtherUser".*"21 more unmanaged users","",""$/))
  expect(rows).toContainEqual(expect.stringMatching(/^"Grant".*"analysts".*"orders\/app","read"$/))
})

test('every format has the time of the report, and the command that lifts a block', async () => {
  const report = await review([block('db', { person: 'li' })], { kubectlFlags: ['--context=a b'] })
  for (const output of [toTable(report, 60), toJson(report), toCsv(report)]) {
    expect(output).toContain(AT)
    expect(output).toContain(`kubectl delete configmap ${nameBlock('li')} -n db '--context=a b'`)
  }
})

test('user text stays text', async () => {
  const text = '=cmd\u001b[2J\u009b\u202e\n"x";@y'
  const report = await review(
    [
      accountSet('db', {}, { otherUsers: { count: 1, names: [text] } }),
      credential(
        'db',
        'orders.a',
        { user: text, person: text },
        { ...mintedBy(text, { reason: text }), conditions: [] },
      ),
      block('db', { person: text, reason: text }),
      EVERYTHING,
      role('db', text, minting(text)),
      binding('db', text, EVERYTHING, { kind: 'User', name: text }),
    ],
    { person: text },
  )
  for (const output of [
    toTable(report),
    toTable(report, 60),
    toJson(report),
    toCsv(report).replaceAll('\r\n', '\n'),
  ])
    expect(output).not.toMatch(/[^\n\P{Cc}]|\u202e/u)
  expect(toTable(report)).not.toMatch(/^"x"/m)
  expect(toCsv(report)).toContain(`"'=cmd`)
  expect(toCsv(report)).not.toMatch(/(^|,)"[-=+@]|;@/m)
  expect(JSON.parse(toJson(report)).passwords[0].reason).toBe(text)
})

describe('passwords', () => {
  const pending = { conditions: applied('False', 'Pending') }
  const stale = { conditions: applied('False', 'Stale') }
  const revoked = { password: { origin: 'Revoked' } }
  const unissued = { conditions: applied('Unknown', 'NoPassword'), history: [] }

  test.each<[string, object, string | undefined]>([
    ['an applied password', {}, 'Works'],
    ['a pending one', pending, 'MayWork'],
    ['an overdue one', { password: { origin: 'Minted', overdue: true } }, 'MayWork'],
    ['one from before mintonce', { password: { origin: 'Migrated' } }, 'Works'],
    ['an applied revocation', revoked, undefined],
    ['a pending revocation', { ...revoked, ...pending }, 'MayWork'],
    [
      'a revocation that no engine reports',
      { ...revoked, conditions: applied('Unknown', 'NoEngine') },
      'MayWork',
    ],
    ['an account that was never minted', { ...unissued, password: { origin: 'NotIssued' } }, undefined],
    ['a deleted Secret', { ...unissued, password: { origin: 'NotIssued', setElsewhere: true } }, 'Works'],
    ['a removed value', { ...pending, password: { origin: 'NotIssued', changedOutside: true } }, 'MayWork'],
    ['a stale password', stale, undefined],
    [
      'a newer password beside a stale one',
      { ...stale, password: { origin: 'Minted', setElsewhere: true } },
      'Works',
    ],
    ['a stale password on an unchecked replica', { ...stale, uncheckedReplicas: ['b'] }, 'MayWork'],
    ['a user that stays locked', { ...pending, staysLocked: true }, 'MayWork'],
    ['a user that a deletion has locked', { ...pending, lockedAt: AT }, undefined],
  ])('%s', async (_, status, state) => {
    const { passwords } = await review([credential('db', 'orders.a', {}, status)])
    expect(passwords.map((each) => each.state)).toEqual(state ? [state] : [])
  })

  test('a revoked plaintext account still has one', async () => {
    expect(usersIn(await review([credential('db', 'orders.a', { format: 'plaintext' }, revoked)]))).toEqual([
      'a',
    ])
  })

  test('an unapplied revocation shows who has the password, and not who has revoked it', async () => {
    const history = [
      { operation: 'Revoke', at: AT, by: 'sam', reason: 'leak' },
      ...mintedBy('jane', { reason: 'INC-1' }).history,
    ]
    const { passwords } = await review([
      credential('db', 'orders.a', {}, { ...revoked, ...pending, history }),
    ])
    expect(passwords).toMatchObject([{ mintedBy: 'jane', reason: 'INC-1' }])
  })

  test('the members of a deleted AccountSet are listed until their team is locked', async () => {
    const left = await review([team('db', TEAM), member('maria', pending)])
    expect([usersIn(left), reasonsOf(left.warnings)]).toEqual([['maria_1'], ['AccountSetMissing']])
    const locked = await review([team('db', TEAM, { lockedAt: AT }), member('maria', pending)])
    expect([usersIn(locked), locked.warnings]).toEqual([[], []])
  })

  test('a member with a stale password may have a newer one, unless a deletion has ended it', async () => {
    const withMessage = (message: string) =>
      review([member('maria', { conditions: [{ ...stale.conditions[0], message }] })])
    expect(usersIn(await withMessage('restored'))).toEqual(['maria_1'])
    expect(usersIn(await withMessage(ENDED_BY_DELETION))).toEqual([])
  })

  test('a locked member of a deleted AccountSet has neither a password nor a session', async () => {
    const objects = [team('db', TEAM, { lockedAt: AT }), member('maria', pending)]
    expect(await review(objects, { person: 'maria' })).toMatchObject({ passwords: [], sessions: [] })
  })

  test('a removed entry has the access level that its user has kept', async () => {
    const conditions = [{ ...applied('True', 'Applied')[0], message: withKeptAccess('applied', 'owner') }]
    const { passwords } = await review([accountSet('db'), credential('db', 'orders.a', {}, { conditions })])
    expect(passwords).toMatchObject([{ state: 'Works', access: 'owner' }])
  })
})

describe('sessions that may remain', () => {
  const revoked = (by: string, more: object = {}) => ({
    password: { origin: 'Revoked', at: AT },
    ...mintedBy(by),
    ...more,
  })
  const ENDED = [
    accountSet('db', SPEC),
    ...['maria', 'joe'].map((person) => member(person, revoked(person, { keepsSessions: true }))),
    credential('db', 'billing.a', {}, revoked('maria', { hasUnlistedReplicas: true })),
    credential('db', 'clean.a', {}, revoked('maria')),
    ...['db', 'web'].map((namespace) =>
      credential(namespace, 'cache', { accountSet: undefined }, revoked('maria')),
    ),
  ]

  test('a full report names each setup once', async () => {
    const { passwords, sessions, warnings, notes } = await review(ENDED)
    expect([passwords, sessions, warnings]).toEqual([[], [], []])
    expect(notes.filter((note) => note.startsWith('Sessions'))).toEqual([
      expect.stringMatching(/AccountSet db\/orders .*maria-1.*joe-1.*allowOpenSessions/),
      expect.stringMatching(/AccountSet db\/billing .*spec\.server\.replicas/),
      expect.stringMatching(/outside an AccountSet \(db\/cache, web\/cache\)/),
    ])
  })

  test('a report on one person lists each of their accounts, in every format', async () => {
    const report = await review(ENDED, { person: 'maria' })
    expect(report.passwords).toEqual([])
    expect(report.sessions).toMatchObject(
      ['SessionsKept', 'UnlistedReplicas', 'SessionsNotManaged', 'SessionsNotManaged'].map((cause) => ({
        state: 'Ended',
        cause,
        endedAt: AT,
      })),
    )
    expect(toTable(report)).toMatch(
      /^Whose sessions may remain:\n.*\nmaria +db\/orders\.analysts +maria_1 +read /m,
    )
    expect(toCsv(report).match(/^"Session"/gm)).toHaveLength(4)
  })
})

describe('who can get one', () => {
  const rule = (apiGroup: string, resource: string, verb: string, ...resourceNames: readonly string[]) => [
    { apiGroups: [apiGroup], resources: [resource], verbs: [verb], resourceNames },
  ]
  const onLogins = (verb: string, ...names: readonly string[]) =>
    rule(`delivery.${GROUP}`, 'logins', verb, ...names)
  function allow(namespace: string, name: string, rules: readonly object[]) {
    const own = role(namespace, name, rules)
    return [own, binding(namespace, name, own, { kind: 'Group', name })]
  }

  test('the readers of a plaintext account, but not those of a verifier', async () => {
    const spec = { accountSet: undefined, format: 'plaintext', address: 'redis://cache.db.svc' }
    const { grants } = await review([
      credential('db', 'cache', spec),
      credential('db', 'orders.a'),
      ...allow('db', 'plain', rule('', 'secrets', 'get', 'cache.account')),
      ...allow('db', 'hashed', rule('', 'secrets', 'get', 'orders.a.account')),
    ])
    expect(grants).toMatchObject([
      {
        subject: { name: 'plain' },
        permission: 'ReadPlaintextSecret',
        databases: [{ name: 'cache.db.svc' }],
      },
    ])
  })

  test.each([undefined, 'db'])(
    'the authors of the Login that deliverTo names, with the namespace %s',
    async (namespace) => {
      const report = await review(
        [
          accountSet('db', SPEC),
          credential('db', 'cache', { accountSet: undefined, deliverTo: 'blog/cache' }),
          ...allow('blog', 'editors', onLogins('patch', 'cache')),
          ...allow('shop', 'creators', onLogins('create')),
          ...allow('shop', 'of-another-login', onLogins('patch', 'cart')),
          ...allow('elsewhere', 'strangers', onLogins('create')),
        ],
        { namespace },
      )
      expect(subjectsIn(report)).toEqual(['editors', 'creators'])
    },
  )

  test('nobody, after the end date of a team or an entry', async () => {
    const teams = [{ ...SPEC.teams[0], notAfter: '2026-03-01T12:59:00+01:00' }]
    const { grants } = await review([
      accountSet('db', { ...SPEC, teams }),
      team('db', TEAM),
      ...allow('db', 'ended', minting(TEAM, 'orders.contractor')),
      ...allow('db', 'mixed', minting(TEAM, 'orders.web')),
    ])
    expect(grants).toMatchObject([{ subject: { name: 'mixed' }, names: ['orders.web'] }])
  })

  test('each database has its own access level', async () => {
    const server = { ...SPEC.server, additionalDatabases: ['queue'] }
    const billing = accountSet('db', { server, accounts: [{ name: 'etl', access: 'write' }] })
    billing.metadata.name = 'billing'
    const report = await review([
      accountSet('db', { teams: SPEC.teams }),
      credential('db', TEAM, { team: TEAM, address: 'postgresql://pg/shop' }),
      billing,
      ...allow('db', 'all', minting()),
    ])
    expect(report.grants[0]?.databases).toEqual([
      { name: 'orders/shop', access: 'read' },
      { name: 'billing/app', access: 'write' },
      { name: 'billing/queue', access: 'write' },
    ])
    expect(toTable(report)).toMatch(/^Group all +mint all +billing\/app +write /m)
  })
})

describe("an application's namespace", () => {
  test('has the passwords of its Logins and whoever can get them, and nothing else of the database', async () => {
    const admins = binding('db', 'admins', EVERYTHING, { kind: 'User', name: 'dba' })
    const report = await review([...CLUSTER, admins], { namespace: 'shop' })
    expect(report).toMatchObject({
      isComplete: true,
      passwords: [{ namespace: 'db', login: 'shop/orders', access: 'role app, role audit' }],
      blocks: [],
      endDates: [],
      otherUsers: [],
      warnings: [],
    })
    expect(subjectsIn(report)).toEqual(['dba', 'olga', SCHEDULER.name, 'mallory'])
  })

  test('omits an account that names another Login', async () => {
    const objects = [...CLUSTER, login('blog', { namespace: 'db', names: ['orders.web'] })]
    expect(await review(objects, { namespace: 'blog' })).toMatchObject({ isComplete: true, passwords: [] })
  })

  test("is incomplete if the database's namespace cannot be read", async () => {
    const intercept = (path: string, served: Response) =>
      path.endsWith('/db/credentials') ? new Response('', { status: 500 }) : served
    expect(reasonsOf((await review(CLUSTER, { namespace: 'shop', intercept })).gaps)).toEqual(['ReadFailed'])
  })
})

describe('--person', () => {
  test.each(['maria', 'maria_1'])('%s selects the member, and every group', async (person) => {
    const own = binding('db', 'own', EVERYTHING, { kind: 'User', name: 'maria' })
    const report = await review([...CLUSTER, own, block('db', { person: 'maria' })], { person })
    expect([usersIn(report), subjectsIn(report)]).toEqual([['maria_1'], ['analysts', 'maria']])
    expect(report).toMatchObject({ blocks: [{ person: 'maria' }], otherUsers: [{ kind: 'Unnamed' }] })
    expect(report.notes.join()).toContain('who is in a group')
  })

  test('selects an unmanaged MySQL user without its host', async () => {
    const set = accountSet('db', {}, { otherUsers: { count: 2, names: ['etl@%', 'etl2@%'] } })
    expect((await review([set], { person: 'etl' })).otherUsers).toMatchObject([{ username: 'etl@%' }])
  })

  test('selects the account of an entry by who has minted it', async () => {
    expect(usersIn(await review(CLUSTER, { person: 'carl' }))).toEqual(['contractor'])
  })

  test('the username of an application selects everybody who can get that password', async () => {
    const report = await review(CLUSTER, { person: 'web' })
    expect(usersIn(report)).toEqual(['web'])
    expect(subjectsIn(report)).toEqual(expect.arrayContaining(['olga', 'mallory']))
  })

  test('a database username leads to its owner after the revocation', async () => {
    const report = await review([member('maria', { password: { origin: 'Revoked' } })], { person: 'maria_1' })
    expect(report.notes[0]).toMatch(/db\/orders\.analysts\.maria-1, which belongs to maria/)
  })

  test('a ServiceAccount is only in its own groups', async () => {
    const groups = ['ci', 'other'].map((name) => ({ kind: 'Group', name: `system:serviceaccounts:${name}` }))
    const person = 'system:serviceaccount:ci:deploy'
    const report = await review([...CLUSTER, binding('db', 'ci', ANALYSTS, ...groups)], { person })
    expect(subjectsIn(report)).toEqual(['system:serviceaccounts:ci'])
  })

  test('names each similar username that has a password, even if the given one is known', async () => {
    const person = 'maria.lopez@example.org'
    const { passwords, warnings } = await review(
      [
        accountSet('db', SPEC),
        block('db', { person }),
        member('Maria.Lopez@Example.org'),
        member('MARIA.LOPEZ@example.org', { password: { origin: 'Revoked' } }),
        member('joe@example.org'),
        credential('db', 'orders.contractor', {}, mintedBy('oidc:maria.lopes@example.org')),
      ],
      { person },
    )
    expect(passwords).toEqual([])
    expect(warnings).toMatchObject(
      ['Maria.Lopez@Example.org', 'oidc:maria.lopes@example.org'].map((subject) => ({
        reason: 'SimilarName',
        subject,
      })),
    )
  })

  const foreign = (name: string) => ({
    otherUsers: { count: 1, orphaned: [{ name, accountSet: 'eu/db/orders' }] },
  })
  test.each<[string, object, readonly string[]]>([
    ['shares the users', { cluster: { isShared: true } }, ['SharedUsers']],
    [
      'holds them',
      { conditions: [{ type: 'Ready', status: 'False', reason: 'OtherCluster' }] },
      ['NotReady', 'SharedUsers'],
    ],
    ['has members of the same team', foreign('maria_analysts_0123abcd@%'), ['ForeignMembers']],
    ['has members of another team', foreign('maria_support_0123abcd'), []],
    ['has an application', foreign('web-a'), []],
  ])('the warnings if another cluster %s', async (_, status, reasons) => {
    const { warnings } = await review([accountSet('db', SPEC, status)], { person: 'maria' })
    expect(reasonsOf(warnings)).toEqual(reasons)
  })

  test('an unknown name gets a suggestion', async () => {
    expect((await review(CLUSTER, { person: 'marai' })).notes[0]).toMatch(/names marai\. Did you mean maria/)
  })
})

describe('warnings', () => {
  test('a role names a team that does not exist', async () => {
    const gone = [
      role('db', 'interns', minting(TEAM, 'orders.interns')),
      role(undefined, 'wide', minting('orders.x')),
    ]
    const named = async (options: Options) =>
      (await review([...CLUSTER, ...gone], options)).warnings.map(({ message }) => message)
    const ofRole = expect.stringMatching(/^Role\/interns in db .*\(orders\.interns\)$/)
    expect(await named({})).toEqual([expect.stringContaining('ClusterRole/wide'), ofRole])
    expect(await named({ namespace: 'db' })).toEqual([ofRole])
  })

  test('a ConfigMap with the wrong name is not listed as a block', async () => {
    const { blocks, warnings } = await review([block('db', { person: 'li' }, 'li')])
    expect([blocks, reasonsOf(warnings)]).toEqual([[], ['IneffectiveBlock']])
  })

  test('an AccountSet that is not ready may have an old list of users', async () => {
    const conditions = [{ type: 'Ready', status: 'False', reason: 'Unreachable' }]
    expect(reasonsOf((await review([accountSet('db', {}, { conditions })])).warnings)).toEqual(['NotReady'])
  })
})

describe('an incomplete report', () => {
  const LISTS =
    'credentials accountsets logins configmaps roles rolebindings clusterroles clusterrolebindings'
  const failure = (code: number) =>
    Response.json({ kind: 'Status', code, reason: 'No', message: 'no' }, { status: code })

  test.each(LISTS.split(' '))('names the list of %s if it fails, in every format', async (plural) => {
    for (const [code, reason] of [
      [403, 'Forbidden'],
      [500, 'ReadFailed'],
    ] as const) {
      const intercept = (path: string, served: Response) =>
        path.endsWith(`/${plural}`) ? failure(code) : served
      const report = await review(CLUSTER, { intercept })
      expect(report).toMatchObject({ isComplete: false, warnings: [], gaps: [{ reason }] })
      expect(toTable(report)).toMatch(new RegExp(`^INCOMPLETE: .*list ${plural}`, 'm'))
      expect(toCsv(report).split('\r\n')[1]).toMatch(new RegExp(`^"Gap".*list ${plural}`))
    }
  })

  test('a missing APIService is not an empty list', async () => {
    const intercept = (path: string, served: Response) =>
      path.endsWith('/credentials') ? failure(404) : served
    const report = await review([], { intercept })
    expect(reasonsOf(report.gaps)).toEqual(['ReadFailed'])
    expect(toTable(report)).not.toMatch(/^None$/m)
  })

  test('with chosen namespaces, each is listed by itself, and only accounts outside them are a gap', async () => {
    const choose = (namespace: string) => binding(namespace, 'mintonce:accounts', role(undefined, 'none', []))
    const headers = { Warning: '299 - "only some namespaces"' }
    const intercept = (path: string, served: Response) => {
      if (path.endsWith('v1alpha1/credentials')) return new Response('must not be read', { headers })
      return path.endsWith('/forged/credentials') ? new Response(served.body, { headers }) : served
    }
    const reviewWith = (...more: readonly Anything[]) =>
      review([...CLUSTER, choose('db'), ...more], { intercept })
    expect(await reviewWith(accountSet('empty'), choose('empty'), choose('forged'))).toMatchObject({
      gaps: [],
      passwords: { length: 3 },
    })
    const { gaps } = await reviewWith(accountSet('other'), accountSet('forged'), choose('forged'))
    expect(gaps).toMatchObject(
      ['other', 'forged'].map((name) => ({
        reason: 'NamespaceNotServed',
        message: expect.stringContaining(name),
      })),
    )
  })

  const row = (credential: string, secretVersion = '7') => [{ credential, secretVersion }]

  test.each<[string, readonly Anything[], string]>([
    [
      'the operator has not searched the server',
      [accountSet('db', {}, { otherUsers: undefined })],
      'StatusMissing',
    ],
    ['a Secret is gone', [accountSet('db', {}, { users: row('orders.a') })], 'CredentialMissing'],
    [
      "a member's Secret is gone",
      [accountSet('db', {}, { teams: row(TEAM) }), team('db', TEAM, { reportedMembers: 2 }), member('maria')],
      'CredentialMissing',
    ],
  ])('%s', async (_, objects, reason) => expect(reasonsOf((await review(objects)).gaps)).toEqual([reason]))

  test('--server belongs to another cluster', async () => {
    const withVersion = (version: string) =>
      review([accountSet('db', {}, { users: row('orders.a', version) }), credential('db', 'orders.a')], {
        url: 'https://a',
      })
    expect(await withVersion('7')).toMatchObject({ gaps: [], notes: { length: 2 } })
    expect(reasonsOf((await withVersion('8')).gaps)).toEqual(['OtherCluster'])
    expect((await review([], { url: 'https://a' })).notes.join()).toContain(
      'No AccountSet confirms that https://a',
    )
  })
})

test('a wide grant is one row for each permission, and every page is read', async () => {
  const { passwords, grants } = await review(company(11))
  expect(passwords).toHaveLength(11 * 99)
  expect(grants).toHaveLength(11 * (25 + 5 * 6 + 20 * 4))
})

test.each([undefined, 'person-0-1'])('the work grows no faster than the input, with --person %s', (person) =>
  expectLinear(async (count) => {
    const report = await review(company(count / 5), { person })
    return [toTable(report, 80), toCsv(report)]
  }),
)
