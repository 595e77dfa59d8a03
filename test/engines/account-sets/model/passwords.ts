/** Remembers every password of a history, and holds a session open for each one that has worked. */

import { REJECTED } from '../../../support/databases/logins.ts'
import type { Client, DatabaseServer } from '../../../support/databases/server.ts'
import type { Administrator } from './administrator.ts'
import { DATABASE } from './cluster.ts'
import type { Holder } from './history.ts'

export interface Password {
  readonly holder: Holder
  readonly text: string
  /** Where it came from, for a failure's message. */
  readonly origin: string
  /** It may work while the holder's Secret has this verifier. Without one, it should never work. */
  readonly verifier?: string | undefined
}

export interface Session {
  readonly password: Password
  readonly client: Client
  /** Absent on the primary. */
  readonly replicaPort?: number | undefined
  /** PostgreSQL changes it when the user is renamed. */
  username: string
}

/** PostgreSQL: the user has a password, but the operator could not grant it a role. */
const LACKS_CONNECT = /permission denied for database/

export function createPasswords(server: DatabaseServer, { selectSessionUser }: Administrator) {
  const passwords: Password[] = []
  const sessions = new Set<Session>()
  /** Those that existed when their holder's password was revoked. */
  const revoked = new Set<Password | Session>()
  /** The minted passwords whose revocation the status has reported as applied. No restore of the cluster undoes that. */
  const revokedForGood = new Set<Password>()
  /** Those that a restore of the cluster may have brought back. */
  const restorable = new Set<Password>()

  const passwordsOf = (holder: Holder) => passwords.filter((password) => password.holder === holder)
  const sessionsOf = (holder: Holder) => [...sessions].filter(({ password }) => password.holder === holder)
  const allOf = (holder: Holder) => [...passwordsOf(holder), ...sessionsOf(holder)]

  function add(holder: Holder, text: string, how: string, verifier?: string): void {
    const origin = `${holder}'s password ${passwordsOf(holder).length + 1} (${how})`
    passwords.push({ holder, text, verifier, origin })
  }

  /** Undefined if the password gives no access to the database. */
  async function logIn(
    username: string,
    password: Password,
    replicaPort?: number,
  ): Promise<Session | undefined> {
    try {
      const client = await server.connect(username, password.text, {
        database: DATABASE,
        ...(replicaPort && { port: replicaPort }),
      })
      return { password, client, username, replicaPort }
    } catch (error) {
      if (REJECTED.test(String(error)) || LACKS_CONNECT.test(String(error))) return undefined
      throw error
    }
  }

  /** Keeps the session open, unless an equivalent one is open already. */
  function hold(session: Session): void {
    const { password, username, replicaPort } = session
    const isEquivalent = (other: Session) =>
      other.password === password &&
      other.username === username &&
      other.replicaPort === replicaPort &&
      !revoked.has(other)
    if ([...sessions].some(isEquivalent)) session.client.close()
    else sessions.add(session)
  }

  function close(session: Session): void {
    sessions.delete(session)
    session.client.close()
  }

  /** Forgets the sessions that the server has terminated. */
  async function findOpenSessions(holder: Holder): Promise<readonly Session[]> {
    for (const session of sessionsOf(holder)) {
      const [row] = await session.client.query(selectSessionUser).catch(() => [])
      if (row) session.username = String(row.name)
      else close(session)
    }
    return sessionsOf(holder)
  }

  return {
    of: passwordsOf,
    add,
    logIn,
    hold,
    findOpenSessions,
    closeSessions(): void {
      for (const session of sessions) close(session)
    },
    wasRevoked: (each: Password | Session): boolean => revoked.has(each),
    recordRevoke(holder: Holder): void {
      for (const each of allOf(holder)) revoked.add(each)
    },
    isRevokedForGood: (password: Password): boolean => revokedForGood.has(password),
    /** `isRemoved`: the holder's account is gone, which revokes all its passwords. */
    recordAppliedRevoke(holder: Holder, isRemoved: boolean): void {
      for (const password of passwordsOf(holder))
        if (password.verifier && (isRemoved || revoked.has(password))) revokedForGood.add(password)
    },
    /** For when the user has lost its ownership marker, or got an older one. */
    forgetAppliedRevokes(holder: Holder): void {
      for (const password of passwordsOf(holder)) revokedForGood.delete(password)
    },
    mayBeRestored: (password: Password): boolean => restorable.has(password),
    recordRestore(): void {
      for (const password of passwords) restorable.add(password)
    },
    /** For when a restore or a deleted Secret may have erased them. */
    forgetRevokes(holder: Holder): void {
      for (const each of allOf(holder)) revoked.delete(each)
    },
  }
}
