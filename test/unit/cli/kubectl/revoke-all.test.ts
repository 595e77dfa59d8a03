import { describe, expect, test } from 'vitest'
import type { Anything } from '../../../support/kube.ts'
import { credential, ENDED, member, mintedBy, revokeAmong, TEAM, team, write } from './fake-credentials.ts'
import { statusOf } from './fake-kubectl.ts'

const JANE = ['--person', 'jane']
const ADD_BLOCK = 'jane may be able to mint again. To prevent that in teams, add --block.'
const NO_WAIT = '--wait=0'
const two = () => [member('jane', 'a'), mintedBy('jane', 'b')]

describe('--person', () => {
  const cluster = () => [
    team(),
    member('jane', 'janes'),
    member('bob', 'bobs'),
    mintedBy('jane', 'shared'),
    write(mintedBy('jane', 'taken-over'), 'Mint', 'bob'),
    write(credential('as-bob'), 'Mint', 'bob', { impersonator: 'jane' }),
    mintedBy('jane', 'shop/elsewhere'),
  ]

  test("revokes the person's own passwords and those that they minted, including through impersonation", async () => {
    const items = cluster()
    expect(await revokeAmong(items, [...JANE, '--reason=left', NO_WAIT])).toMatchObject({
      code: 0,
      live: ['bobs', 'taken-over', 'elsewhere'],
      stdout: 'db/janes revoked for jane\ndb/shared revoked\ndb/as-bob revoked\n',
      stderr: [
        'warning: jane has minted db/taken-over, and somebody has replaced that password since. They may still have a session, which can set a new password.',
        'To terminate all sessions of db/taken-over and revoke the password of bob, run:',
        '  kubectl revoke taken-over -n db',
        'The password stops working once the engine applies the change.',
        'Revoked 3 passwords of jane in the namespace db, but a way in may be left: see above.',
        `${ADD_BLOCK}\n`,
      ].join('\n'),
    })
    expect(items[1].status.history[0]).toMatchObject({ operation: 'Revoke', reason: 'left' })
  })

  test.each([
    ['-A', ['bobs', 'taken-over']],
    ['-n=shop', ['janes', 'bobs', 'shared', 'taken-over', 'as-bob']],
  ])('searches the namespaces that %s selects', async (flag, live) => {
    expect(await revokeAmong(cluster(), [...JANE, flag])).toMatchObject({ code: 0, live })
  })

  test('changes nothing in a dry run, and does not wait', async () => {
    expect(await revokeAmong(two(), [...JANE, '--dry-run=server'])).toMatchObject({
      code: 0,
      live: ['a', 'b'],
      stdout: 'db/a revoked for jane (server dry run)\ndb/b revoked (server dry run)\n',
      stderr: `Would revoke 2 passwords of jane in the namespace db.\n${ADD_BLOCK}\n`,
    })
  })

  test('with --wait=0, succeeds without a write if all is revoked already', async () => {
    const items = two().map((each) => write(each, 'Revoke', 'admin'))
    const { code, stderr, requests } = await revokeAmong(items, [...JANE, NO_WAIT])
    expect([code, requests.map(({ method }) => method)]).toEqual([0, ['GET', 'GET']])
    expect(stderr).toMatch(
      /^.* Leave out --wait=0 to revoke them again.*\nNothing to revoke: jane has no live password in the namespace db.\n.*--block.\n$/,
    )
  })

  test('does not report a password as invalid while its revocation is pending', async () => {
    const item = write(member('jane', 'a'), 'Revoke', 'admin')
    item.status.conditions = [{ type: 'Applied', status: 'False', reason: 'Pending', message: 'not yet' }]
    const { stderr } = await revokeAmong([item], [...JANE, NO_WAIT])
    expect(stderr).toMatch(/^warning: db\/a was revoked earlier, .* may still work.*\nNothing new to revoke/)
  })

  test("suggests the person behind a username from the database's log", async () => {
    const item = mintedBy('jane', 'a', { team: TEAM, person: 'jane', user: 'jane_analysts_5d1c09e7' })
    const { stderr, live } = await revokeAmong([item], ['--person', 'jane_analysts_5d1c09e7'])
    expect([stderr, live]).toEqual([expect.stringContaining('Did you mean jane?'), ['a']])
  })

  test('revokes a password whose value was removed, and only warns of one that was overwritten', async () => {
    const [removed, overwritten] = [mintedBy('jane', 'a'), mintedBy('jane', 'b')]
    removed.status.password = { origin: 'NotIssued', changedOutside: true }
    overwritten.status.password = { origin: 'Migrated', changedOutside: true }
    expect(await revokeAmong([removed, overwritten], JANE)).toMatchObject({
      stdout: 'db/a revoked\n',
      stderr: expect.stringContaining('warning: db/b is left alone: its Secret was changed outside'),
    })
  })

  test('finds a name that the history has truncated, and tells two such people apart', async () => {
    const start = 'x'.repeat(256)
    const own = (person: string, name: string) => mintedBy(start, name, { team: TEAM, person })
    const items = [own(`${start}1`, 'first'), own(`${start}2`, 'second'), mintedBy(start, 'shared')]
    expect(await revokeAmong(items, ['--person', `${start}1`])).toMatchObject({ code: 0, live: ['second'] })
  })

  test('reports which sessions stay open', async () => {
    const { stderr } = await revokeAmong([...two(), mintedBy('jane', 'c', { accountSet: undefined })], JANE)
    expect(stderr).toContain(
      'No AccountSet keeps db/c.\nRevoking a password does not terminate open sessions.',
    )
  })

  test("revokes a forced password of a Login's account, but not one that the Login holds", async () => {
    const helper = 'system:serviceaccount:mintonce:logins'
    const login = { deliverTo: 'shop/orders' }
    const items = () => [
      mintedBy('jane', 'forced', login),
      write(mintedBy('jane', 'held', login), 'Mint', helper),
    ]
    expect(await revokeAmong(items(), JANE)).toMatchObject({
      code: 0,
      live: ['held'],
      stderr: expect.stringContaining('warning: Login shop/orders uses db/forced.'),
    })
    expect(await revokeAmong(items(), ['--person', helper])).toMatchObject({
      code: 1,
      live: ['forced', 'held'],
      stderr: expect.stringContaining('db/held may still work: Login shop/orders holds this password'),
    })
  })
})

