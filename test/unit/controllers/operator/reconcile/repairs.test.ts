/** Which writes count as repairs, and how they are reported. The real planner works on a server in memory. */
import { describe, expect, test } from 'vitest'
import { Rejection } from '../../../../../controllers/databases/errors.ts'
import type { FoundUser } from '../../../../../controllers/databases/found-user.ts'
import { RESYNC_MS } from '../../../../support/in-memory/operator-world.ts'
import { HOUR_MS } from '../../../../support/in-memory/team-world.ts'
import type { Anything } from '../../../../support/kube.ts'
import { readyTeam, reasonsOf, removeTeam, type TeamPlace, withJaneAndJoe, writesIn } from './teams/place.ts'

const VERIFIER = `SCRAM-SHA-256$4096:${'A'.repeat(22)}==$${'A'.repeat(43)}=:${'A'.repeat(43)}=`
const BOB = { name: 'bob', memberOf: ['readers'] }

const repairsIn = ({ logged }: TeamPlace): readonly string[] =>
  logged.flatMap(([, event, fields]: Anything) =>
    event === 'user_repaired' ? `${fields.username} ${fields.change}` : [],
  )

const conditionsOf = (world: TeamPlace) =>
  world.set().status?.conditions?.map(({ type, status }) => `${type}=${status}`)

function change({ db }: TeamPlace, username: string, fields: Partial<FoundUser>): void {
  db.users.set(username, { ...(db.users.get(username) as FoundUser), ...fields })
}

function resync(world: TeamPlace, operator: Pick<TeamPlace, 'settle'> = world) {
  world.clock.aheadMs += RESYNC_MS
  return operator.settle()
}

async function withBob() {
  const world = await readyTeam()
  world.edit({ accounts: [BOB] })
  await world.settle()
  world.mint('bob', {}, VERIFIER)
  await world.settle()
  return world
}

describe('ordinary work is not a repair', () => {
  const STEPS: readonly ((world: TeamPlace) => unknown)[] = [
    (world) => world.edit({ accounts: [BOB] }),
    (world) => world.mint('bob', {}, VERIFIER),
    (world) => world.crowd(25),
    (world) => world.edit({ accounts: [{ ...BOB, memberOf: ['writers'] }] }),
    (world) => world.setTeam({ memberOf: ['writers'] }),
    (world) => world.member('person-1@example.org').openSession(),
    (world) => world.member('person-1@example.org').revoke(),
    (world) => world.setTeam({ memberOf: ['readers'] }),
    (world) => world.member('person-1@example.org').mint(),
    (world) => world.edit({ accounts: [] }),
    (world) => world.db.users.delete('bob'),
    (world) => world.edit({ accounts: [BOB] }),
    (world) => world.revoke('bob'),
    removeTeam,
  ]

  test.each(['one process', 'a new process for each step', 'two replicas'])('for %s', async (who) => {
    const world = await readyTeam()
    const second = world.startTeamProcess()
    for (const step of STEPS) {
      step(world)
      const operator = who === 'a new process for each step' ? world.startTeamProcess() : world
      await operator.reconcile()
      if (who === 'two replicas') await resync(world, second)
      await resync(world, operator)
    }
    expect([repairsIn(world), world.set().status?.repairs]).toEqual([[], undefined])
  })

  test.each([
    ['changed', [{ ...BOB, memberOf: ['writers'] }]],
    ['removed', []],
  ])('a replica that has not seen the %s account yet undoes nothing', async (_, accounts) => {
    const world = await withBob()
    const behind = world.startTeamProcess()
    await behind.settle()
    const stale = world.watched()
    world.edit({ accounts })
    world.hooks.beforeCall = (call) => {
      if (call.startsWith('delete')) throw new Error('the Secret is still there')
    }
    await world.reconcile()
    world.db.writes.length = 0
    await behind.reconcile(stale)
    expect([world.db.writes, repairsIn(world)]).toEqual([[], []])
  })

  test('a move to an empty server that is unreachable at first', async () => {
    const world = await withBob()
    world.edit({ server: { ...world.set().spec.server, host: 'new.db.svc' } })
    world.db.users.clear()
    world.db.isDown = true
    await world.reconcile()
    world.db.isDown = false
    await resync(world)
    expect([world.db.users.has('bob'), repairsIn(world)]).toEqual([true, []])
  })
})

