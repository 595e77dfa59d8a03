/**
 * Keeps the users whose changes another transaction blocks from delaying the others. Each attempt at such a change waits
 * for a lock, and the connection can do nothing else in the meantime.
 */
import type { Connection } from '../../databases/connection.ts'
import { type DesiredUser, versionOf } from '../../databases/desired-user.ts'
import { Blocked, Rejection } from '../../databases/errors.ts'
import { POSTPONED } from './pace.ts'
import { FULL_PACE, forEachUser } from './together.ts'

interface Blockage {
  /** The `versionOf` the user. A newer password or revocation does not count as blocked until it has been tried. */
  readonly version: string | undefined
  readonly rejection: Rejection
  /** When the change was last blocked. Zero if it only waited behind a blocked one. */
  readonly triedAt: number
}

export interface BlockedInput {
  readonly primary: Connection
  /** By username. It outlasts the sweep, and losing it costs only time. */
  readonly blockages: Map<string, Blockage>
  /** Whether somebody may be waiting for this sweep, or for the next one. */
  readonly isAwaited: () => boolean
  /** If a revocation is waiting for this sweep: drops the queries that wait, starts the sweep again, and returns true. */
  readonly giveWay: () => boolean
}

const INTERRUPTED = new Rejection(
  'Pending',
  'Another transaction blocks several users, and this may be one of them. The operator will try again.',
)

export type BlockedUsers = ReturnType<typeof trackBlockedUsers>

export function trackBlockedUsers({ primary, blockages, isAwaited, giveWay }: BlockedInput) {
  const versions = new Map<string, string>()
  let runningChanges = 0
  let hasGivenWay = false

  const change: Connection['change'] = async (username, step) => {
    const remember = (rejection: Rejection, triedAt: number) =>
      blockages.set(username, { version: versions.get(username), rejection, triedAt })
    runningChanges += 1
    try {
      await primary.change(username, step)
      blockages.delete(username)
    } catch (error) {
      if (error instanceof Blocked) {
        remember(error, performance.now())
        // The changes behind this one may each be blocked for as long. A lock must not lose its place, though.
        if (runningChanges > 1 && step.do !== 'lock') hasGivenWay ||= giveWay()
      } else if (hasGivenWay) remember(INTERRUPTED, 0)
      throw error
    } finally {
      runningChanges -= 1
    }
  }

  /**
   * Like `forEachUser`, but the blocked users come last, beginning with the one that has waited longest. While the sweep is
   * awaited, the first that is still blocked ends their turn. Returns those that are left, with their last rejections.
   */
  async function forEach<User extends { readonly desired: DesiredUser }>(
    users: readonly User[],
    work: (user: User) => Promise<Rejection | undefined>,
    pace = FULL_PACE,
  ): Promise<readonly { readonly user: User; readonly rejection: Rejection }[]> {
    let hasBlocked = false
    async function attempt(user: User): Promise<void> {
      const { username } = user.desired
      versions.set(username, versionOf(user.desired))
      const before = blockages.get(username)
      const rejection = await work(user)
      const blockage = blockages.get(username)
      if (blockage === undefined || blockage === before) return
      hasBlocked = true
      // Unlike the server's rejection, this one also says what state the user is in.
      if (rejection) blockages.set(username, { ...blockage, rejection })
    }

    const others: User[] = []
    const blocked: (Blockage & { readonly user: User })[] = []
    for (const user of users) {
      const blockage = blockages.get(user.desired.username)
      if (blockage?.version === versionOf(user.desired)) blocked.push({ ...blockage, user })
      else others.push(user)
    }
    const postponed = await forEachUser(others, attempt, pace)

    blocked.sort((a, b) => a.triedAt - b.triedAt)
    // The groups grow while nobody is blocked, so that many users are released quickly when the transaction has ended.
    for (let size = 1; blocked.length > 0 && pace() > 0; size = hasBlocked ? 1 : size * 2) {
      hasBlocked = false
      const group = blocked.splice(0, Math.min(size, pace())).map(({ user }) => user)
      await forEachUser(group, attempt)
      if (hasBlocked && isAwaited()) break
    }
    return [...postponed.map((user) => ({ user, rejection: POSTPONED })), ...blocked]
  }

  return {
    /** The connection for the sweep, which notices the blocked changes. */
    primary: { ...primary, change },
    forEach,
    /** Call it for a user that needs no change any more. */
    forget: (username: string): void => void blockages.delete(username),
  }
}