describe('an account that somebody else has minted after the person', () => {
  const afterJane = (spec?: object) => write(mintedBy('jane', 'shop/web', spec), 'Mint', 'li')
  const said = async (item: Anything, ...flags: string[]) =>
    (await revokeAmong([item], [...JANE, '-A', ...flags])).stderr
  const mintTimes = (item: Anything, times: number) => {
    for (let count = 0; count < times; count += 1) write(item, 'Mint', 'li')
    item.status.history.splice(10)
    return item
  }
  const PENDING = [{ type: 'Applied', status: 'False', reason: 'Pending', message: 'not yet' }]

  test('keeps its password, and is listed with the command that terminates the session', async () => {
    expect(await revokeAmong([afterJane()], [...JANE, '-A', '--context=prod'])).toMatchObject({
      code: 0,
      live: ['web'],
      stderr: expect.stringMatching(
        /^warning: jane has minted shop\/web,.*\n.* of li, run:\n {2}kubectl revoke web -n shop --context=prod\nNothing new .* a way in may be left/,
      ),
    })
  })

  test('is not listed after a revocation, unless the engine has not applied it', async () => {
    const item = write(afterJane(), 'Revoke', 'admin')
    expect(await said(item)).toMatch(/^Nothing to revoke/)
    item.status.conditions = PENDING
    expect(await said(item, NO_WAIT)).toMatch(
      /^warning: jane has minted shop\/web,.* password may still work/,
    )
    write(item, 'Mint', 'li')
    expect(await revokeAmong([item], [...JANE, '-A', '--wait=1ms'])).toMatchObject({ code: 8 })
    item.status.conditions = afterJane().status.conditions
    expect(await said(item)).toMatch(/^Nothing to revoke/)
  })

  test.each([
    ['mint', afterJane()],
    ['revocation', write(afterJane(), 'Revoke', 'admin')],
  ])('fails the command while the last %s is not applied, unless it does not wait', async (_, item) => {
    item.status.conditions = PENDING
    expect(await revokeAmong([item], [...JANE, '-A', '--wait=1s'])).toMatchObject({
      code: 8,
      stderr: expect.stringContaining('error: the password that jane has minted for shop/web may still work'),
    })
    expect(await revokeAmong([item], [...JANE, '-A', NO_WAIT])).toMatchObject({ code: 0 })
  })

  test('is awaited until its new password is applied', async () => {
    const item = afterJane()
    const applied = item.status.conditions
    let lists = 0
    function onList(): undefined {
      lists += 1
      item.status.conditions = lists < 4 ? PENDING : applied
    }
    expect(await revokeAmong([item], [...JANE, '-A'], { onList })).toMatchObject({ code: 0, live: ['web'] })
    expect(lists).toBe(4)
  })

  test('stays listed after a revocation that keeps sessions, but not after a lock', async () => {
    const [revoked, locked] = [write(afterJane(), 'Revoke', 'admin'), afterJane()]
    revoked.status.keepsSessions = true
    Object.assign(locked.status, { conditions: PENDING, lockedAt: 'now' })
    expect(await said(revoked)).toMatch(/^warning: jane has minted shop\/web,.* may still have a session/)
    expect(await said(locked)).toMatch(/^Nothing to revoke/)
  })

  test.each([
    [
      { accountSet: undefined },
      {},
      /stop new logins.*\n.*\nRevoking a password does not terminate open sessions/,
    ],
    [{}, { keepsSessions: true }, /stop new logins.*\n.*\nWith allowOpenSessions/],
    [{ deliverTo: 'shop/orders' }, {}, /and revoke the password of Login shop\/orders, run/],
  ])('gets the right advice with %j and %j', async (spec, status, advice) => {
    const item = afterJane(spec)
    Object.assign(item.status, status)
    expect(await said(item)).toMatch(advice)
  })

  test("is listed as unknown once the person's entry has dropped out of the history", async () => {
    expect(await said(mintTimes(afterJane(), 8))).toMatch(
      /^warning: jane has minted shop\/web,[^\n]*\nTo terminate/,
    )
    const cut = /warning: mintonce cannot tell whether jane has a session of shop\/web: /
    expect(await revokeAmong([mintTimes(afterJane(), 9)], [...JANE, '-A'])).toMatchObject({
      code: 4,
      stderr: expect.stringMatching(cut),
    })
    expect(
      await revokeAmong([mintTimes(afterJane(), 9), member('jane', 'a')], [...JANE, '-A']),
    ).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(cut),
    })
    expect(await said(mintTimes(write(afterJane(), 'Revoke', 'admin'), 9))).not.toMatch(cut)
  })
})

