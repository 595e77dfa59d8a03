/** A team's Secret, its people's users, and their rights. The clock moves only when a test moves it. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { encodeData } from '../../../../../../src/core/text.ts'
import { readTeam } from '../../../../../../src/credentials/team/secrets.ts'
import { RESYNC_MS, secretWith } from '../../../../../support/in-memory/operator-world.ts'
import { type Anything, decode } from '../../../../../support/kube.ts'
import { OWNER } from '../../server.ts'
import {
  accessOf,
  createTeamPlace,
  IN,
  type Member,
  OUT,
  readyTeam,
  removeTeam,
  TEAM_SECRET,
  type TeamPlace,
  withJaneAndJoe,
  writesIn,
} from './place.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'] }))
afterEach(() => void vi.useRealTimers())

const KEY = 'credentials.cozystack.io/'
function change(world: TeamPlace, secret: Anything, edit: (copy: Anything) => unknown): void {
  const copy = structuredClone(secret)
  edit(copy)
  world.store(copy)
}

describe("a team's Secret", () => {
  test('configures the mint service, and the team gets neither a password nor a user', async () => {
    const world = createTeamPlace({ memberOf: ['readers'], requireReason: true })
    await world.settle()
    const secret = world.secret('analysts')
    expect(readTeam(secret)).toEqual({ set: 'orders', name: 'analysts', owner: OWNER })
    // Without the annotation `format`, version 0.3.0 cannot mint it.
    expect(secret.metadata.annotations).toEqual({
      [`${KEY}team-owner`]: OWNER,
      [`${KEY}tls-mode`]: 'verify-full',
      [`${KEY}team-format`]: 'scram-sha-256',
      [`${KEY}max-ttl`]: '8h',
      [`delivery.${KEY}access`]: 'role readers',
      [`${KEY}require-reason`]: 'true',
      [`${KEY}address`]: 'postgresql://pg.db.svc:5432/app',
    })
    expect(Object.keys(secret.data)).toEqual(['username'])
    expect(world.db.writes).toEqual([])
    expect(world.set().status).toMatchObject({
      users: [],
      teams: [{ name: 'analysts', credential: 'orders.analysts', state: 'Applied', people: 0 }],
      conditions: [{ status: 'True', message: 'the database has 0 users and 1 team of this AccountSet' }],
    })
  })

  test('notes new privileges, without a list of the Secrets', async () => {
    const world = createTeamPlace({ memberOf: ['readers'] })
    await world.settle()
    world.setTeam({ memberOf: [], role: 'app' })
    expect(await world.settle()).not.toContain('list')
    expect(world.secret('analysts').metadata.annotations[`delivery.${KEY}access`]).toBe('role app')
  })

  test('follows the spec and is restored after an edit or a deletion, without affecting member Secrets', async () => {
    const { world, jane } = await withJaneAndJoe()
    const readMaxTtl = () => world.secret('analysts').metadata.annotations[`${KEY}max-ttl`]
    const disturbances = [
      () => world.setTeam({ memberOf: ['readers'], maxTTL: '1h' }),
      () => change(world, world.secret('analysts'), ({ metadata }) => (metadata.annotations = {})),
      () => world.remove(world.secret('analysts')),
    ]
    for (const disturb of disturbances) {
      disturb()
      expect(writesIn(await world.settle())).toEqual([`write ${TEAM_SECRET}`, 'write status'])
      expect(readMaxTtl()).toBe('1h')
    }
    expect([accessOf(jane), world.db.writes]).toEqual([IN, []])
  })

  test('does not overwrite an unrelated Secret', async () => {
    const world = createTeamPlace()
    const foreign = world.store(secretWith(TEAM_SECRET, { password: 'theirs' }))
    await world.settle()
    expect(world.secret('analysts')).toBe(foreign)
    expect(world.team()).toMatchObject({
      state: 'Failed',
      message: expect.stringContaining('rename the team'),
    })
    expect(world.ready()).toMatchObject({ reason: 'UserFailed' })
  })

  test('takes the name of a shared account after that is locked, and can give it back', async () => {
    const world = createTeamPlace()
    world.edit({ teams: [], accounts: [{ name: 'analysts' }] })
    await world.settle()
    world.edit({ accounts: [] })
    world.setTeam({})
    await world.settle()
    expect(world.db.users.get('analysts')).toMatchObject({
      isLocked: true,
      marker: { revokeId: expect.anything() },
    })
    expect(readTeam(world.secret('analysts'))).toBeDefined()

    const jane = world.member('jane')
    jane.mint()
    await world.settle()
    world.edit({ teams: [], accounts: [{ name: 'analysts' }] })
    await world.settle()
    expect([readTeam(world.secret('analysts')), jane.secret(), jane.canLogIn()]).toEqual([
      undefined,
      undefined,
      false,
    ])
    expect(world.user('analysts')).toMatchObject({ state: 'Applied' })
  })
})

describe('a team member', () => {
  test("gets a user with the team's privileges, and an ownership marker with their full name", async () => {
    const { world, jane } = await withJaneAndJoe()
    expect(jane.user()).toMatchObject({
      isLocked: false,
      privileges: [{ memberOf: 'readers' }],
      marker: { owner: OWNER, identity: { team: 'analysts', person: 'jane@example.org' } },
    })
    expect([jane.isApplied(), world.team()?.people, world.set().status?.users]).toEqual([true, 2, []])
    const shown = JSON.stringify([world.set(), world.events, world.logged])
    expect(shown).not.toContain(decode(jane.secret().data.password).slice(-40))
  })

  test('is locked when they revoke their password, without affecting other members', async () => {
    const { world, jane, joe } = await withJaneAndJoe()
    jane.revoke()
    expect(jane.isApplied()).toBe(false)
    await world.reconcile()
    expect([accessOf(jane), jane.isApplied(), accessOf(joe)]).toEqual([OUT, true, IN])
  })

  test.each(['the running operator', 'the next operator'])(
    'is locked by %s when somebody deletes their Secret',
    async (who) => {
      const { world, jane, joe } = await withJaneAndJoe()
      world.remove(jane.secret())
      await (who === 'the next operator' ? world.startTeamProcess() : world).settle()
      expect([accessOf(jane), accessOf(joe), world.team()?.people]).toEqual([OUT, IN, 1])
      world.clock.aheadMs += 1000
      jane.mint()
      await world.settle()
      expect(jane.canLogIn()).toBe(true)
    },
  )

  test('is not locked by an operator whose watch has missed their first password', async () => {
    const world = await readyTeam()
    const before = world.watched()
    const jane = world.member('jane')
    jane.mint()
    await world.settle()
    await world.startTeamProcess().reconcile(before)
    expect(jane.canLogIn()).toBe(true)
  })

  test('stays applied while the server is down, and a new password stays pending', async () => {
    const { world, jane, joe } = await withJaneAndJoe()
    world.db.isDown = true
    jane.revoke()
    await world.reconcile()
    expect([world.ready().reason, jane.isApplied(), joe.isApplied()]).toEqual(['Unreachable', false, true])
    world.db.isDown = false
    await world.settle()
    expect([world.ready().reason, jane.isApplied(), accessOf(jane)]).toEqual(['Applied', true, OUT])
  })
})

describe('a manually written Secret', () => {
  test.each<[string, (secret: Anything, victim: Member) => unknown]>([
    ["an account's user", ({ data }) => (data.username = encodeData('web'))],
    ["another person's user", ({ data }, { username }) => (data.username = encodeData(username))],
    [
      'another person and their user',
      ({ data, metadata }, { username, person }) => {
        data.username = encodeData(username)
        metadata.annotations[`${KEY}person`] = person
      },
    ],
    ['no person', ({ metadata }) => delete metadata.annotations[`${KEY}person`]],
  ])('that names %s changes no user', async (_, edit) => {
    const { world, jane } = await withJaneAndJoe()
    world.edit({ accounts: [{ name: 'web' }] })
    await world.settle()
    world.db.writes.length = 0
    const other = world.member('other')
    other.mint()
    change(world, other.secret(), (secret) => edit(secret, jane))
    await world.settle()
    expect(world.db.writes).toEqual([])
    expect(world.team()?.unapplied).toMatchObject([
      {
        credential: other.credential,
        state: 'Failed',
        message: expect.stringContaining('Delete the Secret'),
      },
    ])
    expect([world.ready().status, jane.isApplied()]).toEqual(['True', true])

    removeTeam(world)
    await world.settle()
    expect(other.secret()).toBeUndefined()
  })

  test("that replaces a member's own Secret invalidates that member's password", async () => {
    const { world, jane, joe } = await withJaneAndJoe()
    change(world, jane.secret(), ({ data }) => (data.username = encodeData(joe.username)))
    await world.settle()
    expect([accessOf(jane), accessOf(joe)]).toEqual([OUT, IN])
    expect(world.team()?.unapplied).toMatchObject([{ credential: jane.credential, state: 'Failed' }])
  })
})

describe('a user is never shared', () => {
  const expectRejected = (world: TeamPlace, { credential }: Member) =>
    expect(world.team()?.unapplied).toMatchObject([
      { credential, state: 'Failed', message: expect.stringContaining('did not create it for this person') },
    ])

  /** Their names have the same digest. */
  async function withNamesakes() {
    const world = await readyTeam()
    const [first, second] = [world.member('jane@2390.example.org'), world.member('jane@28330.example.org')]
    expect(second.username).toBe(first.username)
    first.mint()
    await world.settle()
    first.openSession()
    return { world, first, second }
  }

  test('by two people whose names collide, even after the first one has gone', async () => {
    const { world, first, second } = await withNamesakes()
    world.remove(first.secret())
    await world.settle()
    second.mint()
    await world.settle()
    expectRejected(world, second)
    expect(first.user()).toMatchObject({ isLocked: true, marker: { identity: { person: first.person } } })
  })

  test("and a namesake's Secret does not keep the first person's password alive", async () => {
    const { world, first, second } = await withNamesakes()
    world.remove(first.secret())
    second.mint()
    await world.settle()
    world.clock.aheadMs += RESYNC_MS
    await world.settle()
    expect(accessOf(first)).toEqual(OUT)
    expectRejected(world, second)
  })

  test.each([
    ['was created manually', undefined],
    ["is another AccountSet's", { owner: 'db/other' }],
    ["is an account's", { owner: OWNER, clusters: ['blue'], passwordId: 'p1' }],
  ])('with a user that %s, and the team can still be removed', async (_, marker) => {
    const world = await readyTeam()
    const jane = world.member('jane')
    world.db.users.set(jane.username, { isLocked: false, marker, actsAs: [], privileges: [] })
    jane.mint()
    await world.settle()
    expectRejected(world, jane)
    removeTeam(world)
    await world.settle()
    expect([world.db.writes, jane.secret(), world.team()]).toEqual([[], undefined, undefined])
  })

  test('with an account that adopts it', async () => {
    const { world, jane } = await withJaneAndJoe()
    world.edit({ accounts: [{ name: 'web', username: jane.username, adopt: true }] })
    await world.settle()
    expect(world.user('web')).toMatchObject({
      state: 'Failed',
      message: expect.stringContaining("belongs to one of a team's people"),
    })
    expect([world.db.writes, accessOf(jane), jane.isApplied()]).toEqual([[], IN, true])
  })
})

