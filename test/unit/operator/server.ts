/** A database server in memory, behind the operator's interface for connections. */
import { isDeepStrictEqual } from 'node:util'
import type { Change, Connection, FoundUser } from '../../../src/operator/servers/connection.ts'
import { filterInNote, writeNote } from '../../../src/operator/servers/ownership-marker.ts'

export const OWNER = 'db/orders'
let servers = 0

function rightsAfter(step: Change, { rights }: FoundUser): FoundUser['rights'] {
  if (step.do === 'grant') return [...rights, ...step.rights]
  if (step.do !== 'takeAway') return rights
  return rights.filter((right) => !step.rights.some((taken) => isDeepStrictEqual(taken, right)))
}

/** `live` names the users that have the password `p1`. Each of them has one session. */
export function serverInMemory(live: readonly string[] = []) {
  const note = { owner: OWNER, passwordId: 'p1' }
  const users = new Map<string, FoundUser>(
    live.map((name) => [name, { isLocked: false, note, actsAs: [], rights: [] }]),
  )
  const server = {
    id: `server-${++servers}`,
    users,
    sessions: live.map((username, id) => ({ id, username, address: '10.0.0.7' })),
    /** Such as "lock jane". */
    writes: [] as string[],
    connections: { opened: 0, closed: 0 },
    otherServers: 0,
    /** Replaces calls of the connections that are opened from now on. */
    overrides: {} as { -readonly [call in keyof Connection]?: Connection[call] },
    connect,
  }

  const change: Connection['change'] = async (username, step) => {
    server.writes.push(`${step.do} ${username}`)
    const before = users.get(username) ?? { isLocked: true, actsAs: [], rights: [] }
    const isLocked = step.do === 'lock' || (before.isLocked && step.do !== 'setPassword')
    users.set(username, {
      ...before,
      isLocked,
      rights: rightsAfter(step, before),
      ...('note' in step && { note: step.note }),
    })
  }

  const listAccounts = () =>
    [...users].map(([username, { note, isLocked }]) => ({
      username,
      note: note ? writeNote(note) : null,
      canLogIn: !isLocked,
    }))

  function connect(): Connection {
    server.connections.opened++
    return {
      serverId: server.id,
      lowersDatabaseNames: false,
      requireWritable: async () => undefined,
      checkLogin: async () => ({ endsSessions: true }),
      hasDatabase: async () => false,
      findUsers: async () => new Map(users),
      findOpenNotes: async (_owner, scope, people = []) =>
        [...users].flatMap(([username, { note, isLocked }]) => {
          const isInScope = scope === 'all' || (scope === 'people') === (note?.identity !== undefined)
          const isAlsoWanted = people.some((filter) => note && writeNote(note).includes(filterInNote(filter)))
          return note && (isInScope || isAlsoWanted)
            ? { username, note: writeNote(note), canLogIn: !isLocked }
            : []
        }),
      findAccounts: async (names) => listAccounts().filter(({ username }) => names.includes(username)),
      findOtherUsers: async (owner) => [
        { username: 'postgres', note: null },
        ...listAccounts().filter(
          ({ username, canLogIn }) => canLogIn && users.get(username)?.note?.owner !== owner,
        ),
      ],
      findRoles: async () => [],
      survey: async () => ({ isDatabaseMissing: false, otherServers: server.otherServers, warnings: [] }),
      findStoredCode: async () => [],
      findSessions: async (names) => server.sessions.filter(({ username }) => names.includes(username)),
      findPeers: async () => server.sessions.map((session) => ({ ...session, is: 'known' })),
      async endSessions(ids) {
        server.sessions = server.sessions.filter(({ id }) => !ids.includes(id))
      },
      change,
      hasLevelRoles: true,
      findAccess: () => Promise.reject(new Error('only access and createDatabase may ask this')),
      prepare: () => Promise.reject(new Error('only access and createDatabase may ask this')),
      tryMutex: async () => ({ is: 'taken' }),
      releaseMutex: async () => undefined,
      close: () => void server.connections.closed++,
      ...server.overrides,
    }
  }
  return server
}