describe('the summary does not report a password as invalid', () => {
  const reporting = (item: Anything, status: string) => {
    item.status.conditions = [{ type: 'Applied', status, message: 'its words' }]
    return item
  }

  test.each([
    [[...JANE, NO_WAIT], 0],
    [['--everyone', TEAM, NO_WAIT], 0],
    [[...JANE, '--wait=1ms'], 8],
  ])('if the engine is behind: %j', async (args, code) => {
    expect(
      await revokeAmong([reporting(member('jane', 'a'), 'False'), member('jane', 'b')], args),
    ).toMatchObject({
      code,
      stderr: expect.stringMatching(
        /^(?!The password stops working)(.*\n)*Revoked 2 passwords .*, but 1 may still work: .*\n(jane .*--block.\n)?$/,
      ),
    })
  })

  test('if nothing has confirmed an earlier revocation', async () => {
    const item = reporting(write(mintedBy('jane', 'a'), 'Revoke', 'admin'), 'Unknown')
    expect(await revokeAmong([item], [...JANE, NO_WAIT])).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/^warning: db\/a .* is not confirmed: .*\nNothing new to revoke/),
    })
  })

  test('if an earlier revocation has left the sessions open', async () => {
    const item = write(mintedBy('jane', 'a'), 'Revoke', 'admin')
    item.status.keepsSessions = true
    expect((await revokeAmong([item], [...JANE, NO_WAIT])).stderr).toMatch(
      /open sessions stay.*\nNothing new to revoke/,
    )
  })
})

