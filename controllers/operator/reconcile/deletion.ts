/**
 * Decides when the users of a deleted AccountSet are locked (see `deleted-users.ts`). There is no finalizer, which would hang
 * an uninstallation, so everything here is in memory.
 */
import { timeLimit, whenAborted } from '../../../src/core/time-limit.ts'
import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import { fullName } from '../../../src/k8s/crds/login.ts'
import type { Database } from '../../databases/database.ts'
import { toServerAddress } from '../../databases/holder.ts'
import { CallError, describeError } from '../../k8s/call-error.ts'
import type { AccountSecret } from '../kubernetes/account-secret.ts'
import { KEEP_CREDENTIALS_MS } from './database-cache.ts'
import { lockUsers, recordLocks } from './deleted-users.ts'
import { ownerOf } from './desired-state.ts'
import type { Memory } from './reconcile.ts'
import type { OperatorServices } from './services.ts'
import type { DeletedSecrets } from './unapplied-revocations.ts'

const RETRY_MS = 10_000

/** What the process remembers about an AccountSet. */
export interface Remembered extends Pick<Memory, 'databaseCache' | 'lastServer'> {
  /** The latest reconciliation, which may still be setting passwords. */
  readonly reconciling?: Promise<unknown>
  readonly deletedSecrets?: DeletedSecrets | undefined
}

export interface DeletionServices extends OperatorServices {
  readonly signal: AbortSignal
  /** Limits the deletions in progress, because each keeps its AccountSet in memory. */
  readonly maxPerNamespace: number
  /** Returns the AccountSet and the Secrets that the watches have for NAMESPACE/NAME. */
  readonly findWatched: (key: string) => {
    readonly set: AccountSet | undefined
    readonly memory: Remembered | undefined
    readonly secrets: readonly AccountSecret[]
  }
}

interface Deletion {
  readonly set: AccountSet
  readonly memory: Remembered
  /** The ids that its server has had. PostgreSQL's changes at each restart. */
  readonly serverIds: Set<string | undefined>
  /** The last version that was seen of each account Secret, by Credential. The Secrets may be deleted too. */
  readonly secrets: Map<string, AccountSecret>
  /** Whether an AccountSet of this name was deleted again, and still has time to return. */
  readonly isPostponed: () => boolean
  database?: Database
  isWaiting: boolean
}

/** The result of one attempt. Only `Unfinished` leads to another. */
interface Attempt {
  readonly outcome: 'Locked' | 'Returned' | 'OtherCluster' | 'Unfinished'
  readonly error?: string
}

export function createDeletions(services: DeletionServices) {
  const running = new Map<Deletion, Promise<void>>()

  function begin(set: AccountSet, memory: Remembered): void {
    const { namespace, name } = set.metadata
    const listNeighbors = () =>
      [...running.keys()].filter((each) => each.set.metadata.namespace === namespace)
    const isPostponed = () =>
      !services.signal.aborted &&
      listNeighbors().some((each) => each.isWaiting && each.set.metadata.name === name)
    const [serverIds, secrets] = [new Set<string | undefined>(), new Map(memory.deletedSecrets)]
    const deletion = { set, memory, serverIds, secrets, isPostponed, isWaiting: true }
    updateSecrets(services, deletion)
    const hasRoom = listNeighbors().length < services.maxPerNamespace
    running.set(
      deletion,
      run(services, deletion, hasRoom).finally(() => running.delete(deletion)),
    )
  }

  return { begin, finish: () => Promise.all(running.values()) }
}

function updateSecrets({ findWatched }: DeletionServices, { set, secrets }: Deletion): void {
  for (const secret of findWatched(fullName(set.metadata)).secrets)
    if (secret.team === undefined) secrets.set(secret.credential, secret)
}

const TOO_MANY: Attempt = {
  outcome: 'Unfinished',
  error: 'Too many AccountSets were deleted in this namespace.',
}

/** Ends the access, and logs the outcome. Never rejects. */
async function run(services: DeletionServices, deletion: Deletion, hasRoom: boolean): Promise<void> {
  const { set, memory } = deletion
  await memory.reconciling
  await memory.databaseCache.close()
  if (memory.lastServer?.serverId) deletion.serverIds.add(memory.lastServer.serverId)
  const result = hasRoom ? await keepTrying(services, deletion) : TOO_MANY
  const level = result.outcome === 'Unfinished' ? 'warn' : 'info'
  services.log(level, 'account_set_deleted', { accountSet: fullName(set.metadata), ...result })
  await deletion.database?.close().catch(() => undefined)
}

