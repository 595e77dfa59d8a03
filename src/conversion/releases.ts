import type { Deps } from '../core/deps.ts'
import { ok, type Result } from '../core/result.ts'
import {
  APPLICATION_GROUP,
  type Application,
  applicationOf,
  GROUP_LABEL,
  KIND_LABEL,
} from '../credentials/application.ts'
import { deliveryProblems } from '../credentials/delivery.ts'
import { type NamedAccount, type NameProblem, nameAccounts } from '../credentials/release-accounts.ts'
import { said } from '../credentials/written.ts'
import { type Declarations, resolveDeclared } from '../definitions/resolve.ts'
import { type CredentialRules, usernameProblem } from '../definitions/rules.ts'
import type { CallOptions, Kube, ListOptions, WriteOptions } from '../k8s/kube.ts'
import { listAll } from '../k8s/list-all.ts'
import { isDnsLabel } from '../k8s/names.ts'
import type { HelmRelease, ObjectMeta } from '../k8s/objects.ts'
import { takesUnreadValues } from '../sync/release-state.ts'
import { type CauseName, type Skip, skip } from './causes.ts'
import type { ConvertedKind } from './definitions.ts'
import type { Note } from './notes.ts'
import { recordKeyOf } from './record.ts'

export interface ConvertServices {
  readonly kube: Pick<Kube, 'getSecret' | 'createSecret' | 'updateSecret'>
  readonly deps: Pick<Deps, 'now' | 'randomBytes'>
}

/** A release of a kind that is being converted. */
export interface Convertible {
  readonly release: HelmRelease
  readonly application: Application
  readonly rules: CredentialRules
  readonly needsWebhook: boolean
}

export interface ConvertedAccount {
  readonly username: string
  readonly secret: string
  readonly result: /** The account Secret was created from the legacy password. */
    | 'converted'
    /** A seed was replaced with the legacy password's stored value. */
    | 'replaced'
    /** The account Secret already existed. */
    | 'unchanged'
}

export interface Converted {
  readonly accounts: readonly ConvertedAccount[]
  readonly skips: readonly Skip[]
  readonly notes: readonly Note[]
}

export interface ConvertOptions extends WriteOptions {
  /** The username to record in the history. */
  readonly by: string
}

/** A release of a kind that is being converted, with its key in the record. */
export interface KindRelease extends Convertible {
  readonly key: string
}

/** A kind that is not a valid label value cannot have releases. */
const LABEL_VALUE = /^[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/

/** Lists the releases of these kinds, except those that are being deleted. */
export async function listReleases(
  { listHelmReleases }: Pick<Kube, 'listHelmReleases'>,
  kinds: readonly ConvertedKind[],
  namespace: string | undefined,
  options: CallOptions,
): Promise<Result<readonly KindRelease[]>> {
  const releases: KindRelease[] = []
  const list = (page: ListOptions) => listHelmReleases(namespace, page)
  for (const kind of kinds.filter((each) => LABEL_VALUE.test(each.kind))) {
    const labelSelector = `${GROUP_LABEL}=${APPLICATION_GROUP},${KIND_LABEL}=${kind.kind}`
    const listed = await listAll(list, { ...options, labelSelector }, (release) => releaseOf(release, kind))
    if (!listed.ok) return listed
    releases.push(...listed.value)
  }
  return ok(releases)
}

type Managed = ObjectMeta & { readonly uid: string; readonly managedFields?: unknown }

/** Drops `managedFields`, which doubles the size of a release in memory. */
function releaseOf(release: HelmRelease, { rules, needsWebhook }: ConvertedKind): KindRelease | undefined {
  const application = applicationOf(release)
  if (application === undefined || release.metadata.deletionTimestamp !== undefined) return undefined
  const { managedFields: _, ...metadata }: Managed = release.metadata
  const key = recordKeyOf(metadata.namespace ?? '', metadata.name)
  return { key, release: { ...release, metadata }, application, rules, needsWebhook }
}

interface AccountsOf {
  readonly accounts: readonly NamedAccount[]
  readonly skips: readonly Skip[]
}

const NO_LABEL = 'its name has a dot, or is longer than 63 bytes'

/**
 * Lists the tenant accounts that can be converted. If the account sources cannot be resolved, the whole
 * release is skipped, because an unseen account might belong to the platform. Accounts with bad names are
 * skipped one by one.
 */
export async function accountsOf(
  { rules, needsWebhook }: Pick<ConvertedKind, 'rules' | 'needsWebhook'>,
  release: HelmRelease,
): Promise<AccountsOf> {
  const { name } = release.metadata
  const about = `release ${JSON.stringify(name)}`
  // Credential names are split at the first dot, so a release name must not contain one.
  if (!isDnsLabel(name)) return { accounts: [], skips: [skip('NameInvalid', about, NO_LABEL)] }
  if (needsWebhook) return { accounts: [], skips: [skip('WebhookNeeded', about)] }
  const declared = await resolveDeclared(rules, release)
  if (declared.causes.length > 0) {
    const why = declared.causes.map(said).join('; ')
    return { accounts: [], skips: [skip('ValuesUnreadable', about, why)] }
  }
  const { accounts, problems } = nameAccounts(declared, name)
  const { reserved = [] } = declared
  const lost = deliveryProblems(rules, release, accounts)
  return {
    accounts,
    skips: [
      ...lost.map(({ cause }): Skip => ({ cause: 'NameInvalid', message: said(cause) })),
      ...(takesUnreadValues(release) ? [unread(about, declared)] : []),
      ...problems.map((problem) => skipOf(problem, declared)),
      ...reserved.map((username) => skip('NameReserved', `user ${JSON.stringify(username)}`)),
    ],
  }
}

/** `valuesFrom` may declare accounts that we cannot see. The visible ones are still converted. */
const unread = (about: string, { valuesFrom }: Declarations): Skip =>
  skip('ValuesUnreadable', about, `it takes values from ${valuesFrom.join(', ')}`)

function skipOf({ usernames, cause }: NameProblem, declared: Declarations): Skip {
  const name = causeOf(usernames, declared)
  return { cause: name, message: said(cause) }
}

function causeOf(usernames: readonly string[], { accounts }: Declarations): CauseName {
  const [username] = usernames
  if (username === undefined) return 'ValuesUnreadable'
  const isPlatform = (each: string) =>
    accounts.some((account) => account.username === each && account.owner === 'platform')
  if (usernames.some(isPlatform)) return 'NameReserved'
  if (usernames.length > 1) return 'NamesCollide'
  const isDeclared = accounts.some((account) => account.username === username)
  return isDeclared || usernameProblem(username) !== undefined ? 'NameInvalid' : 'ValuesUnreadable'
}
