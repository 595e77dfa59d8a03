/** `mintonce access` on clusters in memory. test/control-plane/access.test.ts compares its grants with real reviews. */
import { describe, expect, test } from 'vitest'
import { toCsv, toJson } from '../../../../cli/access/export.ts'
import { toTable } from '../../../../cli/access/table.ts'
import { withKeptAccess } from '../../../../src/core/kept-access.ts'
import { ENDED_BY_DELETION } from '../../../../src/core/stale-password.ts'
import { nameBlock } from '../../../../src/credentials/team/block.ts'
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
import {
  CLUSTER,
  member,
  mintedBy,
  type Options,
  reasonsOf,
  review,
  SCHEDULER,
  SPEC,
  subjectsIn,
  TEAM,
  usersIn,
} from './cluster.ts'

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

  test('one that its Secret does not have may expire', async () => {
    const lost = credential('db', 'orders.a', {}, { password: { origin: 'NotIssued', setElsewhere: true } })
    expect(toTable(await review([lost]))).toMatch(/ db\/orders\.a +a +- +unknown /)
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

  test('the subjects of a team whose past end date the operator has not seen', async () => {
    const set = accountSet('db', { ...SPEC, teams: [{ ...SPEC.teams[0], notAfter: '2020-01-01T00:00:00Z' }] })
    const unseen = { ...set, metadata: { ...set.metadata, generation: 2 } }
    const report = await review([unseen, team('db', TEAM), ...allow('db', 'members', minting(TEAM))])
    expect(subjectsIn(report)).toEqual(['members'])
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
    expect(report.notes[0]).toContain('review the namespace of its accounts')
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

  test('the users of an AccountSet keep their access levels until the operator has seen its change', async () => {
    const warningsAt = async (generation: number) => {
      const set = accountSet('db')
      return (await review([{ ...set, metadata: { ...set.metadata, generation } }])).warnings
    }
    expect(await warningsAt(1)).toEqual([])
    expect(await warningsAt(2)).toMatchObject([{ message: expect.stringContaining('other access levels') }])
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