describe('rereading the AccountSet', () => {
  const rolesOfBob = ({ db }: TeamPlace) =>
    db.users.get('bob')?.privileges.flatMap((each) => ('memberOf' in each ? each.memberOf : []))
  const countReads = (calls: readonly string[]) => calls.filter((call) => call === 'get set').length

  test.each<[string, number, (world: TeamPlace) => unknown]>([
    ['a new password', 0, (world) => world.mint('bob', {}, VERIFIER.replace('AAAA', 'BBBB'))],
    ['a revocation', 0, (world) => world.revoke('bob')],
    ['a removed role', 0, (world) => world.edit({ accounts: [{ name: 'bob' }] })],
    ['an added role', 1, (world) => world.edit({ accounts: [{ ...BOB, memberOf: ['readers', 'writers'] }] })],
    ['ten new members', 1, (world) => world.crowd(10)],
  ])('%s takes %i reads', async (_, count, act) => {
    const world = await withBob()
    act(world)
    expect(countReads(await world.reconcile())).toBe(count)
    expect(world.ready().reason).toBe('Applied')
  })

  test.each([
    ['withholds an added role', ['readers', 'writers'], ['readers'], 'UserPending'],
    ['does not leave a user without its replacement role', ['writers'], ['writers'], 'Applied'],
  ])('a failure %s', async (_, memberOf, roles, reason) => {
    const world = await withBob()
    world.edit({ accounts: [{ ...BOB, memberOf }] })
    world.hooks.beforeCall = (call) => {
      if (call === 'get set') throw new Error('no answer')
    }
    await world.reconcile()
    expect([rolesOfBob(world), world.ready().reason]).toEqual([roles, reason])
  })

  test('a team member loses a replaced role, although the replacement is outdated', async () => {
    const world = await withBob()
    world.setTeam({ memberOf: ['readers'] })
    await world.settle()
    const jane = world.member('jane')
    jane.mint(VERIFIER)
    await world.settle()
    const hasRole = (memberOf: string) =>
      world.db.users
        .get(jane.username)
        ?.privileges.some((each) => 'memberOf' in each && each.memberOf === memberOf)
    expect(hasRole('readers')).toBe(true)

    world.setTeam({ memberOf: ['writers'] })
    const stale = world.watched()
    world.setTeam({ memberOf: ['auditors'] })
    await world.reconcile(stale)
    expect([hasRole('readers'), hasRole('writers')]).toEqual([false, false])
  })

  test('an outdated replacement leaves the role of an entry, and the retry applies the current spec', async () => {
    const world = await withBob()
    world.edit({ accounts: [{ ...BOB, memberOf: ['writers'] }] })
    const stale = world.watched()
    world.edit({ accounts: [{ ...BOB, memberOf: ['readers', 'writers'] }] })
    await world.reconcile(stale)
    expect(rolesOfBob(world)).toEqual(['readers'])
    await world.reconcile(stale)
    expect(rolesOfBob(world)).toEqual(['readers', 'writers'])
  })
})

