/** Several AccountSets with one pool, on a server in memory whose logins a test controls. It needs fake timers. */
import { vi } from 'vitest'
import type { ReconcileOptions } from '../../../../../controllers/databases/database.ts'
import type { DesiredPassword } from '../../../../../controllers/databases/desired-user.ts'
import type { Endpoint } from '../../../../../controllers/databases/endpoint.ts'
import { NoFreeConnection, WrongPassword } from '../../../../../controllers/databases/errors.ts'
import { openDatabase } from '../../../../../controllers/operator/connections/open-database.ts'
import { sleep } from '../../../../../src/core/time-limit.ts'
import type { Anything } from '../../../../support/kube.ts'
import { type MemoryConnection, poolOf, serverInMemory } from '../server.ts'

const verifier = `SCRAM-SHA-256$4096:${'A'.repeat(22)}==$${'A'.repeat(43)}=:${'A'.repeat(43)}=`

export const never = () => new Promise<never>(() => undefined)

/** Moves the clock until the work has ended. */
export async function finish<T>(work: Promise<T>): Promise<T> {
  let hasEnded = false
  void work.then(() => (hasEnded = true))
  while (!hasEnded) await vi.advanceTimersByTimeAsync(10)
  return work
}

export const countOpen = ({ connections }: ReturnType<typeof serverInMemory>) =>
  connections.opened - connections.closed

export function createSharedServer(maxConnections = 100) {
  const server = serverInMemory()
  server.overrides.requireWritable = () => sleep(5)
  const logins = {
    passwords: ['secret'],
    capacity: Number.POSITIVE_INFINITY,
    whenFull: new NoFreeConnection('Unreachable', 'too many clients'),
    peak: 0,
    /** By hostname: what replaces the server. */
    routes: {} as Record<string, () => MemoryConnection | Promise<MemoryConnection>>,
  }
  const pool = poolOf(async ({ password = '' }, { host }) => {
    await sleep(5)
    if (logins.routes[host]) return logins.routes[host]()
    if (countOpen(server) >= logins.capacity) throw logins.whenFull
    if (!logins.passwords.includes(password)) throw new WrongPassword('LoginRefused', 'wrong password')
    logins.peak = Math.max(logins.peak, countOpen(server) + 1)
    return server.connect()
  }, maxConnections)

  /** An AccountSet with one user, which has a password and a session. */
  function addSet(changes: Partial<Endpoint> = {}) {
    const id = server.users.size
    const [username, owner] = [`user-${id}`, `namespace-${id}/orders`]
    server.users.set(username, {
      isLocked: false,
      marker: { owner, passwordId: 'p1' },
      actsAs: [],
      privileges: [],
    })
    server.sessions.push({ id, username, address: '10.0.0.7' })
    const adminSecret = { password: changes.password ?? 'secret' }
    const endpoint: Endpoint = {
      ...{
        engine: 'postgresql',
        host: 'primary',
        port: 5432,
        username: 'mintonce',
        tls: { mode: 'disable' },
      },
      ...{ replicas: [], passwordSource: { current: () => adminSecret, refresh: async () => undefined } },
      ...changes,
    }
    const database = openDatabase(endpoint, { pool, resolve: async (host) => [host] })

    async function converge(password: DesiredPassword, options?: ReconcileOptions) {
      const secret = { password, secretVersion: '1' }
      const user = { username, ...secret, countsSessions: false, reread: async () => secret }
      const { problem, results }: Anything = await database.converge(owner, [user], [], options)
      return problem ?? results[0]
    }
    return {
      adminSecret,
      close: database.close,
      check: (options?: ReconcileOptions) => converge({ is: 'live', id: 'p1', verifier }, options),
      revoke: () => converge({ is: 'revoked', id: 'r1' }),
      isLockedOut: () =>
        server.users.get(username)?.isLocked && !server.sessions.some((each) => each.id === id),
    }
  }

  function addSets(length: number, changesOf: (index: number) => Partial<Endpoint> = () => ({})) {
    const sets = Array.from({ length }, (_, index) => addSet(changesOf(index)))
    return {
      checkAll: () => Promise.all(sets.map((set) => set.check())),
      revokeAll: () => Promise.all(sets.map((set) => set.revoke())),
      closeAll: () => Promise.all(sets.map((set) => set.close())),
    }
  }
  return { server, logins, addSet, addSets }
}
