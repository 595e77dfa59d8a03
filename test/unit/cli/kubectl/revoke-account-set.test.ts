import { describe, expect, test } from 'vitest'
import type { Anything } from '../../../support/kube.ts'
import { credential, member, mintedBy, revokeAmong, TEAM, team, write } from './fake-credentials.ts'
import { statusOf } from './fake-kubectl.ts'

const ORDERS = ['--account-set', 'orders']
const FORCED = [...ORDERS, '--force']
const PENDING = [{ type: 'Applied', status: 'False', reason: 'Pending', message: 'not yet' }]

const ofLogin = (name: string, login: string) => mintedBy('controller', name, { deliverTo: login })
const adopted = (name: string, password: object) => {
  const item = credential(name, { user: name })
  item.status.password = password
  return item
}
const people = () => [
  team(),
  member('jane', 'janes'),
  mintedBy('jane', 'slot', { team: TEAM, person: 'jane', slot: 1 }),
  mintedBy('bob', 'entry'),
  write(mintedBy('bob', 'ended'), 'Revoke', 'bob'),
  credential('never'),
  mintedBy('bob', 'neighbor', { accountSet: 'billing' }),
  mintedBy('bob', 'shop/namesake'),
]
const applications = () => [
  ofLogin('web-a', 'shop/web'),
  write(ofLogin('web-b', 'shop/web'), 'Revoke', 'controller', { isRetirement: true }),
  ofLogin('jobs', 'db/jobs'),
  adopted('legacy', { origin: 'NotIssued', setElsewhere: true }),
  adopted('copied', { origin: 'Migrated' }),
]
const revokedIn = ({ requests }: Anything): string[] =>
  requests.flatMap(({ url }: Request) => /([^/]+)\/revoke/.exec(url)?.[1] ?? [])

test.each(['--wait=30s', '--wait=0'])(
  'with %s, revokes every account of the set, whatever its state',
  async (wait) => {
    const ended = await revokeAmong(people(), [...ORDERS, wait])
    expect(ended).toMatchObject({ code: 0, live: ['neighbor', 'namesake'] })
    expect(revokedIn(ended)).toEqual(['janes', 'slot', 'entry', 'ended', 'never'])
    expect(ended.stderr).toContain('Team members can mint again.')
    expect(ended.stderr).not.toMatch(/mintonce rotate|Leave out --wait=0/)
  },
)

test('takes NAMESPACE/NAME', async () => {
  expect((await revokeAmong(people(), ['--account-set=shop/orders'])).stdout).toBe('shop/namesake revoked\n')
})

describe('with Logins and adopted passwords', () => {
  test.each([[[]], [['--dry-run=server']]])(
    'lists them and changes nothing without --force %j',
    async (flags) => {
      const ended = await revokeAmong([...people(), ...applications()], [...ORDERS, ...flags])
      expect([ended.code, revokedIn(ended)]).toEqual([2, []])
      expect(
        ended.stderr,
      ).toBe(`error: revoking the AccountSet orders locks out the clients of these accounts:
  db/web-a: Login shop/web
  db/jobs: Login db/jobs
  db/legacy: an adopted password of the user legacy
  db/copied: an adopted password of the user copied
Nothing was revoked. To revoke them all, add --force.
`)
    },
  )

  test('--force also revokes a retired password, and ends with one command for each Login', async () => {
    const items = applications()
    const ended = await revokeAmong(items, [...FORCED, '--context=prod'])
    expect([ended.code, revokedIn(ended)]).toEqual([0, ['web-a', 'web-b', 'jobs', 'legacy', 'copied']])
    expect(ended.stderr.split('\n').slice(-4)).toEqual([
      'To give each Login that you still use a new password, run:',
      '  mintonce rotate web -n shop --wait --context=prod',
      '  mintonce rotate jobs -n db --wait --context=prod',
      '',
    ])
    expect(await revokeAmong(items, ORDERS), 'a second run locks nobody out').toMatchObject({ code: 0 })
  })
})

