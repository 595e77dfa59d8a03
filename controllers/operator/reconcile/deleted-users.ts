/**
 * Locks the users of a deleted AccountSet whose passwords nothing could end any more: its team members, and each account
 * whose password has an expiry time or was revoked. It finds them by their ownership markers, because the Secrets may be gone too.
 */
import { toTimestamp } from '../../../src/core/text.ts'
import { SECRET_SUFFIX } from '../../../src/credentials/naming.ts'
import { LOCKED_AT, readLockedAt } from '../../../src/credentials/secret/locked-at.ts'
import { shortDigest } from '../../../src/credentials/secret/value-location.ts'
import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import type { Database, Observer, ReconcileOptions } from '../../databases/database.ts'
import type { DesiredUser } from '../../databases/desired-user.ts'
import { toClaim } from '../../databases/holder.ts'
import type { OpenUser } from '../../databases/results.ts'
import { type AccountSecret, summarizeSecret } from '../kubernetes/account-secret.ts'
import { undatedRevocation } from '../kubernetes/history.ts'
import { ownerOf } from './desired-state.ts'
import { clusterNow, type OperatorServices } from './services.ts'
import type { Problem } from './status.ts'
import { isRevokedIn } from './unapplied-revocations.ts'

/** A sweep has the highest priority until it has locked its users, so a large one would delay other revocations. */
const BATCH = 20

export interface Locking {
  readonly set: AccountSet
  readonly secrets: readonly AccountSecret[]
  readonly database: Database
  /** Asked before each write, because a lock cannot be undone. */
  readonly isStillDeleted: () => Promise<boolean>
  readonly onServer: Observer['onServer']
}

export interface Locked {
  /** The users that this call has locked. */
  readonly usernames: readonly string[]
  /** The users that may still have a password or a session, including those that are meant to keep theirs. */
  readonly open: readonly OpenUser[]
  /** Why a user that must be locked is still open. */
  readonly whyOpen: string | undefined
  /** Whether a session of a locked user may survive, because of `allowOpenSessions` or an unlisted replica. */
  readonly mayKeepSessions: boolean
}

/** Whether the marker alone shows that the user must be locked. One without a password has an unfinished revocation, as after an earlier attempt. */
const isDueByMarker = ({ identity, expiresAt, canLogIn, passwordId, passwordIds = [] }: OpenUser): boolean =>
  identity !== undefined ||
  expiresAt !== undefined ||
  (!canLogIn && passwordId === undefined && passwordIds.length === 0)

export async function lockUsers(
  services: OperatorServices,
  locking: Locking,
): Promise<Locked | { readonly problem: Problem }> {
  const { set, secrets, database, onServer } = locking
  const isDue = (user: OpenUser) => isDueByMarker(user) || isRevokedIn(set, secrets, user)
  const options: ReconcileOptions = {
    claim: { ...toClaim(set, await services.cluster.getId(), () => false), isDeleted: true },
    clusterNow: () => clusterNow(services),
    observer: {
      baselines: new Map(),
      trustsStatus: false,
      isSpecCurrent: async () => true,
      onServer,
      onRepair() {},
    },
  }
  const search = () => database.converge(ownerOf(set), [], [], { ...options, searchScope: 'all' })

  const before = await search()
  if ('problem' in before) return before
  const due = (before.openUsers ?? []).filter(isDue)
  const messages = new Map<string, string | undefined>()
  const { users: rows = [], teams = [] } = set.status ?? {}
  let keepsSessions = [...rows, ...teams].some((row) => row.keepsSessions)
  for (let start = 0; start < due.length; start += BATCH) {
    const users = due.slice(start, start + BATCH).map((user) => toEnded(user, locking))
    const answer = await database.converge(ownerOf(set), users, [], options)
    if ('problem' in answer) return answer
    for (const { username, message } of answer.results) messages.set(username, message)
    keepsSessions ||= answer.results.some((result) => result.keepsSessions)
  }

  const after = due.length > 0 ? await search() : before
  if ('problem' in after) return after
  const open = after.openUsers ?? []
  const stillOpen = new Set(open.map(({ username }) => username))
  const left = open.find(isDue)?.username
  return {
    mayKeepSessions: keepsSessions || after.replicas?.unlisted !== undefined,
    usernames: due.map(({ username }) => username).filter((username) => !stillOpen.has(username)),
    open,
    whyOpen:
      left && `The user ${JSON.stringify(left)} is not revoked yet. ${messages.get(left) ?? ''}`.trim(),
  }
}

function toEnded(
  { username, identity, passwordIds }: OpenUser,
  { set, secrets, isStillDeleted }: Locking,
): DesiredUser {
  // Every attempt and every operator replica uses the same id, so that each continues the work of the others.
  const id = shortDigest('deletion', set.metadata.uid)
  // An operator that is stopping may lock a user within the second in which its password was minted.
  const times = secrets.filter((secret) => secret.username === username).map(({ writtenAt }) => writtenAt)
  const revocation = {
    ...undatedRevocation(id, { writtenAt: times.toSorted().at(-1) }),
    isDeletion: true,
  } as const
  const revoked = { password: { is: 'revoked', id, revocation }, secretVersion: '' } as const
  // One account stands for both of a dual password.
  const dual = { is: 'dual', accounts: [{ ...revoked, credential: '', fullRevokeId: id }] } as const
  const ended = passwordIds ? { ...revoked, password: dual } : revoked
  // `undefined` would not prevent the first lock of a revocation (see `lockImmediately`).
  const unchanged = { password: { is: 'notIssued' }, secretVersion: '' } as const
  const user = { username, ...(identity && { identity }), isRemoved: true, countsSessions: false }
  return { ...user, ...ended, reread: async () => ((await isStillDeleted()) ? ended : unchanged) }
}

/**
 * Sets `LOCKED_AT` on the remaining Secrets of the accounts and teams that have neither a password nor a session. The
 * clients cannot see the database. They take the annotation as proof of both, and assume that any other password works.
 */
export async function recordLocks(
  { cluster, now }: OperatorServices,
  { metadata, status }: AccountSet,
  { usernames, open, mayKeepSessions }: Locked,
): Promise<void> {
  if (mayKeepSessions) return
  // A user that has failed, or was never applied, may lack the marker by which `open` was found.
  const accounts = (status?.users ?? []).filter(
    ({ username, state }) =>
      usernames.includes(username) ||
      (state === 'Applied' && !open.some((user) => user.username === username)),
  )
  const teams = (status?.teams ?? []).filter(
    ({ name, unapplied = [] }) =>
      unapplied.every(({ state }) => state !== 'Failed') &&
      !open.some(({ identity }) => identity?.team === name),
  )
  for (const { credential } of [...accounts, ...teams]) {
    const secret = await cluster.getSecret({
      namespace: metadata.namespace,
      name: credential + SECRET_SUFFIX,
    })
    if (!secret || summarizeSecret(secret).set !== metadata.name || readLockedAt(secret)) continue
    const annotations = { ...secret.metadata.annotations, [LOCKED_AT]: toTimestamp(now()) }
    await cluster.writeSecret({ ...secret, metadata: { ...secret.metadata, annotations } })
  }
}
