/**
 * Reads the Secrets that have the names of a HelmRelease's account Secrets, for syncs, admission and conversion. Each
 * is classified as `absent`, `ours` (it belongs to this release and user), `leftover` (to an earlier release or another
 * user) or `foreign` (it is not the account Secret of a release). See `classifySecret`.
 */
import { textAt } from '../../core/json.ts'
import { ok, type Result } from '../../core/result.ts'
import { type ExistingSecret, readUsername } from '../../credentials/secret/account-secret.ts'
import { KIND_LABEL, NAME_LABEL } from '../../credentials/secret/application.ts'
import { mayBeKnown } from '../../credentials/secret/origin.ts'
import { ACCOUNT_SELECTOR } from '../../credentials/view/view.ts'
import type { Kube, KubeCallOptions, KubeListOptions } from '../../k8s/kube.ts'
import { listAll } from '../../k8s/list-all.ts'
import type { HelmRelease, StoredSecret } from '../../k8s/objects.ts'
import type { NamedAccount } from '../accounts/release-accounts.ts'
import {
  classifySecret,
  hasOwner,
  isAdopted,
  readDeclaredBy,
  readReleaseUid,
  readStoredValue,
  undeclaredSince,
} from '../accounts/release-secret.ts'
import { mapConcurrently } from './concurrency.ts'
import type { ServedRelease } from './served.ts'

export type SecretReader = { readonly kube: Pick<Kube, 'getSecret' | 'listSecrets'> }

/** Secrets by name. An undefined value means that the Secret does not exist. */
export type KnownSecrets = ReadonlyMap<string, StoredSecret | undefined>

/** The number of accounts from which one list is faster than separate reads. */
export const MANY = 32

/** Lists the account Secrets of one application, as entries for a map by name. */
export function listSecretsOf(
  { kube }: SecretReader,
  { release, application }: ServedRelease,
  options: KubeCallOptions,
) {
  const list = (page: KubeListOptions) => kube.listSecrets(release.metadata.namespace ?? '', page)
  const labelSelector = `${ACCOUNT_SELECTOR},${KIND_LABEL}=${application.kind},${NAME_LABEL}=${application.name}`
  return listAll(list, { ...options, labelSelector }, (secret) => [secret.metadata.name, secret] as const)
}

/** Reads the Secret that has each account's name, if there is one. `existing` is undefined if the read failed. */
export async function readExistingSecrets(
  services: SecretReader,
  served: ServedRelease,
  accounts: readonly NamedAccount[],
  options: KubeCallOptions,
  prefetched: KnownSecrets = new Map(),
): Promise<readonly { readonly account: NamedAccount; readonly existing: ExistingSecret | undefined }[]> {
  const unread = accounts.filter(({ secretName }) => !prefetched.has(secretName))
  const listed = unread.length < MANY ? undefined : await listSecretsOf(services, served, options)
  const known = listed?.ok ? new Map(listed.value) : prefetched
  return mapConcurrently(accounts, async (account) => {
    const read = known.has(account.secretName)
      ? ok(classifySecret(known.get(account.secretName), account.username, served.release.metadata.uid))
      : await readExistingSecret(services, served, account, options)
    return { account, existing: read.ok ? read.value : undefined }
  })
}

export async function readExistingSecret(
  { kube }: { readonly kube: Pick<Kube, 'getSecret'> },
  { release: { metadata } }: { readonly release: Pick<HelmRelease, 'metadata'> },
  { secretName, username }: Pick<NamedAccount, 'secretName' | 'username'>,
  options: KubeCallOptions,
): Promise<Result<ExistingSecret>> {
  const secret = await kube.getSecret(metadata.namespace ?? '', secretName, options)
  return secret.ok ? ok(classifySecret(secret.value, username, metadata.uid)) : secret
}

export const isTerminating = ({ metadata }: StoredSecret | HelmRelease): boolean =>
  metadata.deletionTimestamp !== undefined

/** Whether a Secret of this release lacks its owner or an annotation, or still has a mark. */
export const needsAdoption = (secret: StoredSecret, { release, rules }: ServedRelease): boolean =>
  !isAdopted(secret, release.metadata.uid) ||
  undeclaredSince(secret) !== undefined ||
  readDeclaredBy(secret) !== rules.declaredBy

/**
 * Whether this is the seed of a create that failed after admission: same kind and user, no owner, and never
 * minted. Nobody knows its password, so the next release of that name can safely take it.
 */
export const isAbandonedSeed = (
  { secret, record }: Extract<ExistingSecret, { readonly is: 'leftover' }>,
  { username }: NamedAccount,
  { application, rules }: ServedRelease,
): boolean =>
  !hasOwner(secret) &&
  readReleaseUid(secret) !== undefined &&
  readUsername(secret) === username &&
  textAt(secret.metadata, 'labels', KIND_LABEL) === application.kind &&
  record.origin === 'NotIssued' &&
  !mayBeKnown(secret) &&
  record.history.length > 0 &&
  record.history.every(({ operation }) => operation === 'Create') &&
  rules.format.canonical.test(readStoredValue(secret) ?? '')
