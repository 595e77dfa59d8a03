/**
 * Runs the sweeps of one AccountSet, and chooses the priority and the connection for each. A revocation counts as confirmed
 * only after a sweep on a new connection.
 */
import type { DesiredUser } from '../../databases/desired-user.ts'
import type { Endpoint } from '../../databases/endpoint.ts'
import { nameOf } from '../../databases/errors.ts'
import { type SweptWithAccess, sweepWithAccess } from '../converge/access.ts'
import type { BlockedInput } from '../converge/blocked.ts'
import { createCertificateCheck } from '../converge/certificate-expiry.ts'
import { lacksClientHost } from '../converge/certificate-names.ts'
import type { SweepInput } from '../converge/context.ts'
import type { Report } from '../converge/preparation.ts'
import type { DesiredState } from '../converge/sweep.ts'
import { createChangeLog } from './change-log.ts'
import { type Clients, idleLimitOf, type PooledClient } from './clients.ts'
import { identifyAdminUser } from './identity.ts'
import type { WithConnection } from './lease.ts'
import type { Ticket } from './line.ts'
import { isOld, type PoolMember } from './pool-member.ts'
import type { Replicas } from './replicas.ts'

/** The part of a sweep's input that the caller provides. */
type Call = Omit<
  SweepInput,
  | 'endpoint'
  | 'setbacks'
  | 'findReplicas'
  | 'checkCertificates'
  | 'justLocked'
  | 'holdMemory'
  | 'onLocked'
  | keyof BlockedInput
>

/** A call, and whether it is the first attempt at a change. */
type Attempt = Call & { readonly hasNewChange: boolean }

/** Returns the namespace in `owner`, which names an AccountSet as [CLUSTER/]NAMESPACE/NAME. */
export const namespaceOf = (owner: string): string => owner.split('/').at(-2) ?? ''

export function createSweeper(
  member: PoolMember,
  withConnection: WithConnection,
  replicas: Replicas,
  /** Returns the result of the last preparation. */
  readReport: () => Report | undefined,
) {
  const { clients } = member.pool
  const changes = createChangeLog()
  const checkCertificates = createCertificateCheck(member.endpoint)
  const holdMemory: SweepInput['holdMemory'] = {}
  const blockages: SweepInput['blockages'] = new Map()

  /** Runs one sweep on a leased client. With `newerThan`, the client must have a higher `serial` than that. */
  async function sweep(
    ticket: Ticket,
    { hasNewChange, ...call }: Attempt,
    desired: DesiredState,
    newerThan?: number,
  ) {
    const justLocked: SweepInput['justLocked'] = new Map()
    const latestUsers = rememberRereads(desired.users)
    return withConnection(
      ticket,
      async (primary, lease) => {
        const input: SweepInput = {
          ...call,
          endpoint: withIdleWarning(member.endpoint, clients, lease.pooled),
          primary,
          setbacks: member.shared,
          findReplicas: () => replicas.find(primary.serverId, lease),
          checkCertificates,
          justLocked,
          holdMemory,
          blockages,
          isAwaited: () => hasNewChange || call.outdated?.aborted === true,
          giveWay() {
            if (call.revocationWaiting?.aborted) lease.restart()
            return lease.signal.aborted
          },
          onLocked(hasLockout) {
            changes.recordLocks(desired.users, hasLockout)
            lease.finishLocking(hasLockout ? 'unlock' : 'change')
          },
        }
        return {
          swept: await sweepWithAccess(input, { ...desired, users: latestUsers() }, readReport()),
          pooled: lease.pooled,
          certificates: primary.certificates,
        }
      },
      newerThan === undefined ? {} : { after: newerThan, mustBeNew: true },
    )
  }

  /** Replaces the old client before a sweep. If that fails, it sweeps on the old client to repair drift, and then throws. */
  async function renewFirst(ticket: Ticket, call: Attempt, desired: DesiredState): Promise<void> {
    try {
      await member.renew(ticket)
    } catch (error) {
      if (member.hasOpenClient()) await sweep(ticket, call, desired)
      throw error
    }
  }

  /**
   * Sweeps once. If that sweep reused a client, and the client is old or the sweep applied an unconfirmed revocation, it
   * sweeps again on a new one, because an open client stays with the old server when the hostname moves, as in a blue/green
   * switch. Routine work instead replaces an old client before it sweeps. Urgent work does not wait for that login.
   */
  return async (call: Call, desired: DesiredState): Promise<SweptWithAccess> => {
    const { owner, outdated, revocationWaiting } = call
    const { priority, hasNewChange } = changes.prioritize(desired.users, call)
    const attempt = { ...call, hasNewChange }
    const ticket = { priority, namespace: namespaceOf(owner), outdated, revocationWaiting }
    const { lastSerial } = clients
    if (priority === 'routine' && member.hasOnlyOldClients()) await renewFirst(ticket, attempt, desired)

    const first = await sweep(ticket, attempt, desired)
    changes.recordAttempt(first.swept, call)
    const mustRepeat =
      first.pooled.serial <= lastSerial && (changes.needsConfirmation(first.swept) || isOld(first.pooled))
    const again: Ticket = { ...ticket, priority: priority === 'lock' ? 'change' : priority }
    const { swept, pooled, certificates } = mustRepeat
      ? await sweep(again, attempt, { ...desired, users: first.swept.users }, lastSerial)
      : first
    changes.recordConfirmation(swept)
    return {
      ...swept,
      adminUserId: identifyAdminUser(pooled.client, member.endpoint),
      lacksClientHost: lacksClientHost(certificates, call.clientTrust),
    }
  }
}

/**
 * Returns a function that lists the users with the passwords that `reread` last returned. A sweep that starts again needs
 * those passwords, or it would mistake its own writes for drift.
 */
function rememberRereads(users: readonly DesiredUser[]): () => readonly DesiredUser[] {
  const latest = new Map<DesiredUser, Awaited<ReturnType<DesiredUser['reread']>>>()
  async function reread(user: DesiredUser) {
    const read = await user.reread()
    if (read) latest.set(user, { password: read.password, secretVersion: read.secretVersion })
    return read
  }
  return () => users.map((user) => ({ ...user, ...latest.get(user), reread: () => reread(user) }))
}

/**
 * Adds a warning if the server has more identities than the pool keeps idle clients for. Every AccountSet of the server gets
 * the warning, because each operator process may leave different ones without a client.
 */
function withIdleWarning(endpoint: Endpoint, clients: Clients, pooled: PooledClient): Endpoint {
  if (!clients.exceedsIdleLimit(pooled)) return endpoint
  const limit = idleLimitOf(pooled.client)
  const warning = `The AccountSets on the server ${nameOf(endpoint)} use more than ${limit} different admin credentials or connection settings, and the operator keeps only ${limit} connections open, a quarter of max_connections. If the server runs out of connections, a revocation may have to wait for a free one. Raise max_connections, or let these AccountSets share a connection: see docs/reference/database-users.md#connections.`
  return { ...endpoint, warning: endpoint.warning ? `${endpoint.warning} ${warning}` : warning }
}