describe('a repair is reported', () => {
  test('when a restore has raised the privileges together with the marker', async () => {
    const world = await withBob()
    const dumped = world.db.users.get('bob') as FoundUser
    world.edit({ accounts: [{ name: 'bob' }] })
    await world.settle()
    world.db.users.set('bob', dumped)
    await resync(world)
    expect(repairsIn(world)).toEqual(['bob Privileges'])
  })

  test('when it succeeds, although the server rejected it at first', async () => {
    const world = await withBob()
    change(world, 'bob', { isLocked: true })
    world.db.beforeCall = (call) => {
      if (call === 'change') throw new Rejection('Failed', 'Denied.')
    }
    await resync(world)
    expect(repairsIn(world)).toEqual([])
    world.db.beforeCall = () => undefined
    await resync(world)
    expect(repairsIn(world)).toEqual(['bob Locked'])
  })

  test('when the server goes down right after it', async () => {
    const world = await withBob()
    world.revoke('bob')
    await world.settle()
    change(world, 'bob', { isLocked: false })
    world.db.beforeCall = () => {
      world.db.isDown = world.db.users.get('bob')?.isLocked === true
    }
    await world.reconcile()
    expect([world.ready().reason, repairsIn(world)]).toEqual(['Unreachable', ['bob Unlocked']])
  })

  test('when a manually unlocked member is revoked again, and when a revoked one has a session', async () => {
    const { world, jane, joe } = await withJaneAndJoe()
    for (const person of [jane, joe]) person.revoke()
    await world.settle()
    change(world, jane.username, { isLocked: false })
    jane.revoke()
    joe.openSession()
    await resync(world, world.startTeamProcess())
    expect(repairsIn(world)).toEqual([`${jane.username} Unlocked`, `${joe.username} Session`])
  })

  test('when a member without a Secret comes back, but not when their Secret is deleted', async () => {
    const { world, jane } = await withJaneAndJoe()
    const dumped = jane.user() as FoundUser
    world.remove(jane.secret())
    await resync(world)
    expect([jane.canLogIn(), repairsIn(world)]).toEqual([false, []])
    world.db.users.set(jane.username, dumped)
    await resync(world)
    expect([jane.canLogIn(), repairsIn(world)]).toEqual([false, [`${jane.username} Unlocked`]])
  })

  test('for each user of a restore, without suspecting a second writer', async () => {
    const world = await readyTeam()
    const people = world.crowd(25)
    await world.settle()
    world.db.users.clear()
    await resync(world)
    expect(repairsIn(world)).toHaveLength(25)
    const notes = world.events.map(({ note }) => note).join()
    expect(people.filter(({ username }) => !notes.includes(username))).toEqual([])
    expect([world.events.length, world.set().status?.repairs?.length]).toEqual([11, 20])
    expect(conditionsOf(world)).toEqual(['Ready=True'])
    expect(writesIn(await resync(world))).toEqual([])
  })
})

test('the third repair of one user sets a condition, across restarts, until the repairs stop', async () => {
  const world = await withBob()
  for (const expected of [[], [], ['RepeatedRepairs=True'], ['RepeatedRepairs=True']]) {
    change(world, 'bob', { isLocked: true })
    await resync(world, world.startTeamProcess())
    expect(conditionsOf(world)).toEqual(['Ready=True', ...expected])
  }
  expect(reasonsOf(world).filter((reason) => reason === 'RepeatedRepairs')).toHaveLength(1)
  expect(writesIn(await resync(world))).toEqual([])

  world.clock.aheadMs += HOUR_MS
  await resync(world)
  expect(conditionsOf(world)).toEqual(['Ready=True'])
  change(world, 'bob', { isLocked: true })
  await resync(world)
  expect(world.set().status?.repairs).toMatchObject([{ username: 'bob', change: 'Locked', count: 1 }])
})

describe('a renamed user', () => {
  async function withRenamedBob() {
    const world = await withBob()
    const bob = world.db.users.get('bob') as FoundUser
    world.db.users.delete('bob')
    return { world, rename: () => world.db.users.set('robert', bob) }
  }

  test('keeps the revocation from being applied until it is locked', async () => {
    const { world, rename } = await withRenamedBob()
    rename()
    const { change: apply } = world.db.connect()
    world.db.overrides.change = (username, step) =>
      username === 'robert' ? Promise.reject(new Rejection('Failed', 'Denied.')) : apply(username, step)
    world.revoke('bob')
    await world.startTeamProcess().settle()
    expect(world.user('bob')).toMatchObject({
      state: 'Failed',
      message: expect.stringContaining('renamed to "robert"'),
    })

    delete world.db.overrides.change
    await world.startTeamProcess().settle()
    expect([world.user('bob').state, world.db.users.get('robert')?.isLocked]).toEqual(['Applied', true])
  })

  test('only gets a warning if its revocation was applied earlier, as before an upgrade', async () => {
    const { world, rename } = await withRenamedBob()
    world.revoke('bob')
    await world.settle()
    rename()
    await world.startTeamProcess().settle()
    expect([world.db.users.get('robert')?.isLocked, world.set().status?.strayUsers?.length]).toEqual([
      false,
      1,
    ])
  })
})
