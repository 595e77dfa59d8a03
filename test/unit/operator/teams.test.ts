/** What the operator does for a team and its people. The clock moves only when a test moves it. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { CallError } from '../../../src/controller/call-error.ts'
import { encodeData } from '../../../src/core/text.ts'
import { readTeam } from '../../../src/credentials/team/secrets.ts'
import { createMonitor } from '../../../src/operator/monitor.ts'
import { Refusal } from '../../../src/operator/servers/errors.ts'
import { RESYNC_MS, secretWith } from '../../support/in-memory/operator-world.ts'
import { DAY_MS, HOUR_MS } from '../../support/in-memory/team-world.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { OWNER } from './server.ts'
import { createTeamPlace, type Member, type TeamPlace } from './team-place.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'] }))
afterEach(() => void vi.useRealTimers())

const KEY = 'credentials.cozystack.io/'
const TEAM_SECRET = 'orders.analysts.account'

async function readyTeam() {
  const world = createTeamPlace()
  await world.settle()
  world.events.length = 0
  return world
}

/** Both have a password and a session. */
async function withJaneAndJoe() {
  const world = await readyTeam()
  const [jane, joe] = [world.member('jane@example.org'), world.member('joe@example.org')]
  for (const person of [jane, joe]) person.mint()
  await world.settle()
  for (const person of [jane, joe]) person.openSession()
  world.db.writes.length = 0
  return { world, jane, joe }
}

const accessOf = (person: Member) => ({ canLogIn: person.canLogIn(), hasSession: person.hasSession() })
const IN = { canLogIn: true, hasSession: true }
const OUT = { canLogIn: false, hasSession: false }

const writesIn = (calls: readonly string[]) => calls.filter((call) => /^(write|delete) /.test(call))
const reasonsOf = ({ events }: TeamPlace) => events.map(({ reason }) => reason)
const removeTeam = (world: TeamPlace) => world.edit({ teams: [] })

function change(world: TeamPlace, secret: Anything, edit: (copy: Anything) => unknown): void {
  const copy = structuredClone(secret)
  edit(copy)
  world.store(copy)
}

function failCalls({ hooks }: TeamPlace, failing: string): void {
  hooks.beforeCall = (call) => {
    if (call === failing) throw new CallError(`cannot ${call}`, 403)
  }
}

