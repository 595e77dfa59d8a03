/** Schedules reconciliations as the operator does, with its work queue and its pool, but without Kubernetes. */
import { onTestFinished } from 'vitest'
import { backOff } from '../../../../../../controllers/core/back-off.ts'
import {
  type DesiredPassword,
  type DesiredUser,
  lastRevokeOf,
  versionOf,
} from '../../../../../../controllers/databases/desired-user.ts'
import type { Endpoint } from '../../../../../../controllers/databases/endpoint.ts'
import { openDatabase } from '../../../../../../controllers/operator/connections/open-database.ts'
import { createQueue } from '../../../../../../controllers/runtime/queue.ts'
import { sleep } from '../../../../../../src/core/time-limit.ts'
import type { Anything } from '../../../../../support/kube.ts'
import { createSimulatedServer } from './server.ts'

export const RESYNC_MS = 30_000
const RETRY_MS = { first: 200, longest: 10_000 }
const KUBERNETES_MS = 5
const VERIFIERS = {
  postgresql: `SCRAM-SHA-256$4096:${'A'.repeat(22)}==$${'A'.repeat(43)}=:${'A'.repeat(43)}=`,
  mariadb: `*${'A'.repeat(40)}`,
}

export interface SetOptions {
  readonly engine?: keyof typeof VERIFIERS
  readonly hasReplica?: boolean
  /** On MariaDB: the user also has a second password, which stays valid. */
  readonly isDual?: boolean
}

interface Secret {
  readonly password: DesiredPassword
  readonly secretVersion: string
}

/** Makes the Secret one of the two accounts of a user with `dualPassword`. */
function withOtherPassword(secret: Secret): Pick<DesiredUser, 'password' | 'secretVersion'> {
  const other = { is: 'live', id: 'other', verifier: `*${'B'.repeat(40)}` } as const
  const accounts = [
    { credential: 'a', ...secret, fullRevokeId: lastRevokeOf(secret.password) },
    { credential: 'b', password: other, secretVersion: '0' },
  ]
  const password = { is: 'dual', accounts } as const
  return { password, secretVersion: versionOf({ ...secret, password }) }
}

export type Simulation = ReturnType<typeof startSimulation>
export type SimulatedSet = ReturnType<Simulation['addSet']>

export function startSimulation(namespaceOf = (id: number) => `namespace-${id}`) {
  const server = createSimulatedServer()
  const reconcilers = new Map<string, () => Promise<number>>()
  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  const queue = createQueue(async (key) => reconcilers.get(key)?.(), stop.signal)
  /** By username: when a revocation that has yet to lock the user was made. */
  const revokedAt = new Map<string, number>()
  const locks: { readonly username: string; readonly revokedAt: number; readonly tookMs: number }[] = []
  const problems: string[] = []

  function recordLock(username: string): void {
    const at = revokedAt.get(username)
    if (at !== undefined) locks.push({ username, revokedAt: at, tookMs: performance.now() - at })
    revokedAt.delete(username)
  }
  server.onLock = recordLock

  /** An AccountSet with one user, which has a password and a session. */
  function addSet(
    admin: Pick<Endpoint, 'username'> & Partial<Endpoint>,
    { engine = 'postgresql', hasReplica, isDual }: SetOptions = {},
  ) {
    const id = reconcilers.size
    const [username, owner] = [`user-${id}`, `${namespaceOf(id)}/orders-${id}`]
    const verifier = VERIFIERS[engine]
    const marker = { owner, passwordId: 'p0' }
    server.catalog.users.set(username, { isLocked: false, marker, actsAs: [], privileges: [] })
    server.catalog.sessions.push({ id, username, address: '10.0.0.7' })
    const address = { engine, host: 'primary', port: 5432, tls: { mode: 'disable' } } as const
    const replicas = hasReplica ? [{ host: 'replica', port: 5432 }] : []
    const database = openDatabase(
      { ...address, replicas, ...admin, onQueued: () => queue.releaseSlot(owner) },
      { pool: server.pool, resolve: async (host) => [host] },
    )

    const toSecret = isDual ? withOtherPassword : (secret: Secret) => secret
    let secret = toSecret({ password: { is: 'live', id: 'p0', verifier }, secretVersion: '0' })
    let waiting = { outdated: new AbortController(), revocation: new AbortController() }
    let appliedVersion = secret.secretVersion
    let [writes, writtenAt, retries, lastRevokeId] = [0, 0, 0, undefined as string | undefined]
    const reread = () => sleep(KUBERNETES_MS).then(() => secret)

    async function reconcile(): Promise<number> {
      waiting = { outdated: new AbortController(), revocation: new AbortController() }
      const user = { username, ...secret, appliedVersion, countsSessions: false, reread }
      const { problem, results }: Anything = await database.converge(owner, [user], [], {
        stopWaiting: appliedVersion === secret.secretVersion ? waiting.outdated.signal : AbortSignal.abort(),
        outdated: waiting.outdated.signal,
        revocationWaiting: waiting.revocation.signal,
      })
      set.reconciledAt.push(performance.now())
      if (problem) problems.push(problem.message)
      const isApplied = results?.[0].state === 'Applied'
      if (isApplied) appliedVersion = results[0].secretVersion
      retries = isApplied ? 0 : retries + 1
      return isApplied ? RESYNC_MS : backOff(RETRY_MS, retries)
    }

    function write(toPassword: (version: string) => DesiredPassword): void {
      const secretVersion = String(++writes)
      secret = toSecret({ password: toPassword(secretVersion), secretVersion })
      writtenAt = performance.now()
      waiting.outdated.abort()
      queue.add(owner, true)
    }

    const set = {
      username,
      reconciledAt: [] as number[],
      isApplied: () => retries === 0 && appliedVersion === secret.secretVersion,
      /** A reconciliation has ended since the last write. */
      isIdle: () => Number(set.reconciledAt.at(-1)) > writtenAt,
      isLocked: () => server.catalog.users.get(username)?.isLocked === true,
      /** The lock is still due. */
      isOverdue: () => revokedAt.has(username),
      check: () => queue.add(owner),
      mint: () => write((version) => ({ is: 'live', id: `p${version}`, verifier, lastRevokeId })),
      revoke() {
        if (!set.isLocked() && !set.isOverdue()) revokedAt.set(username, performance.now())
        waiting.revocation.abort()
        lastRevokeId = `r${writes}`
        write(() => ({ is: 'revoked', id: lastRevokeId ?? '' }))
      },
    }
    reconcilers.set(owner, reconcile)
    queue.add(owner)
    return set
  }

  return { server, addSet, locks, problems, stop: () => stop.abort() }
}
