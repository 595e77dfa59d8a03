/**
 * The work of `mintonce adopt`, which lets account Secrets outlive a HelmRelease that is recreated or restored. It only
 * marks the Secrets. A later sync or admission request makes the new release their owner.
 */
import { isSameJson } from '../../src/core/json.ts'
import { ok, type Result } from '../../src/core/result.ts'
import { credentialOfSecret } from '../../src/credentials/naming.ts'
import { identifyDeclarer } from '../../src/credentials/secret/ownership.ts'
import { ACCOUNT_SELECTOR, readCredential } from '../../src/credentials/view/view.ts'
import type { Kube, KubeListOptions, WriteOptions } from '../../src/k8s/kube.ts'
import { listAll } from '../../src/k8s/list-all.ts'
import type { StoredSecret } from '../../src/k8s/objects.ts'
import { adoptableSecret, hasOurType } from '../../src/platform/accounts/release-secret.ts'
import { mapConcurrently } from '../../src/platform/sync/concurrency.ts'
import type { ReleaseName } from '../../src/platform/sync/sync.ts'

/** Selects releases by namespace and name. Undefined means all namespaces, or all releases. */
export interface ReleaseFilter {
  readonly namespace: string | undefined
  readonly release: string | undefined
}

export interface AdoptRow extends ReleaseName {
  readonly secret: string
  readonly result: 'marked' | 'unchanged' | 'gone' | 'failed'
  readonly failure?: string
}

/** Limits the retries after a race, for example with a mint request. */
const MAX_TRIES = 5

/**
 * Marks account Secrets for the next release of the same name, and detaches them from the current one.
 * Otherwise the garbage collector would delete them once the release has a new UID. Values, records and
 * foreign Secrets stay unchanged. Fails if the list fails.
 */
export async function adopt(
  kube: Pick<Kube, 'listSecrets' | 'getSecret' | 'updateSecret'>,
  { namespace, release }: ReleaseFilter,
  options: WriteOptions,
): Promise<Result<readonly AdoptRow[]>> {
  const { dryRun: _, ...call } = options
  const list = (page: KubeListOptions) => kube.listSecrets(namespace, page)
  const listed = await listAll(list, { ...call, labelSelector: ACCOUNT_SELECTOR }, (secret) =>
    isOurs(secret) && (release === undefined || releaseOf(secret) === release) ? secret : undefined,
  )
  if (!listed.ok) return listed
  const toRow = async (secret: StoredSecret): Promise<AdoptRow> => {
    const { namespace = '', name } = secret.metadata
    return { namespace, secret: name, release: releaseOf(secret), ...(await markOne(kube, secret, options)) }
  }
  return ok(await mapConcurrently(listed.value, toRow, options.signal))
}

/**
 * Whether this is the account Secret of a release. Ignores the release's UID, so that leftovers of a restore are
 * included.
 */
const isOurs = (secret: StoredSecret): boolean =>
  hasOurType(secret) &&
  (identifyDeclarer(secret) ?? 'definition') === 'definition' &&
  readCredential(secret)?.view.spec.application !== undefined

const releaseOf = ({ metadata }: StoredSecret): string => credentialOfSecret(metadata.name)?.release ?? ''

/** Marks one Secret for adoption. After a conflict, reads the Secret again and retries. */
async function markOne(
  kube: Pick<Kube, 'getSecret' | 'updateSecret'>,
  secret: StoredSecret | undefined,
  options: WriteOptions,
  triesLeft = MAX_TRIES,
): Promise<Pick<AdoptRow, 'result' | 'failure'>> {
  if (secret === undefined || secret.metadata.deletionTimestamp !== undefined) return { result: 'gone' }
  const marked = adoptableSecret(secret)
  if (!isOurs(secret) || isSameMeta(marked, secret)) return { result: 'unchanged' }
  const written = await kube.updateSecret(marked, options)
  if (written.ok) return { result: 'marked' }
  const { reason } = written.failure
  const isRace = reason === 'kube_conflict' || reason === 'kube_absent'
  if (!isRace || triesLeft <= 1) return { result: 'failed', failure: reason }
  const read = await kube.getSecret(secret.metadata.namespace ?? '', secret.metadata.name, options)
  if (!read.ok) return { result: 'failed', failure: read.failure.reason }
  return markOne(kube, read.value, options, triesLeft - 1)
}

/** Whether two Secrets have the same annotations and owners. A missing list of owners equals an empty one. */
const isSameMeta = (a: StoredSecret, b: StoredSecret): boolean =>
  isSameJson(a.metadata.annotations, b.metadata.annotations) &&
  isSameJson(a.metadata.ownerReferences ?? [], b.metadata.ownerReferences ?? [])
