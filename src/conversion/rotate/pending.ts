import { isObject, own, parseJson, textAt } from '../../core/json.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { decodeData, encodeData } from '../../core/text.ts'
import type { Secret, StoredSecret } from '../../k8s/objects.ts'
import type { ReleaseTarget, RotationServices } from './rotator.ts'

/** A new password, kept until both the engine and the legacy Secret have it. */
export interface PendingAccount {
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

/** Holds all accounts, as JSON. */
const KEY = 'rotation'
/** Tells an administrator which release the Secret belongs to. */
const OF = 'credentials.cozystack.io/rotation-of'

type Services = Pick<RotationServices, 'kube' | 'platformNamespace'>

/** Undefined if no rotation is in progress; `unreadable` if the Secret is corrupt. */
export async function readPending(
  { kube, platformNamespace }: Services,
  releaseUid: string,
): Promise<Result<Pending | 'unreadable' | undefined>> {
  const read = await kube.getSecret(platformNamespace, pendingNameOf(releaseUid))
  if (!read.ok || read.value === undefined) return read.ok ? ok(undefined) : read
  const accounts = accountsIn(read.value)
  return ok(accounts === undefined ? 'unreadable' : { secret: read.value, accounts })
}

/** Saves new passwords before they are used. If another run saved its own first, returns those. */
export async function keepPending(
  { kube, platformNamespace }: Services,
  of: ReleaseTarget & { readonly uid: string; readonly accounts: readonly PendingAccount[] },
): Promise<Result<Pending | 'unreadable'>> {
  const secret: Secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    type: 'Opaque',
    metadata: {
      name: pendingNameOf(of.uid),
      namespace: platformNamespace,
      annotations: { [OF]: `${of.namespace}/${of.release}` },
    },
    data: { [KEY]: encodeData(JSON.stringify({ accounts: of.accounts })) },
  }
  const created = await kube.createSecret(secret)
  if (!created.ok && created.failure.reason !== 'kube_exists') return created
  const read = await readPending({ kube, platformNamespace }, of.uid)
  if (!read.ok) return read
  return read.value === undefined ? fail({ reason: 'kube_absent' }) : ok(read.value)
}

/** Other tools may label the Secret, which makes the delete conflict. */
const MAX_TRIES = 10

/**
 * Deletes the pending Secret of a finished rotation. Succeeds if it is already gone or was recreated. Fails
 * with `kube_conflict` if its passwords have changed.
 */
export async function dropPending(
  { kube, platformNamespace }: Services,
  pending: Pending,
): Promise<Result<undefined>> {
  const { name, uid } = pending.secret.metadata
  let { resourceVersion } = pending.secret.metadata
  for (let tries = 0; tries < MAX_TRIES; tries += 1) {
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

function accountsIn(secret: StoredSecret): readonly PendingAccount[] | undefined {
  const kept = own(parseJson(decodeData(textAt(secret, 'data', KEY)) ?? ''), 'accounts')
  return Array.isArray(kept) && kept.length > 0 && kept.every(isAccount) ? kept : undefined
}

const isAccount = (value: unknown): value is PendingAccount =>
  isObject(value) &&
  ['username', 'key', 'password'].every((field) => Boolean(textAt(value, field))) &&
  textAt(value, 'previous') !== undefined

/**
 * An annotation on the legacy Secret. Maps each rotated username to the pending Secret's UID, or to any text
 * for a manual rotation. It is written together with the password, so no account is rotated twice.
 */
const ROTATED = 'credentials.cozystack.io/rotated'

/** A malformed annotation counts as empty. */
export function rotatedIn({ metadata }: StoredSecret): ReadonlyMap<string, string> {
  const said = parseJson(textAt(metadata.annotations, ROTATED) ?? '')
  const entries = isObject(said) ? Object.entries(said) : []
  return new Map(entries.map(([username, by]) => [username, String(by)]))
}

/** Sets the new passwords, and marks their accounts as rotated. */
export function rotatedSecret(
  secret: StoredSecret,
  changed: readonly { readonly username: string; readonly key: string; readonly data: string }[],
  by: string,
): StoredSecret {
  const marks = new Map([...rotatedIn(secret), ...changed.map(({ username }) => [username, by] as const)])
  return {
    ...secret,
    metadata: {
      ...secret.metadata,
      annotations: {
        ...secret.metadata.annotations,
        [ROTATED]: JSON.stringify(Object.fromEntries([...marks].toSorted())),
      },
    },
    data: { ...secret.data, ...Object.fromEntries(changed.map(({ key, data }) => [key, data])) },
  }
}

/** The pending accounts that no other rotation has changed. */
export function missingIn(
  secret: StoredSecret,
  { secret: { metadata }, accounts }: Pending,
): readonly PendingAccount[] {
  const rotated = rotatedIn(secret)
  return accounts.filter(({ username }) => (rotated.get(username) ?? metadata.uid) === metadata.uid)
}

export const holds = (secret: StoredSecret, { username, key, password }: PendingAccount): boolean =>
  textAt(own(secret, 'data'), key) === encodeData(password) && rotatedIn(secret).has(username)