describe.each([[[...JANE, NO_WAIT]], [['--everyone', TEAM, NO_WAIT]]])('the advice after %j', (args) => {
  test('omits "The password stops working" if the server has warned', async () => {
    const { stderr } = await revokeAmong([member('jane', 'a')], args, { warning: 'it may still work' })
    expect(stderr).toMatch(
      /^Warning: it may still work\nRevoked 1 .* a way in may be left: see above.\n(jane .*--block.\n)?$/,
    )
  })

  test('omits "The password stops working" if a revocation has failed', async () => {
    const onRevoke = ({ metadata }: Anything) =>
      metadata.name === 'b' ? statusOf(403, 'No', 'no') : undefined
    const { stderr } = await revokeAmong([member('jane', 'a'), member('jane', 'b')], args, { onRevoke })
    expect(stderr).not.toContain('The password stops working')
  })

  test('mentions each pooler once', async () => {
    const items = [member('jane', 'a'), member('jane', 'b')]
    for (const { status } of items) status.clientHost = 'pooler'
    expect((await revokeAmong(items, args)).stderr.match(/If pooler is a connection pooler/g)).toHaveLength(1)
  })
})

test('the advice on open sessions fits the engine', async () => {
  const item = mintedBy('jane', 'a', { accountSet: undefined, format: 'redis-acl' })
  expect((await revokeAmong([item], JANE)).stderr).toContain(
    '\nRevoking a password does not terminate open sessions.\n',
  )
})

