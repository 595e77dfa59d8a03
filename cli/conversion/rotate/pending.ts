/**
 * Keeps the new, "pending" passwords of a rotation (`rotate.ts`) in a Secret in the platform's namespace, so that an
 * interrupted run continues with the same passwords. Also builds the update that copies them to the release's legacy
 * Secret, where the passwords of platform accounts remain after a conversion.
 */
import { isObject, own, parseJson, textAt } from '../../../src/core/json.ts'
import { fail, ok, type Result } from '../../../src/core/result.ts'
import { decodeData, encodeData } from '../../../src/core/text.ts'
import type { HelmRelease, StoredSecret } from '../../../src/k8s/objects.ts'
import { type ConvertServices, MAX_CONFLICTS } from '../services.ts'

/** A new password, kept until both the engine and the legacy Secret have it. */
interface PendingAccount {
  readonly username: string
  /** The key in the legacy Secret. */
  readonly key: string
  readonly password: string
  /** The previous password, in base64. */
  readonly previous: string
}

export interface Pending {
  readonly secret: StoredSecret
  readonly accounts: readonly PendingAccount[]
}

/** The Secret that holds the pending passwords, in the platform's namespace. */
export const pendingNameOf = (releaseUid: string): string => `credential-rotation-${releaseUid}`

/** The key of the pending Secret that holds all accounts, as JSON. */
const KEY = 'rotation'
/** The annotation that tells an administrator which release the Secret belongs to. */
const ROTATION_OF = 'credentials.cozystack.io/rotation-of'

/** Reads the pending passwords of a release. Returns undefined if no rotation is in progress. */
export async function readPending(
  { kube, platformNamespace }: ConvertServices,
  release: HelmRelease,
): Promise<Result<Pending | 'corrupt' | undefined>> {
  const read = await kube.getSecret(platformNamespace, pendingNameOf(release.metadata.uid))
  if (!read.ok) return read
  if (read.value === undefined) return ok(undefined)
  const accounts = own(parseJson(decodeData(textAt(read.value, 'data', KEY)) ?? ''), 'accounts')
  const isValid = Array.isArray(accounts) && accounts.length > 0 && accounts.every(isAccount)
  return ok(isValid ? { secret: read.value, accounts } : 'corrupt')
}

const isAccount = (value: unknown): value is PendingAccount =>
  ['username', 'key', 'password'].every((field) => Boolean(textAt(value, field))) &&
  textAt(value, 'previous') !== undefined

/** Saves new passwords before they are used. If another run saved its own first, returns those. */
export async function savePending(
  services: ConvertServices,
  release: HelmRelease,
  accounts: readonly PendingAccount[],
): Promise<Result<Pending | 'corrupt'>> {
  const { namespace, name, uid } = release.metadata
  const annotations = { [ROTATION_OF]: `${namespace}/${name}` }
  const created = await services.kube.createSecret({
    apiVersion: 'v1',
    kind: 'Secret',
    type: 'Opaque',
    metadata: { name: pendingNameOf(uid), namespace: services.platformNamespace, annotations },
    data: { [KEY]: encodeData(JSON.stringify({ accounts })) },
  })
  if (!created.ok && created.failure.reason !== 'kube_exists') return created
  const read = await readPending(services, release)
  if (!read.ok) return read
  return read.value === undefined ? fail({ reason: 'kube_absent' }) : ok(read.value)
}

/**
 * Deletes the pending Secret of a finished rotation. Succeeds if it is already gone or was recreated. Fails
 * with `kube_conflict` if its passwords have changed.
 */
export async function deletePending(
  { kube, platformNamespace }: ConvertServices,
  pending: Pending,
): Promise<Result<undefined>> {
  const { name, uid } = pending.secret.metadata
  let { resourceVersion } = pending.secret.metadata
  // Other tools may label the Secret, which makes the delete conflict.
  for (let tries = 0; tries < MAX_CONFLICTS; tries += 1) {
    const deleted = await kube.deleteSecret(platformNamespace, name, { uid, resourceVersion })
    if (deleted.ok || deleted.failure.reason === 'kube_absent') return ok(undefined)
    if (deleted.failure.reason !== 'kube_conflict') return deleted
    const read = await kube.getSecret(platformNamespace, name)
    if (!read.ok) return read
    if (read.value?.metadata.uid !== uid) return ok(undefined)
    if (textAt(read.value, 'data', KEY) !== textAt(pending.secret, 'data', KEY)) return deleted
    resourceVersion = read.value.metadata.resourceVersion
  }
  return fail({ reason: 'kube_conflict' })
}

/**
 * An annotation on the legacy Secret. Maps each rotated username to the pending Secret's UID, or to any text
 * for a manual rotation. It is written together with the password, so no account is rotated twice.
 */
const ROTATED = 'credentials.cozystack.io/rotated'

/** Reads the `ROTATED` annotation, as a map by username. A malformed annotation counts as empty. */
export function rotatedIn(legacy: StoredSecret | undefined): Map<string, string> {
  const marks = parseJson(textAt(legacy?.metadata.annotations, ROTATED) ?? '')
  return new Map(Object.entries(isObject(marks) ? marks : {}).map(([username, by]) => [username, String(by)]))
}

/** The pending accounts that no other rotation has changed. */
export function accountsToApply(legacy: StoredSecret, pending: Pending): readonly PendingAccount[] {
  const { uid } = pending.secret.metadata
  return pending.accounts.filter(({ username }) => (rotatedIn(legacy).get(username) ?? uid) === uid)
}

/** Sets the new passwords, and marks their accounts as rotated. */
export function withPending(legacy: StoredSecret, pending: Pending): StoredSecret {
  const marks = rotatedIn(legacy)
  const data = new Map(Object.entries(legacy.data ?? {}))
  for (const { username, key, password } of accountsToApply(legacy, pending)) {
    marks.set(username, pending.secret.metadata.uid)
    data.set(key, encodeData(password))
  }
  const rotated = JSON.stringify(Object.fromEntries([...marks].toSorted()))
  const annotations = { ...legacy.metadata.annotations, [ROTATED]: rotated }
  return { ...legacy, metadata: { ...legacy.metadata, annotations }, data: Object.fromEntries(data) }
}

export const isApplied = (legacy: StoredSecret, pending: Pending): boolean =>
  accountsToApply(legacy, pending).every(
    ({ username, key, password }) =>
      textAt(legacy.data, key) === encodeData(password) && rotatedIn(legacy).has(username),
  )