async function keepTrying(services: DeletionServices, deletion: Deletion): Promise<Attempt> {
  const { now, resyncMs, signal } = services
  // A tool may delete an AccountSet only to create it again. An operator that is stopping cannot wait for that.
  await pause(resyncMs, signal)
  deletion.isWaiting = false
  const deadline = now() + KEEP_CREDENTIALS_MS
  for (;;) {
    const isLast = signal.aborted || now() >= deadline
    const result = await attempt(services, deletion).catch((error) => unfinished(describeError(error)))
    if (result.outcome !== 'Unfinished' || isLast) return result
    await pause(Math.min(RETRY_MS, resyncMs), signal)
  }
}

async function pause(milliseconds: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return
  const limit = timeLimit(milliseconds, signal)
  await whenAborted(limit.signal).catch(limit.clear)
}

const unfinished = (error: string): Attempt => ({ outcome: 'Unfinished', error })

const WITHOUT_LOCKING: Readonly<Partial<Record<Fate, Attempt>>> = {
  returned: { outcome: 'Returned' },
  undecided: unfinished('An AccountSet of this name may yet turn out to manage the same server.'),
}

async function attempt(services: DeletionServices, deletion: Deletion): Promise<Attempt> {
  const { set, memory, serverIds } = deletion
  updateSecrets(services, deletion)
  const secrets = [...deletion.secrets.values()]
  const isStillDeleted = async () => !WITHOUT_LOCKING[await findFate(services, deletion)]
  const early = WITHOUT_LOCKING[await findFate(services, deletion)]
  if (early) return early

  const reached = await memory.databaseCache.recall(set)
  if ('problem' in reached) return unfinished(reached.problem.message)
  deletion.database ??= services.openDatabase({ ...reached.endpoint, createDatabase: false })
  const onServer = (id: string) => void serverIds.add(id)
  const locked = await lockUsers(services, {
    set,
    secrets,
    database: deletion.database,
    isStillDeleted,
    onServer,
  })
  if ('problem' in locked)
    return locked.problem.reason === 'OtherCluster'
      ? { outcome: 'OtherCluster' }
      : unfinished(locked.problem.message)

  const fate = await findFate(services, deletion)
  if (fate === 'deleted') await recordLocks(services, set, locked).catch(unlessDenied)
  return WITHOUT_LOCKING[fate] ?? (locked.whyOpen ? unfinished(locked.whyOpen) : { outcome: 'Locked' })
}

/** Ignores a missing permission. A namespace takes its RoleBindings with it, and an uninstallation the ServiceAccount. */
function unlessDenied(error: unknown): 'denied' {
  if (error instanceof CallError && (error.status === 401 || error.status === 403)) return 'denied'
  throw error
}

/** `replaced`: an AccountSet of this name exists, but it has another owner name or server, and so other users. */
type Fate = 'deleted' | 'replaced' | 'returned' | 'undecided'

/** Asks the API server what has become of the AccountSet. If that is denied, the watch decides. */
async function findFate({ cluster, findWatched }: DeletionServices, deletion: Deletion): Promise<Fate> {
  const { set, memory, serverIds } = deletion
  const read = await cluster.getSet(set.metadata).catch(unlessDenied)
  const watched = findWatched(fullName(set.metadata))
  const successor = read === 'denied' ? watched.set : read
  if (successor === undefined) return deletion.isPostponed() ? 'undecided' : 'deleted'
  if (ownerOf(successor) !== ownerOf(set)) return 'replaced'

  // One server can have several names, and the same spec can lead to another server through the admin Secret.
  const known = watched.set?.metadata.uid === successor.metadata.uid ? watched.memory : undefined
  const [before, after] = [memory, known].map((each) => each?.databaseCache.lastEndpoint())
  const hasSameAddress =
    before && after
      ? toServerAddress(before) === toServerAddress(after)
      : addressIn(set) === addressIn(successor)
  if (hasSameAddress || serverIds.has(known?.lastServer?.serverId)) return 'returned'
  return known?.lastServer ? 'replaced' : 'undecided'
}

const addressIn = ({ spec: { server } }: AccountSet): string =>
  JSON.stringify([server.host ?? server.adminSecret, server.port])