describe('an account that is already revoked', () => {
  const revokedMember = () => write(member('jane', 'a'), 'Revoke', 'admin')
  const operations = ({ status }: Anything) => status.history.map(({ operation }: Anything) => operation)

  test.each([[JANE], [['--everyone', TEAM]]])('revokes it again for %j', async (args) => {
    const item = revokedMember()
    expect(await revokeAmong([item], args)).toMatchObject({
      code: 0,
      stdout: '',
      stderr: expect.stringMatching(
        /^Repeated 1 earlier revocation. Nothing new to revoke.*\n(jane .*--block.\n)?$/,
      ),
    })
    expect(operations(item)).toEqual(['Revoke', 'Revoke', 'Mint'])
  })

  test('summarizes many repeated revocations in one line, and still mentions their pooler', async () => {
    const slots = [...Array(32).keys()].map((slot) => write(member('jane', `slot-${slot}`), 'Revoke', 'jane'))
    for (const { status } of slots) status.clientHost = 'pooler'
    const { stderr } = await revokeAmong([...slots, member('jane', 'live')], JANE)
    expect(stderr.split('\n')).toEqual([
      `db/live: ${ENDED}.`,
      expect.stringContaining('If pooler is a connection pooler'),
      'Repeated 32 earlier revocations. Revoked 1 password of jane in the namespace db.',
      ADD_BLOCK,
      '',
    ])
  })

  test("fails with the operator's message if the user cannot be locked", async () => {
    const message = 'AccountSet orders reports: the ownership marker is gone. Run: ALTER ROLE "jane" NOLOGIN;'
    const onRevoke = ({ status }: Anything) => {
      status.conditions = [{ type: 'Applied', status: 'False', reason: 'Failed', message }]
      return undefined
    }
    const { code, stderr } = await revokeAmong([revokedMember()], [...JANE, '--wait=1h'], { onRevoke })
    expect([code, stderr]).toEqual([8, expect.stringContaining(`is stored, but ${message}\n`)])
    expect(stderr).not.toContain('no live password')
  })

  test('does not mistake the earlier revocation for the result of a failed request', async () => {
    const item = revokedMember()
    const failures = [statusOf(409, 'Conflict', 'changed')]
    const onRevoke = () => failures.pop()
    expect(await revokeAmong([item], JANE, { onRevoke })).toMatchObject({
      code: 0,
      stdout: '',
    })
    expect(operations(item)).toEqual(['Revoke', 'Revoke', 'Mint'])
  })

  test('fails if the revocation is denied', async () => {
    const onRevoke = () => statusOf(403, 'Forbidden', 'no')
    expect(await revokeAmong([revokedMember()], JANE, { onRevoke })).toMatchObject({ code: 3 })
  })

  test("leaves a Login's account alone, and changes nothing in a dry run", async () => {
    const ofLogin = write(mintedBy('jane', 'web-a', { deliverTo: 'shop/orders' }), 'Revoke', 'helper')
    await revokeAmong([ofLogin], JANE)
    expect(operations(ofLogin)).toEqual(['Revoke', 'Mint'])
    const { requests } = await revokeAmong([revokedMember()], [...JANE, '--wait', '--dry-run=server'])
    expect(requests.map(({ method }) => method)).toEqual(['GET', 'GET'])
  })
})

describe('a name that matches nobody', () => {
  const items = () => [team(), member('oidc:Jane@example.org', 'a'), member('robert', 'b'), credential('web')]

  test.each([
    [
      '--person=jane@example.org',
      /names jane@example.org\. Nothing was revoked\nDid you mean oidc:Jane@example.org\?\n/,
    ],
    ['--person=oidc:jnae@example.org', /Did you mean oidc:Jane@example.org\?/],
    [
      '--person=victor',
      /Nothing was revoked\nGive the person's full Kubernetes username. -A searches.*\n {2}mintonce access -n db\n/,
    ],
    ['--person=victor -A --context=prod --user=admin', /\n {2}mintonce access -A --context=prod\n/],
    ['--account-set=billing', /belongs to the AccountSet billing. Nothing was revoked\n.* with -n\./],
    ['--everyone billing.staff', /no team billing.staff .*\n.* with -n\./],
    [
      '--everyone orders.analyst',
      /no team orders.analyst in the namespace db.*\nDid you mean orders.analysts\?/,
    ],
    ['--everyone analysts', /no team analysts in the namespace db.*\nDid you mean orders.analysts\?/],
    ['--everyone web', /web is not a team: leave out --everyone/],
  ])('is an error: %s', async (line, says) => {
    expect(await revokeAmong(items(), line.split(' '))).toMatchObject({
      code: 4,
      live: ['a', 'b'],
      stderr: expect.stringMatching(says),
    })
  })

  test('is not an error if a history has it, but another spelling with a password gets a warning', async () => {
    const { code, stderr } = await revokeAmong([...items(), write(credential('old'), 'Revoke', 'jane')], JANE)
    expect([code, stderr]).toEqual([
      0,
      expect.stringMatching(/^warning: oidc:Jane@example.org has a password too/),
    ])
  })
})

test('names reach the terminal without control characters', async () => {
  const person = 'x\u001b[2J\n\u202e:jane'
  for (const args of [JANE, ['--person', person], ['--everyone', TEAM]]) {
    const { stdout, stderr } = await revokeAmong([member(person, 'a')], args)
    expect(stdout + stderr).toContain('x\ufffd[2J \ufffd:jane')
    expect((stdout + stderr).replaceAll('\n', '')).not.toMatch(/[\p{Cc}\u202e]/u)
  }
})

