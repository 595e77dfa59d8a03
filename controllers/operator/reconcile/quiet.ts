/**
 * Decides whether an AccountSet can leave a rejected admin password alone for a while. Repeated failed logins fill the
 * server's log and can get the operator banned, but a pause must never delay a revocation, an expiry or a new password.
 */
import { hasPassed } from '../../../src/credentials/secret/expiry-time.ts'
import { type AccountSet, listCredentials } from '../../../src/k8s/crds/account-set.ts'
import type { AccountSecret } from '../kubernetes/account-secret.ts'
import { byCredential, isAwaited } from './desired-state.ts'
import { awaitsExpiry } from './end-dates.ts'
import { isLeaving } from './teams/person.ts'
import type { Scheduler } from './teams/scheduler.ts'

/** What the operator currently knows about an AccountSet. */
export interface Snapshot {
  readonly set: AccountSet | undefined
  /** Undefined while the watches do not work. */
  readonly secrets: readonly AccountSecret[] | undefined
  readonly scheduler: Scheduler | undefined
  readonly adminSecretVersion: string | undefined
  readonly now: number
}

/** Implements `Endpoint.isQuietSince`. It takes a snapshot only when it is asked, which is only after a rejection. */
export function trackQuiet(takeSnapshot: () => Snapshot): (rejectedAt: number) => boolean {
  let seen = { inputs: '', since: 0 }
  return (rejectedAt) => {
    const snapshot = takeSnapshot()
    const inputs = `${snapshot.set?.metadata.generation}/${snapshot.adminSecretVersion}`
    if (inputs !== seen.inputs) seen = { inputs, since: performance.now() }
    return seen.since <= rejectedAt && !mayHavePendingChange(snapshot)
  }
}

function mayHavePendingChange({ set, secrets, scheduler, now }: Snapshot): boolean {
  if (set === undefined || secrets === undefined) return true
  return (
    hasAwaitedAccount(set, secrets) ||
    secrets.some(({ password }) => password.is === 'live' && hasPassed(password.expiresAt, now)) ||
    secrets.some((secret) => secret.team === undefined && awaitsExpiry(set, secret, now)) ||
    (set.status?.strayUsers ?? []).some(({ state }) => state !== undefined) ||
    (scheduler !== undefined && hasAwaitedMember(set, scheduler, now))
  )
}

function hasAwaitedAccount({ metadata, spec, status }: AccountSet, secrets: readonly AccountSecret[]) {
  const accounts = (spec.accounts ?? []).flatMap((entry) => listCredentials(metadata.name, entry))
  const listed = new Set(accounts.map(({ credential }) => credential))
  const lastStatus = byCredential(status?.users)
  return secrets.some((secret) => {
    const { credential, team } = secret
    const is = listed.has(credential) ? 'listed' : 'removed'
    return team === undefined && isAwaited({ is, credential, secret }, lastStatus)
  })
}

function hasAwaitedMember(set: AccountSet, scheduler: Scheduler, now: number): boolean {
  // An AccountSet that has never used its server has no users there that could have lost their Secret.
  const hasUsedServer = set.status?.adminIsSuperuser !== undefined
  if (hasUsedServer && set.status?.teams?.some(({ name }) => scheduler.mayHaveLostMembers(name))) return true
  return scheduler
    .all()
    .some((member) => (member.lastResult?.state ?? 'Pending') === 'Pending' || isLeaving(set, member, now))
}
