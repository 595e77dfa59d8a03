/** A team's world with the operator's real planner, on a server in memory. */

import { Outage } from '../../../../../../controllers/databases/errors.ts'
import { openDatabase } from '../../../../../../controllers/operator/connections/open-database.ts'
import type { TeamSpec } from '../../../../../../src/k8s/crds/account-set.ts'
import { createTeamWorld } from '../../../../../support/in-memory/team-world.ts'
import { type MemoryConnection, poolOf, serverInMemory } from '../../server.ts'

const ROLES = ['readers', 'writers']

export type TeamPlace = ReturnType<typeof createTeamPlace>
export type Member = ReturnType<TeamPlace['member']>

export function createTeamPlace(privileges: Partial<TeamSpec> = { memberOf: ['readers'] }) {
  const db = Object.assign(serverInMemory(), {
    /** Every call of a connection, with the users that it names. */
    calls: [] as string[],
    isDown: false,
    /** Runs before each call. */
    beforeCall: (_call: string): unknown => undefined,
  })
  db.overrides.findRoles = async (names) =>
    names.filter((name) => ROLES.includes(name)).map((name) => ({ name, canLogIn: false }))

  async function connect(): Promise<MemoryConnection> {
    const entries = Object.entries(db.connect()).map(([name, value]) => {
      if (typeof value !== 'function' || name === 'close') return [name, value]
      async function recorded(...args: unknown[]) {
        const call = `${name} ${JSON.stringify(args).match(/\w+_analysts_\w+/g) ?? ''}`.trim()
        db.calls.push(call)
        await db.beforeCall(call)
        if (db.isDown) throw new Outage('Unreachable', 'The server is down.')
        return Reflect.apply(value, undefined, args)
      }
      return [name, recorded]
    })
    return Object.fromEntries(entries)
  }

  const world = createTeamWorld({
    privileges,
    openDatabase: (endpoint) => openDatabase(endpoint, { pool: poolOf(connect) }),
  })

  function member(person: string) {
    const self = world.member(person)
    const { username } = self
    return {
      ...self,
      user: () => db.users.get(username),
      canLogIn: () => db.users.get(username)?.isLocked === false,
      hasSession: () => db.sessions.some((session) => session.username === username),
      openSession: () => void db.sessions.push({ id: db.sessions.length + 1, username, address: '10.0.0.7' }),
    }
  }

  /** Each of them has minted. */
  function crowd(size: number) {
    const people = Array.from({ length: size }, (_, index) => member(`person-${index}@example.org`))
    for (const person of people) person.mint()
    return people
  }

  return { ...world, db, member, crowd }
}

export const TEAM_SECRET = 'orders.analysts.account'

export async function readyTeam() {
  const world = createTeamPlace()
  await world.settle()
  world.events.length = 0
  return world
}

/** Both have a password and a session. */
export async function withJaneAndJoe() {
  const world = await readyTeam()
  const [jane, joe] = [world.member('jane@example.org'), world.member('joe@example.org')]
  for (const person of [jane, joe]) person.mint()
  await world.settle()
  for (const person of [jane, joe]) person.openSession()
  world.db.writes.length = 0
  return { world, jane, joe }
}

export const accessOf = (person: Member) => ({ canLogIn: person.canLogIn(), hasSession: person.hasSession() })
export const IN = { canLogIn: true, hasSession: true }
export const OUT = { canLogIn: false, hasSession: false }

export const writesIn = (calls: readonly string[]) => calls.filter((call) => /^(write|delete) /.test(call))
export const reasonsOf = ({ events }: TeamPlace) => events.map(({ reason }) => reason)
export const removeTeam = (world: TeamPlace) => world.edit({ teams: [] })