describe('--everyone', () => {
  test('revokes the passwords of a thousand members under their own names, and no others', async () => {
    const people = Array.from({ length: 1000 }, (_, index) => member(`person${index}`, `p${index}`))
    const others = [
      mintedBy('jane', 'other', { team: 'orders.dev', person: 'jane' }),
      mintedBy('jane', 'web'),
    ]
    const items = [team(), ...others, member('jane', 'shop/same-name'), ...people]
    const { code, live, stderr, requests } = await revokeAmong(items, ['--everyone', TEAM])
    expect({ code, live }).toEqual({ code: 0, live: ['other', 'web', 'same-name'] })
    expect(stderr).toMatch(/\nRevoked 1000 passwords of the team orders.analysts in the namespace db.\n$/)
    // Three pages each to find them, to wait and to list again. The team's name would mean the caller's account.
    expect(requests).toHaveLength(1009)
    expect(items[0].status.history).toEqual([])
  })

  test('succeeds for a team in which nobody has minted', async () => {
    expect(await revokeAmong([team()], [TEAM, '--everyone'])).toMatchObject({ code: 0, stdout: '' })
  })
})

describe('between listing and revoking', () => {
  /** Lets `change` happen once, to the Credential b. */
  function meanwhile(change: (item: Anything) => unknown, answer?: Response) {
    let isDone = false
    const onRevoke = (item: Anything) => {
      if (isDone || item.metadata.name !== 'b') return undefined
      isDone = true
      change(item)
      return answer
    }
    return { onRevoke }
  }
  const BOTH = { code: 0, live: [], stdout: 'db/a revoked for jane\ndb/b revoked\n' }

  test('a new password of the same person is still revoked', async () => {
    const hooks = meanwhile((item) => write(item, 'Mint', 'jane'))
    expect(await revokeAmong(two(), JANE, hooks)).toMatchObject(BOTH)
  })

  test("another person's new password is kept", async () => {
    const hooks = meanwhile((item) => write(item, 'Mint', 'bob'))
    expect(await revokeAmong(two(), JANE, hooks)).toMatchObject({
      code: 0,
      live: ['b'],
      stderr: expect.stringMatching(
        /db\/b is left alone: bob has replaced the password since\.\nwarning: jane has minted db\/b,/,
      ),
    })
  })

  test.each([
    ['was stored', (item: Anything) => write(item, 'Revoke', 'admin')],
    ['was not stored', () => undefined],
  ])('a revoke request with a lost response that %s results in one revocation', async (_what, change) => {
    const items = two()
    const hooks = meanwhile(change, new Response('', { status: 502 }))
    expect(await revokeAmong(items, JANE, hooks)).toMatchObject(BOTH)
    expect(items[1].status.history).toHaveLength(2)
  })

  test('a deleted Credential does not count as revoked', async () => {
    const items = two()
    const hooks = meanwhile(() => items.pop(), statusOf(404, 'NotFound', 'gone'))
    expect(await revokeAmong(items, JANE, hooks)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('db/b may still work: its Credential was deleted'),
    })
  })
})