describe("a change of the team's privileges", () => {
  const WRITERS = [{ memberOf: 'writers' }]

  test.each(['the running operator', 'the next operator'])(
    'reaches all its members through %s',
    async (who) => {
      const world = await readyTeam()
      const people = world.crowd(50)
      await world.settle()
      world.setTeam({ memberOf: ['writers'] })
      await (who === 'the next operator' ? world.startTeamProcess() : world).settle()
      expect(people.map((person) => person.user()?.privileges)).toEqual(people.map(() => WRITERS))
    },
  )

  test('updates 20 members per reconciliation, so that new passwords can be applied in between', async () => {
    const world = await readyTeam()
    world.crowd(30)
    await world.settle()
    world.setTeam({ memberOf: ['writers'] })
    world.db.writes.length = 0
    await world.reconcile()
    expect(world.db.writes.filter((step) => step.startsWith('grant'))).toHaveLength(20)
  })

  test.each(['running', 'next'])(
    'is not applied before the %s operator has reached the last person',
    async (which) => {
      const world = await readyTeam()
      const people = world.crowd(45)
      await world.settle()
      world.setTeam({ memberOf: ['writers'] })
      await world.reconcile()
      const operator = which === 'next' ? world.startTeamProcess() : world
      await operator.reconcile()
      expect([world.team()?.state, world.ready()?.status]).toEqual(['Pending', 'False'])
      await operator.settle()
      expect([world.team()?.state, world.ready()?.status]).toEqual(['Applied', 'True'])
      for (const person of people) expect(person.user()?.privileges).toEqual(WRITERS)
    },
  )

  test('reaches a revoked person before their next password works', async () => {
    const { world, jane } = await withJaneAndJoe()
    jane.revoke()
    await world.settle()
    world.setTeam({ memberOf: ['writers'] })
    await world.settle()
    jane.mint()
    await world.settle()
    expect(jane.user()).toMatchObject({ isLocked: false, privileges: WRITERS })
    expect(world.db.writes.at(-1)).toBe(`setPassword ${jane.username}`)
  })

  test('neither blocks a revocation nor is starved by new passwords', async () => {
    const world = await readyTeam()
    const [first, ...others] = world.crowd(45) as [Member, ...Member[]]
    await world.settle()
    world.setTeam({ memberOf: ['writers'] })
    world.db.writes.length = 0
    first.revoke()
    await world.reconcile()
    expect(world.db.writes).toEqual(
      ['lock', 'removePassword', 'writeMarker'].map((step) => `${step} ${first.username}`),
    )
    for (let second = 0; second < 15; second++) {
      world.clock.aheadMs += 1000
      first.mint()
      await world.reconcile()
    }
    expect(others.map((person) => person.user()?.privileges)).toEqual(others.map(() => WRITERS))
  })

  test('to a role that does not exist fails the team before anybody mints', async () => {
    const world = await readyTeam()
    world.setTeam({ memberOf: ['reeders'] })
    await world.settle()
    expect(world.ready()).toMatchObject({
      reason: 'UserFailed',
      message: 'orders.analysts: The role "reeders" does not exist. Create it, or correct the team.',
    })
  })
})
