/**
 * Lets a sweep work on many users at once. Each user's steps keep their order, and the connection sends the queries that
 * overlap in one round trip.
 */
import { settleAll } from '../../core/settle.ts'
import { coalesce } from '../../databases/coalesce.ts'
import type { Connection } from '../../databases/connection.ts'
import type { DesiredUser } from '../../databases/desired-user.ts'
import type { FoundUser } from '../../databases/found-user.ts'

/**
 * How many users are in progress at once. It bounds the concurrent reads of their Secrets, and how long they hold their
 * mutexes, for which another operator or a pooler's other clients may be waiting.
 */
const GROUP_SIZE = 50

/** Returns the most users that the next group may have. Zero ends the work. */
export type Pace = () => number

export const FULL_PACE: Pace = () => GROUP_SIZE

/**
 * Runs `work` for the users, in groups, and returns those that the pace has left out. After a failure, it lets that group
 * finish, and starts no other.
 */
export async function forEachUser<User extends { readonly desired: DesiredUser }>(
  users: readonly User[],
  work: (user: User) => Promise<void>,
  pace = FULL_PACE,
): Promise<readonly User[]> {
  // Two entries may claim one name. They take turns, because a connection can take the same mutex twice.
  const byName = [...Map.groupBy(users, ({ desired }) => desired.username).values()]
  async function inTurn(namesakes: readonly User[]): Promise<void> {
    for (const user of namesakes) await work(user)
  }
  while (byName.length > 0 && pace() > 0)
    await settleAll(byName.splice(0, Math.min(pace(), GROUP_SIZE)).map(inTurn))
  return byName.flat()
}

/** Reads one user. Undefined if it does not exist. */
export const findUser = async (connection: Connection, username: string): Promise<FoundUser | undefined> =>
  (await connection.findUsers([username])).get(username)

/**
 * Lets a call share the round trip of the next one, instead of waiting for it. If the connection is lost, that next call
 * fails too.
 */
export function sendAhead(call: Promise<unknown>): void {
  call.catch(() => undefined)
}

/** Answers overlapping reads of users or of sessions with one query. Such a read may run after calls that follow it. */
export function withSharedReads(connection: Connection): Connection {
  type Names = readonly string[]
  const union = (lists: readonly Names[]): Names => [...new Set(lists.flat())]
  const findUsers = coalesce((lists: readonly Names[]) => connection.findUsers(union(lists)))
  const findSessions = coalesce((lists: readonly Names[]) => connection.findSessions(union(lists)))
  const findAllPeers = coalesce<void, Awaited<ReturnType<Connection['findPeers']>>>(() =>
    connection.findPeers(),
  )
  return {
    ...connection,
    async findUsers(usernames) {
      const wanted = new Set(usernames)
      return new Map([...(await findUsers(usernames))].filter(([username]) => wanted.has(username)))
    },
    async findSessions(usernames) {
      const wanted = new Set(usernames)
      return (await findSessions(usernames)).filter(({ username }) => wanted.has(username))
    },
    findPeers: (options) => (options ? connection.findPeers(options) : findAllPeers()),
  }
}
