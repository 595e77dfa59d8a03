/**
 * Notes on an account Secret that its Login lives in this cluster. Without that note, a Login that does not exist here may
 * be in another cluster, and `orphans.ts` leaves the password alone.
 */
import { isFresh } from '../../../src/core/time-limit.ts'
import { isLoginName } from '../../../src/credentials/secret/consent.ts'
import { isSameName, type Name } from '../../../src/k8s/crds/login.ts'
import { CallError } from '../../k8s/call-error.ts'
import { type AccountSecret, LOGIN_SEEN, loginOf } from '../kubernetes/account-secret.ts'
import { publishAddress } from '../kubernetes/address.ts'
import { isInUse, type Served, type StatusByCredential } from './desired-state.ts'
import type { OperatorServices } from './services.ts'

/** How long the operator waits before it looks again for a Login that it could not note. A new password ends the wait. */
const RETRY_MS = 10 * 60_000

/** When the operator last failed to write a note, by the UID of the Secret and the note. */
export type FailedNotes = ReadonlyMap<string, number>

/**
 * The note for the Secret's current password. It stops matching if the Secret is restored into another cluster, or if the
 * Login moves to one and mints from there.
 */
function noteFor(secret: AccountSecret, clusterId: string | undefined): string | undefined {
  const login = loginOf(secret)
  if (clusterId === undefined || login === undefined || !isLoginName(login)) return undefined
  return [login, clusterId, secret.password.is === 'live' ? secret.password.id : 'unminted'].join(' ')
}

export function hasLoginNote(secret: AccountSecret, clusterId: string | undefined): boolean {
  const note = noteFor(secret, clusterId)
  return note !== undefined && secret.annotations[LOGIN_SEEN] === note
}

/** Asks the API server about the account's Login. `unknown` stands for every failure. */
export async function findLogin(
  { cluster, log }: OperatorServices,
  secret: AccountSecret,
): Promise<'usesAccount' | 'usesOthers' | 'gone' | 'unknown'> {
  const [namespace = '', name = ''] = loginOf(secret)?.split('/') ?? []
  const account: Name = { namespace: secret.namespace, name: secret.credential }
  try {
    const accounts = await cluster.getLoginAccounts({ namespace, name })
    if (accounts === undefined) return 'gone'
    return accounts.some((each) => isSameName(each, account)) ? 'usesAccount' : 'usesOthers'
  } catch (error) {
    if (!(error instanceof CallError)) throw error
    const accountSet = `${secret.namespace}/${secret.set}`
    // A cluster whose Logins are all elsewhere does not need their CRD.
    if (error.status !== 404) log('warn', 'pass_failed', { accountSet, error: error.message })
    return 'unknown'
  }
}

export interface LoginWork {
  readonly served: readonly Served[]
  /** The results of this reconciliation. */
  readonly statuses: StatusByCredential
  readonly clusterId: string | undefined
  /** Whether a revocation would have to wait for a call to Kubernetes. */
  readonly mustHurry: () => boolean
}

/** Writes the missing notes of the listed accounts that are in use. Returns the statuses with the new Secret versions. */
export async function noteLogins(
  services: OperatorServices,
  { served, statuses: before, clusterId, mustHurry }: LoginWork,
  lastFailed: FailedNotes = new Map(),
): Promise<{ readonly statuses: StatusByCredential; readonly failed: FailedNotes }> {
  const statuses = new Map(before)
  const failed = new Map<string, number>()
  for (const { is, credential, username, secret } of served) {
    const note = noteFor(secret, clusterId)
    if (is !== 'listed' || !note || hasLoginNote(secret, clusterId) || !isInUse(secret, before)) continue
    const key = `${secret.uid} ${note}`
    const failedAt = lastFailed.get(key)
    const status = before.get(credential)
    if (failedAt !== undefined && isFresh(failedAt, RETRY_MS, services.now())) {
      failed.set(key, failedAt)
    } else if (status?.state === 'Applied' && status.secretVersion === secret.version && !mustHurry()) {
      const usesAccount = (await findLogin(services, secret)) === 'usesAccount'
      const declaration = { username, annotations: { [LOGIN_SEEN]: note } }
      const written = usesAccount && (await publishAddress(services.cluster, secret, declaration).catch(skip))
      if (written) statuses.set(credential, { ...status, secretVersion: written.version })
      else failed.set(key, services.now())
    }
  }
  return { statuses, failed }
}

/** A note that cannot be written must not keep a password from being reported as applied. */
export function skip(error: unknown): undefined {
  if (!(error instanceof CallError)) throw error
}
