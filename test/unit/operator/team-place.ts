/** A team's world with the operator's real planner, on a server in memory. */
import type { TeamSpec } from '../../../src/operator/account-set.ts'
import { openDatabase } from '../../../src/operator/open-database.ts'
import type { Connection } from '../../../src/operator/servers/connection.ts'
import { Outage } from '../../../src/operator/servers/errors.ts'
import { createTeamWorld } from '../../support/in-memory/team-world.ts'
import { serverInMemory } from './server.ts'

const ROLES = ['readers', 'writers']

export type TeamPlace = ReturnType<typeof createTeamPlace>
export type Member = ReturnType<TeamPlace['member']>

export function createTeamPlace(rights: Partial<TeamSpec> = { memberOf: ['readers'] }) {
  const db = Object.assign(serverInMemory(), {
    /** Every call of a connection, with the users that it names. */
    calls: [] as string[],
    isDown: false,
    /** Runs before each call. */
    beforeCall: (_call: string): unknown => undefined,
  })
  db.overrides.findRoles = async (names) =>
    names.filter((name) => ROLES.includes(name)).map((name) => ({ name, canLogIn: false }))

  async function connect(): Promise<Connection> {
    const entries = Object.entries(db.connect()).map(([name, value]) => {
      if (typeof value !== 'function' || name === 'close') return [name, value]
      async function noted(...args: unknown[]) {
        const call = `${name} ${JSON.stringify(args).match(/\w+_analysts_\w+/g) ?? ''}`.trim()
        db.calls.push(call)
        await db.beforeCall(call)
        if (db.isDown) throw new Outage('Unreachable', 'The server is down.')
        return Reflect.apply(value, undefined, args)
      }
      return [name, noted]
    })
    return Object.fromEntries(entries)
  }

  const world = createTeamWorld({ rights, openDatabase: (endpoint) => openDatabase(endpoint, connect) })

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
