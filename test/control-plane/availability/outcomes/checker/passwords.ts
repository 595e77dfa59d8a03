/** Every password that was ever issued, and rule 1: a revoked one does not log in and has no session. */
import type { Client } from '../../../../support/databases/server.ts'
import { decode } from '../../../../support/kube.ts'
import { NO_LOGIN } from '../../../import-shop.ts'
import type { Application } from '../application.ts'
import { LOGIN } from '../shape.ts'

export interface Password {
  readonly username: string
  readonly password: string
  /** The Credential of a person. Undefined for a password that the Login has delivered. */
  readonly person?: string
}

interface Entry extends Password {
  /** By port. */
  readonly sessions: Map<number, Client>
  /** `requested` until the revocation is reported as applied. */
  revocation?: 'requested' | 'applied'
}

export function trackPasswords({ id, cluster, server, shape }: Application) {
  const ports = [server.endpoint.port, ...(shape.listsReplica ? [server.replicaPort] : [])]
  const entries = new Map<string, Entry>()

  function add(issued: Password): void {
    if (!entries.has(issued.password)) entries.set(issued.password, { ...issued, sessions: new Map() })
  }
  function addDelivered({
    metadata,
    data,
  }: {
    metadata: { name: string }
    data?: Record<string, string>
  }): void {
    if (metadata.name === LOGIN && data?.password)
      add({ username: decode(data.username), password: decode(data.password) })
  }
  addDelivered(cluster.cache.find('Secret', id, LOGIN))
  cluster.cache.listen('Secret', id, addDelivered)

  /** Undefined if the server rejects the password, or terminates the connection during the login. */
  const logIn = ({ username, password }: Password, port: number) =>
    server.connect(username, password, { port }).catch((error) => {
      if (!NO_LOGIN.test(`${error}`) && !/terminat|closed|killed|ECONNRESET/.test(`${error}`)) throw error
      return undefined
    })

  async function hasSession({ sessions }: Entry, port: number): Promise<boolean> {
    const rows = await sessions
      .get(port)
      ?.query('SELECT 1')
      .catch(() => void sessions.delete(port))
    return rows !== undefined
  }

  /** Keeps a session, as someone who has stolen the password would. Returns the access that must not exist. */
  async function tryPassword(entry: Entry, port: number): Promise<readonly string[]> {
    const isRevoked = entry.revocation === 'applied'
    const hadSession = await hasSession(entry, port)
    const session = await logIn(entry, port)
    if (session && entry.sessions.has(port)) session.close()
    else if (session) entry.sessions.set(port, session)

    const where = port === server.replicaPort ? 'the replica' : 'the primary'
    const found = [...(session ? ['logs in'] : []), ...(hadSession ? ['has a session'] : [])]
    return isRevoked ? found.map((what) => `a revoked password of ${entry.username} ${what} on ${where}`) : []
  }

  async function tryAll(chosen: readonly Entry[]): Promise<readonly string[]> {
    const found = await Promise.all(chosen.flatMap((entry) => ports.map((port) => tryPassword(entry, port))))
    return found.flat()
  }

  return {
    add,
    list: () => [...entries.keys()],
    countDelivered: () => [...entries.values()].filter(({ person }) => !person).length,
    /** Whether the primary accepts this password now. */
    async works(password: Password): Promise<boolean> {
      const session = await logIn(password, server.endpoint.port)
      session?.close()
      return session !== undefined
    },
    /** Call it before an explicit revocation, and call the result once that is reported as applied. */
    async beforeRevocation(isCovered: (password: Password) => boolean): Promise<() => void> {
      const covered = [...entries.values()].filter(
        (entry) => isCovered(entry) && entry.revocation !== 'applied',
      )
      await tryAll(covered)
      for (const entry of covered) entry.revocation = 'requested'
      return () => {
        for (const entry of covered) entry.revocation = 'applied'
      }
    },
    /** The other passwords are left alone, because a session would hold up their rotation. */
    findViolations: () => tryAll([...entries.values()].filter(({ revocation }) => revocation)),
    close(): void {
      for (const { sessions } of entries.values()) for (const session of sessions.values()) session.close()
    },
  }
}