describe('failures', () => {
  test('do not stop the others, are all reported, and produce the lowest exit code', async () => {
    const refusals: Record<string, number> = { a: 409, b: 403, c: 403 }
    const onRevoke = ({ metadata: { name } }: Anything) =>
      refusals[name] ? statusOf(refusals[name], 'No', `not ${name}`) : undefined
    const items = [...'abcdef'].map((name) => mintedBy('jane', name))
    const { code, live, stderr } = await revokeAmong(items, JANE, { onRevoke })
    expect({ code, live }).toEqual({ code: 3, live: ['a', 'b', 'c'] })
    for (const name of live)
      expect(stderr).toContain(`error: db/${name} may still work: Error from server (No): not ${name}`)
    expect(stderr.match(/send an administrator this error/g)).toHaveLength(1)
    expect(stderr).toMatch(/\nRevoked only 3 of 6 passwords of jane/)
  })

  test('of the list are not treated as an empty list', async () => {
    expect(await revokeAmong(two(), JANE, { onList: () => statusOf(403, 'Forbidden', 'no') })).toMatchObject({
      code: 3,
      stderr: expect.stringMatching(/allow "list" on "credentials".*\nNothing was revoked.\n$/),
    })
  })

  test('of standard output do not prevent any revocation', async () => {
    expect(await revokeAmong(two(), JANE, { isPipeClosed: true })).toMatchObject({ code: 6, live: [] })
  })
})

const GITHUB = 'github:repo:acme@1/shop@11:ref:refs/heads/main'
const guest = (name: string) => `${name}#EXT#@acme.onmicrosoft.com`

test.each([
  [guest('jnae_example.org'), guest('jane_example.org'), true],
  [guest('robert_example.org'), guest('jane_example.org'), false],
  ['bob', 'tom', false],
  [GITHUB, GITHUB.replace('shop', 'shops'), true],
  [GITHUB, GITHUB.replace('shop', 'billing'), false],
  ['deployer', 'system:serviceaccount:ci:deployer', true],
])('the unknown name %s leads to the suggestion %s: %s', async (person, other, isSuggested) => {
  const { stderr } = await revokeAmong([member(other, 'a')], [`--person=${person}`])
  expect(stderr.includes('Did you mean')).toBe(isSuggested)
})

test.each([
  [GITHUB, 'github:repo:acme@1/blog@12:ref:refs/heads/main', false],
  [GITHUB, 'github:repo:acme@1/shop@11:environment:production', false],
  ['repo:acme/shop:ref:refs/heads/main', 'repo:acme/blog:ref:refs/heads/main', false],
  [
    'gitlab:project_path:acme/shop:ref_type:branch:ref:main',
    'gitlab:project_path:acme/blog:ref_type:branch:ref:main',
    false,
  ],
  ['system:serviceaccount:shop:default', 'system:serviceaccount:blog:default', false],
  ['jane@example.org', 'system:serviceaccount:ci:jane', false],
  [GITHUB, 'https://token.actions.githubusercontent.com#repo:acme@1/shop@11:ref:refs/heads/main', true],
  ['jane@example.org', 'oidc:Jane@example.com', true],
  [guest('jane_example.org'), guest('robert_example.org'), false],
  [guest('jane_doe_example.org'), guest('jane_roe_example.org'), false],
  [guest('jane_example.org'), 'Jane@example.org', true],
  ['https://example.org/jane/', 'https://example.org/robert/', false],
])('--person=%s suspects that %s is the same person: %s', async (person, other, isSuspected) => {
  const { stderr, live } = await revokeAmong(
    [member(person, 'a'), member(other, 'b')],
    [`--person=${person}`],
  )
  expect([live, stderr.includes('If that is the same person')]).toEqual([['b'], isSuspected])
})

test.each([
  ['--person=', '--person is empty'],
  ['--person=a --person=b', 'one --person at a time'],
  ['--person=a web', 'leave out "web"'],
  ['--person=a --everyone', 'choose --person or --everyone'],
  ['--person=a --wait 10s', '--wait=30s'],
  ['--person=a -o json', '--output is for one credential'],
  ['--everyone a --uid=u', '--uid is for one credential'],
  ['--everyone', "needs a team's name"],
  ['--everyone a -A', '-A requires --person'],
  ['web -A', '-A requires --person'],
])('kubectl revoke %s sends nothing', async (line, says) => {
  expect(await revokeAmong([], line.split(' '))).toMatchObject({
    code: 2,
    requests: [],
    stderr: expect.stringContaining(says),
  })
})