test('gives no advice that would not help', async () => {
  const ended = team()
  ended.spec.notAfter = '2001-01-01T00:00:00Z'
  const said = async (hooks: object) =>
    (await revokeAmong([ended, ofLogin('web-a', 'shop/web')], FORCED, hooks)).stderr
  expect(await said({})).not.toMatch(/can mint again|restored its entry/)
  expect(await said({})).toContain('cannot mint until you remove that date')
  expect(await said({ response: { isRemoved: true } })).toContain(
    '--wait # after you have restored its entry',
  )
  expect(await said({ onRevoke: () => statusOf(403, 'Forbidden', 'no') })).not.toContain('mintonce rotate')
})

test('stores every revocation although the operator is down and one request fails', async () => {
  const items = people()
  for (const { status } of items) status.conditions = PENDING
  const onRevoke = ({ metadata }: Anything) =>
    metadata.name === 'janes' ? statusOf(403, 'Forbidden', 'no') : undefined
  expect(await revokeAmong(items, [...ORDERS, '--wait=1ms'], { onRevoke })).toMatchObject({
    code: 3,
    live: ['janes', 'neighbor', 'namesake'],
  })
  expect(await revokeAmong(items, [...ORDERS, '--wait=1ms'])).toMatchObject({
    code: 8,
    live: ['neighbor', 'namesake'],
  })
})

test('reports many unapplied repeats in one line', async () => {
  const items = [team(), ...Array.from({ length: 20 }, (_, at) => member(`p${at}`, `m${at}`))]
  for (const { status } of items) status.conditions = PENDING
  for (const { spec } of items) spec.accountSet = 'orders'
  await revokeAmong(items, [...ORDERS, '--wait=0'])
  const { code, stderr } = await revokeAmong(items, [...ORDERS, '--wait=1ms'])
  expect([code, stderr.match(/^error: .*/gm)]).toEqual([
    8,
    [expect.stringContaining('20 repeated revocations')],
  ])
})

test("fails while a member's Secret is lost, but not for the team of another set", async () => {
  const lost = team()
  Object.assign(lost.status, { reportedMembers: 1 })
  const items = [lost, mintedBy('bob', 'neighbor', { accountSet: 'billing' })]
  expect(await revokeAmong(items, [...ORDERS, '--wait=1ms'])).toMatchObject({ code: 8 })
  expect(await revokeAmong(items, ['--account-set=billing', '--wait=1s'])).toMatchObject({ code: 0 })
})

describe('the users that it cannot revoke', () => {
  const said = async (response: Response) =>
    revokeAmong(people(), ORDERS, { onCluster: async () => response })

  test('are named', async () => {
    const status = { otherUsers: { count: 5, names: ['mintonce', 'etl'] }, strayUsers: [{ username: 'old' }] }
    expect(
      (await said(Response.json({ kind: 'AccountSet', spec: { server: { adminSecret: 'admin' } }, status })))
        .stderr,
    ).toContain(
      'the admin user in the Secret admin, or the users that the AccountSet does not manage: mintonce, etl, old, and 3 more.',
    )
  })

  test('are unknown without permission to read the AccountSet', async () => {
    expect(await said(statusOf(403, 'Forbidden', 'accountsets is forbidden'))).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/cannot name the users .*: accountsets is forbidden/),
    })
  })
})

test.each(['ordres', TEAM])('the name %s is no success', async (name) => {
  expect(await revokeAmong(people(), ['--account-set', name])).toMatchObject({
    code: 4,
    stderr: expect.stringMatching(/Nothing was revoked\nDid you mean orders\?\n$/),
  })
})

test.each([
  ['--account-set=a -A', '-A requires --person'],
  ['--account-set=a --account-set=b', 'one --account-set at a time'],
  ['--account-set=a b', 'leave out "b"'],
  ['--account-set=a --everyone', 'choose --everyone or --account-set'],
  ['--account-set=a --id=x', '--id is for one credential'],
  ['--account-set=a --wait 30s', '--wait takes its time after "="'],
  ['--account-set=A', '"A" is not a valid name'],
  ['a --force', '--force requires --account-set'],
])('rejects %s', async (line, message) => {
  expect(await revokeAmong([], line.split(' '))).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(message),
    requests: [],
  })
})