describe("a team's Secret", () => {
  test('tells the function how to mint, and the team gets neither a password nor a user', async () => {
    const world = createTeamPlace({ memberOf: ['readers'], requireReason: true })
    await world.settle()
    const secret = world.secret('analysts')
    expect(readTeam(secret)).toEqual({ set: 'orders', name: 'analysts', owner: OWNER })
    // Without the annotation `format`, version 0.3.0 cannot mint it.
    expect(secret.metadata.annotations).toEqual({
      [`${KEY}team-owner`]: OWNER,
      [`${KEY}team-format`]: 'scram-sha-256',
      [`${KEY}max-ttl`]: '8h',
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

  test("follows the list, and comes back after an edit or a delete, while the people's Secrets stay", async () => {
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

  test("is not written over somebody else's Secret", async () => {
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
      note: { revokeId: expect.anything() },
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

describe('a person', () => {
  test('gets a user with the rights of the team, and the note has their whole name', async () => {
    const { world, jane } = await withJaneAndJoe()
    expect(jane.user()).toMatchObject({
      isLocked: false,
      rights: [{ memberOf: 'readers' }],
      note: { owner: OWNER, identity: { team: 'analysts', person: 'jane@example.org' } },
    })
    expect([jane.isApplied(), world.team()?.people, world.set().status?.users]).toEqual([true, 2, []])
    const shown = JSON.stringify([world.set(), world.events, world.logged])
    expect(shown).not.toContain(decode(jane.secret().data.password).slice(-40))
  })

  test('is locked by their own revoke, which leaves the others alone', async () => {
    const { world, jane, joe } = await withJaneAndJoe()
    jane.revoke()
    expect(jane.isApplied()).toBe(false)
    await world.pass()
    expect([accessOf(jane), jane.isApplied(), accessOf(joe)]).toEqual([OUT, true, IN])
  })

  test.each(['the running operator', 'the next operator'])(
    'is locked by %s when somebody deletes their Secret',
    async (who) => {
      const { world, jane, joe } = await withJaneAndJoe()
      world.remove(jane.secret())
      await (who === 'the next operator' ? world.startTeamProcess() : world).settle()
      expect([accessOf(jane), accessOf(joe), world.team()?.people]).toEqual([OUT, IN, 1])
      jane.mint()
      await world.settle()
      expect(jane.canLogIn()).toBe(true)
    },
  )

  test('is not locked by an operator whose watch lacks their first mint', async () => {
    const world = await readyTeam()
    const before = world.watched()
    const jane = world.member('jane')
    jane.mint()
    await world.settle()
    await world.startTeamProcess().pass(before)
    expect(jane.canLogIn()).toBe(true)
  })

  test('stays applied while the server is down, and a mint waits for it', async () => {
    const { world, jane, joe } = await withJaneAndJoe()
    world.db.isDown = true
    jane.revoke()
    await world.pass()
    expect([world.ready().reason, jane.isApplied(), joe.isApplied()]).toEqual(['Unreachable', false, true])
    world.db.isDown = false
    await world.settle()
    expect([world.ready().reason, jane.isApplied(), accessOf(jane)]).toEqual(['Applied', true, OUT])
  })
})

describe('a Secret that is made by hand', () => {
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
  ])('and names %s changes no user', async (_, edit) => {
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

  test("out of a person's own ends that person's password", async () => {
    const { world, jane, joe } = await withJaneAndJoe()
    change(world, jane.secret(), ({ data }) => (data.username = encodeData(joe.username)))
    await world.settle()
    expect([accessOf(jane), accessOf(joe)]).toEqual([OUT, IN])
    expect(world.team()?.unapplied).toMatchObject([{ credential: jane.credential, state: 'Failed' }])
  })
})

describe('a user is never shared', () => {
  const expectRefused = (world: TeamPlace, { credential }: Member) =>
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
    expectRefused(world, second)
    expect(first.user()).toMatchObject({ isLocked: true, note: { identity: { person: first.person } } })
  })

  test("and a namesake's Secret does not keep the first person's password alive", async () => {
    const { world, first, second } = await withNamesakes()
    world.remove(first.secret())
    second.mint()
    await world.settle()
    world.clock.aheadMs += RESYNC_MS
    await world.settle()
    expect(accessOf(first)).toEqual(OUT)
    expectRefused(world, second)
  })

  test.each([
    ['was made by hand', undefined],
    ["is another AccountSet's", { owner: 'db/other' }],
    ["is an account's", { owner: OWNER, passwordId: 'p1' }],
  ])('with a user that %s, and the team can still leave', async (_, note) => {
    const world = await readyTeam()
    const jane = world.member('jane')
    world.db.users.set(jane.username, { isLocked: false, note, actsAs: [], rights: [] })
    jane.mint()
    await world.settle()
    expectRefused(world, jane)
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

describe("a change of the team's rights", () => {
  const WRITERS = [{ memberOf: 'writers' }]

  test.each(['the running operator', 'the next operator'])(
    'reaches all its people through %s',
    async (who) => {
      const world = await readyTeam()
      const people = world.crowd(50)
      await world.settle()
      world.setTeam({ memberOf: ['writers'] })
      await (who === 'the next operator' ? world.startTeamProcess() : world).settle()
      expect(people.map((person) => person.user()?.rights)).toEqual(people.map(() => WRITERS))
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
    expect(jane.user()).toMatchObject({ isLocked: false, rights: WRITERS })
    expect(world.db.writes.at(-1)).toBe(`setPassword ${jane.username}`)
  })

  test('does not hold up a revoke, and is not held up for ever by mints', async () => {
    const world = await readyTeam()
    const [first, ...others] = world.crowd(45) as [Member, ...Member[]]
    await world.settle()
    world.setTeam({ memberOf: ['writers'] })
    world.db.writes.length = 0
    first.revoke()
    await world.pass()
    expect(world.db.writes).toEqual(
      ['lock', 'removePassword', 'note'].map((step) => `${step} ${first.username}`),
    )
    for (let second = 0; second < 15; second++) {
      world.clock.aheadMs += 1000
      first.mint()
      await world.pass()
    }
    expect(others.map((person) => person.user()?.rights)).toEqual(others.map(() => WRITERS))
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

describe('when the team leaves the list', () => {
  function expectGone(world: TeamPlace, people: readonly Member[]): void {
    expect(people.map(accessOf)).toEqual(people.map(() => OUT))
    expect([...world.secrets.keys()]).toEqual(['admin'])
    expect([world.set().status?.teams, world.ready().status]).toEqual([undefined, 'True'])
  }

  test.each(['the running operator', 'the next operator'])(
    '%s deletes its Secret first, and then locks its people and deletes theirs',
    async (who) => {
      const { world, jane, joe } = await withJaneAndJoe()
      const people = [jane, joe, ...world.crowd(45)]
      await world.settle()
      removeTeam(world)
      const calls = await (who === 'the next operator' ? world.startTeamProcess() : world).settle()
      expect(writesIn(calls)[0]).toBe(`delete ${TEAM_SECRET}`)
      expectGone(world, people)
      expect(world.db.users.size).toBe(people.length)
      expect(reasonsOf(world).filter((reason) => reason === 'TeamRemoved')).toHaveLength(1)
    },
  )

  test('another team keeps its people', async () => {
    const { world, jane } = await withJaneAndJoe()
    const { teams = [] } = world.set().spec
    world.edit({ teams: [...teams, { name: 'support', maxTTL: '1h' }] })
    await world.settle()
    world.edit({ teams })
    await world.settle()
    expect([world.secret('support'), accessOf(jane), world.db.writes]).toEqual([undefined, IN, []])
  })

  test('the Secrets stay until the server has locked their users', async () => {
    const { world, jane, joe } = await withJaneAndJoe()
    world.db.isDown = true
    removeTeam(world)
    await world.pass()
    expect([world.secret('analysts'), jane.secret()]).toEqual([undefined, expect.anything()])
    expect(world.team()).toMatchObject({ state: 'Pending', people: 2 })
    world.db.isDown = false
    await world.settle()
    world.clock.aheadMs += RESYNC_MS
    await world.settle()
    expectGone(world, [jane, joe])
  })

  test.each(['team', 'person'])("a %s's Secret that cannot be deleted keeps nobody in", async (whose) => {
    const { world, jane, joe } = await withJaneAndJoe()
    failCalls(world, `delete ${whose === 'team' ? TEAM_SECRET : jane.secretName}`)
    removeTeam(world)
    await world.pass()
    expect([accessOf(jane), accessOf(joe)]).toEqual([OUT, OUT])
    expect(world.team()).toMatchObject({
      state: 'Pending',
      message: expect.stringContaining('cannot delete'),
    })
    failCalls(world, 'nothing')
    await world.settle()
    expectGone(world, [jane, joe])
  })

  test('a person whose Secret was deleted at the same time is locked too', async () => {
    const { world, jane, joe } = await withJaneAndJoe()
    for (const secret of [jane.secret(), joe.secret(), world.secret('analysts')]) world.remove(secret)
    removeTeam(world)
    await world.startTeamProcess().settle()
    expectGone(world, [jane, joe])
  })

  test.each(['first', 'later'])('a %s mint leaves no way in, wherever its write lands', async (kind) => {
    for (let landsAt = 0, hasRaced = true; hasRaced; landsAt++) {
      const { world, jane, joe } = await withJaneAndJoe()
      const racer = kind === 'first' ? world.member('new') : jane
      const write = racer.beginMint()
      let calls = 0
      world.hooks.beforeCall = world.db.beforeCall = () => calls++ === landsAt && write()
      removeTeam(world)
      await world.settle()
      hasRaced = calls > landsAt
      calls = Number.NaN
      // The last mint lands when the team is gone from the status.
      if (!hasRaced) write()
      await world.settle()
      expectGone(world, [jane, joe, racer])
      expect(world.db.writes.filter((step) => step.startsWith('setPassword'))).toEqual([])
    }
  })

  test('an operator that has not seen that yet applies no mint', async () => {
    const { world, jane, joe } = await withJaneAndJoe()
    const write = jane.beginMint()
    const before = world.watched()
    removeTeam(world)
    await world.settle()
    write()
    const secrets = [...(before.secrets ?? []), ...(world.watched().secrets ?? [])].filter(
      ({ credential, version }) =>
        credential !== jane.credential || version === jane.secret().metadata.resourceVersion,
    )
    await world.startTeamProcess().pass({ ...before, secrets })
    expect(accessOf(jane)).toEqual(OUT)
    await world.settle()
    expectGone(world, [jane, joe])
  })

  test('an operator whose AccountSet is older than a new team deletes nothing', async () => {
    const world = createTeamPlace()
    const withoutTeam = removeTeam(world)
    world.setTeam({})
    await world.settle()
    const jane = world.member('jane')
    jane.mint()
    await world.settle()
    const calls = await world.startTeamProcess().pass({ ...world.watched(), set: withoutTeam })
    expect([writesIn(calls), jane.canLogIn()]).toEqual([[], true])
  })

  test('and comes back, a mint unlocks the same user', async () => {
    const { world, jane, joe } = await withJaneAndJoe()
    removeTeam(world)
    await world.settle()
    world.setTeam({ memberOf: ['writers'] })
    await world.settle()
    jane.mint()
    await world.settle()
    expect(jane.user()).toMatchObject({ isLocked: false, rights: [{ memberOf: 'writers' }] })
    expect(joe.canLogIn()).toBe(false)
  })
})

describe('30 days after a password has ended', () => {
  test.each([
    ['by a revoke', 0],
    ['at its deadline, which nobody has applied', 8 * HOUR_MS],
  ])('%s, the Secret goes, and the next mint uses the same user', async (_, lifetime) => {
    const { world, jane, joe } = await withJaneAndJoe()
    if (lifetime === 0) jane.revoke()
    world.clock.aheadMs += lifetime + 30 * DAY_MS - HOUR_MS
    joe.mint()
    await world.settle()
    expect(jane.secret()).toBeDefined()

    world.clock.aheadMs += 2 * HOUR_MS
    await world.settle()
    expect([jane.secret(), accessOf(jane), accessOf(joe)]).toEqual([undefined, OUT, IN])
    expect(world.team()).toMatchObject({ state: 'Applied', people: 1 })

    world.db.writes.length = 0
    jane.mint()
    await world.settle()
    expect([world.db.writes, jane.isApplied()]).toEqual([[`setPassword ${jane.username}`], true])
  })

  test('a mint just before the delete keeps the Secret', async () => {
    const { world, jane } = await withJaneAndJoe()
    jane.revoke()
    await world.settle()
    world.clock.aheadMs += 31 * DAY_MS
    world.hooks.beforeCall = (call) => call === `delete ${jane.secretName}` && jane.mint()
    await world.settle()
    expect([jane.isApplied(), jane.canLogIn()]).toEqual([true, true])
  })
})

describe('the status', () => {
  test('stays ready when people fail, and lists and counts only 20 of them', async () => {
    const world = createTeamPlace()
    world.db.overrides.change = () => Promise.reject(new Refusal('Failed', 'The server refuses.'))
    await world.settle()
    const { lastTransitionTime } = world.ready()
    world.crowd(30)
    await world.settle()
    expect(world.set().status?.conditions).toMatchObject([{ status: 'True', lastTransitionTime }])
    expect(world.team()).toMatchObject({ state: 'Applied', people: 30 })
    expect(world.team()?.unapplied?.map(({ message }) => message)).toEqual(
      Array(20).fill('The server refuses.'),
    )
    const monitor = createMonitor({ sets: () => [world.set()], isReady: () => true })
    expect(await (await monitor.request('/metrics')).text()).toContain(
      'mintonce_accountset_unapplied_people{namespace="db",accountset="orders",team="analysts"} 20',
    )
  })

  test.each([
    ['the server', { survey: async () => ({ isDatabaseMissing: true, otherServers: 0, warnings: [] }) }],
    ['a trust rule', { warnOfTeams: async () => ['pg_hba.conf trusts everybody.'] }],
  ])('has one warning about %s, however many people there are', async (_, overrides) => {
    const world = createTeamPlace()
    Object.assign(world.db.overrides, overrides)
    await world.settle()
    world.crowd(30)
    await world.settle()
    expect(world.team()?.warnings).toHaveLength(1)
    expect(world.ready()).toMatchObject({ status: 'True', message: expect.stringContaining('Warning for') })
    expect(reasonsOf(world)).toEqual(['Applied', 'UserWarning'])
  })

  /** Each person has a role that somebody has granted by hand. */
  async function withWarnedPeople() {
    const world = await readyTeam()
    world.crowd(50)
    await world.settle()
    for (const [name, user] of world.db.users)
      world.db.users.set(name, { ...user, rights: [...user.rights, { memberOf: 'admins' }] })
    world.clock.aheadMs += RESYNC_MS
    await world.settle()
    return world
  }

  test('has one warning for all that concern single people', async () => {
    const world = await withWarnedPeople()
    expect(world.team()?.warnings).toEqual([
      expect.stringMatching(/^orders\.analysts\.\S+ \(and 49 more\): The user also has the role "admins"/),
    ])
    expect(reasonsOf(world)).toEqual(['UserWarning'])
  })

  test('does not announce that warning again after a restart', async () => {
    const world = await withWarnedPeople()
    const { warnings } = world.team() ?? {}
    await world.startTeamProcess().settle()
    expect([world.team()?.warnings, reasonsOf(world)]).toEqual([warnings, ['UserWarning']])
  })

  test('warns of a trust rule only if there is a team', async () => {
    const world = createTeamPlace()
    world.db.overrides.warnOfTeams = async () => ['pg_hba.conf trusts everybody.']
    world.edit({ teams: [], accounts: [{ name: 'web' }] })
    await world.settle()
    expect(JSON.stringify(world.set().status)).not.toContain('pg_hba.conf')
  })
})

describe('the cost', () => {
  /** The calls to Kubernetes and to the database for a first mint, a later mint and a revoke. */
  async function costAmong(size: number) {
    const world = await readyTeam()
    world.crowd(size)
    await world.settle()
    const jane = world.member('jane')
    const costs: string[][] = []
    for (const act of [jane.mint, jane.mint, jane.revoke]) {
      // The routine check of everybody is due, and must give way.
      world.clock.aheadMs += RESYNC_MS
      world.db.calls.length = 0
      act()
      costs.push([...(await world.pass()), ...world.db.calls])
      expect(jane.isApplied()).toBe(true)
      await world.settle()
    }
    return costs
  }

  test('of a mint or a revoke is the same among 150 people as alone', async () => {
    const costs = await costAmong(150)
    expect(costs).toEqual(await costAmong(0))
    expect(costs.flat().filter((call) => /^list|person/.test(call))).toEqual([])
  })

  test('of idle operators is no write, also after a restart', async () => {
    const world = await readyTeam()
    const people = world.crowd(150)
    await world.settle()
    for (const person of people.slice(0, 10)) person.revoke()
    await world.settle()
    world.db.writes.length = 0
    const other = world.startTeamProcess()
    for (const operator of [other, world, other, world]) {
      world.clock.aheadMs += RESYNC_MS
      expect(await operator.settle()).toEqual(['get admin'])
    }
    expect(world.db.writes).toEqual([])
  })

  test('of a watch that does not work is a list, and a revoke still arrives', async () => {
    const { world, jane } = await withJaneAndJoe()
    jane.revoke()
    expect(await world.pass({ set: world.set(), secrets: undefined })).toContain('list teams')
    expect(accessOf(jane)).toEqual(OUT)
  })
})
