import { inTurns } from '../core/in-turns.ts'
import { ok, type Result } from '../core/result.ts'
import { type Holder, holderOf } from '../credentials/account-secret.ts'
import { applicationOf, KIND_LABEL, NAME_LABEL } from '../credentials/application.ts'
import type { NamedAccount } from '../credentials/release-accounts.ts'
import { ACCOUNT_SELECTOR } from '../credentials/view.ts'
import type { CallOptions, Kube, ListOptions } from '../k8s/kube.ts'
import { listAll } from '../k8s/list-all.ts'
import type { HelmRelease, StoredSecret } from '../k8s/objects.ts'

type Services = { readonly kube: Pick<Kube, 'getSecret' | 'listSecrets'> }
type Of = { readonly release: Pick<HelmRelease, 'metadata'> }

/** Limits concurrent reads, so that one review cannot flood the API server. */
const AT_ONCE = 8
/** From this many accounts, one list is faster than separate reads. */
const MANY = 32

interface Options extends CallOptions {
  /** Most of the Secrets probably do not exist, so a list would not help. */
  readonly isNew?: boolean
  /** Secrets that were just read. */
  readonly known?: ReadSecrets
}

/** Secrets by name. An undefined value means that the Secret does not exist. */
export type ReadSecrets = ReadonlyMap<string, StoredSecret | undefined>

/**
 * Reads whatever holds each account Secret's name. For many accounts, lists the application's Secrets first,
 * and reads only the rest one by one.
 */
export async function readHolders(
  services: Services,
  of: Of,
  accounts: readonly NamedAccount[],
  { isNew = false, known = NOTHING, ...options }: Options,
): Promise<ReadonlyMap<NamedAccount, Result<Holder>>> {
  const { uid } = of.release.metadata
  const left = accounts.filter(({ secretName }) => !known.has(secretName))
  const listed = isNew || left.length < MANY ? known : await listOf(services, of, options)
  const found = new Map<NamedAccount, Result<Holder>>()
  await inTurns(accounts, AT_ONCE, async (account) => {
    const { secretName, username } = account
    found.set(
      account,
      listed.has(secretName)
        ? ok(holderOf(listed.get(secretName), username, uid))
        : await readHolder(services, of, account, options),
    )
  })
  return found
}

const NOTHING: ReadSecrets = new Map()

/**
 * Prefetches a few Secrets, omitting failed reads. Reads nothing if there are too many, because a forged
 * review can trigger this.
 */
export async function readSecrets(
  kube: Pick<Kube, 'getSecret'>,
  namespace: string,
  names: readonly string[],
  options: CallOptions,
): Promise<ReadSecrets> {
  const found = new Map<string, StoredSecret | undefined>()
  if (names.length > AT_ONCE) return found
  await inTurns(names, AT_ONCE, async (name) => {
    const secret = await kube.getSecret(namespace, name, options)
    if (secret.ok) found.set(name, secret.value)
  })
  return found
}

/** Best effort: the caller reads whatever the list misses. */
async function listOf({ kube }: Services, { release }: Of, options: CallOptions): Promise<ReadSecrets> {
  const application = applicationOf(release)
  if (application === undefined) return NOTHING
  const list = (page: ListOptions) => kube.listSecrets(release.metadata.namespace ?? '', page)
  const labelSelector = `${ACCOUNT_SELECTOR},${KIND_LABEL}=${application.kind},${NAME_LABEL}=${application.name}`
  const read = await listAll(
    list,
    { ...options, labelSelector },
    (secret) => [secret.metadata.name, secret] as const,
  )
  return read.ok ? new Map(read.value) : NOTHING
}

export async function readHolder(
  { kube }: { readonly kube: Pick<Kube, 'getSecret'> },
  { release: { metadata } }: Of,
  { secretName, username }: Pick<NamedAccount, 'secretName' | 'username'>,
  options: CallOptions,
): Promise<Result<Holder>> {
  const secret = await kube.getSecret(metadata.namespace ?? '', secretName, options)
  return secret.ok ? ok(holderOf(secret.value, username, metadata.uid)) : secret
}
