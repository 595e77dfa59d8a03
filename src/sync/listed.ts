import { textAt } from '../core/json.ts'
import { ok, type Result } from '../core/result.ts'
import { parseTimestamp } from '../core/text.ts'
import { credentialOfSecret } from '../credentials/naming.ts'
import { ACCOUNT_SELECTOR } from '../credentials/view.ts'
import type { CallOptions, Kube, ListOptions } from '../k8s/kube.ts'
import { listAll } from '../k8s/list-all.ts'
import type { StoredSecret } from '../k8s/objects.ts'

/** What a sweep keeps in memory for each account Secret. */
export interface ListedSecret {
  /** Without `managedFields`, which would double its size. */
  readonly secret: StoredSecret
  /** The release that its name begins with. */
  readonly release: string
  /** The time of the last write, in epoch milliseconds. Undefined if it is unknown or the Secret has an owner. */
  readonly touchedAt: number | undefined
}

/** By `releaseKey`. */
export type ListedSecrets = ReadonlyMap<string, readonly ListedSecret[]>

export const releaseKey = (namespace: string | undefined, release: string): string =>
  `${namespace ?? ''}/${release}`

/** Lists the account Secrets of all namespaces, grouped by release. */
export async function listAccountSecrets(
  { listSecrets }: Pick<Kube, 'listSecrets'>,
  options: CallOptions,
): Promise<Result<ListedSecrets>> {
  const list = (page: ListOptions) => listSecrets(undefined, page)
  const listed = await listAll(list, { ...options, labelSelector: ACCOUNT_SELECTOR }, listedOf)
  if (!listed.ok) return listed
  return ok(
    Map.groupBy(listed.value, ({ secret, release }) => releaseKey(secret.metadata.namespace, release)),
  )
}

type Managed = StoredSecret['metadata'] & { readonly managedFields?: unknown }

function listedOf(secret: StoredSecret): ListedSecret | undefined {
  const name = credentialOfSecret(secret.metadata.name)
  if (name === undefined) return undefined
  const { managedFields, ...metadata }: Managed = secret.metadata
  const isOwned = (metadata.ownerReferences ?? []).length > 0
  const touchedAt = isOwned ? undefined : latestOf([metadata.creationTimestamp, ...timesIn(managedFields)])
  return { secret: { ...secret, metadata }, release: name.release, touchedAt }
}

/** The time of each manager's last write. `creationTimestamp` is not enough, because a reused seed keeps it. */
const timesIn = (managedFields: unknown): readonly (string | undefined)[] =>
  Array.isArray(managedFields) ? managedFields.map((entry) => textAt(entry, 'time')) : []

/** Undefined without a creation time. */
function latestOf([created, ...written]: readonly (string | undefined)[]): number | undefined {
  const first = parseTimestamp(created ?? '')
  if (first === undefined) return undefined
  return written.reduce((latest, time) => Math.max(latest, parseTimestamp(time ?? '') ?? 0), first)
}
