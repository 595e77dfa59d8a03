/**
 * The reads and checks that the admission webhooks for HelmReleases (`mutate.ts`, `validate.ts`) share. A release is
 * "served" if the ApplicationDefinition of its kind has `spec.credentials`, whose parsed form is the "rules".
 */
import type { Deps } from '../../../core/deps.ts'
import type { Failure } from '../../../core/failure.ts'
import { isSameJson, own } from '../../../core/json.ts'
import { ok, type Result } from '../../../core/result.ts'
import { type Application, readApplication } from '../../../credentials/secret/application.ts'
import type { DefinitionLookup } from '../../../definitions/lookup.ts'
import { resolveDeclared } from '../../../definitions/resolve.ts'
import type { CredentialRules } from '../../../definitions/rules.ts'
import type { Kube, KubeCallOptions } from '../../../k8s/kube.ts'
import type { HelmRelease } from '../../../k8s/objects.ts'
import { nameAccounts } from '../../accounts/release-accounts.ts'
import { CONCURRENCY } from '../concurrency.ts'
import { isTerminating, type KnownSecrets } from '../existing-secrets.ts'
import { findRules, type ServedRelease } from '../served.ts'
import type { AdmissionRequest } from './verdict.ts'

export interface AdmissionServices {
  readonly kube: Pick<
    Kube,
    | 'getNamespace'
    | 'getHelmRelease'
    | 'getSecret'
    | 'listSecrets'
    | 'createSecret'
    | 'updateSecret'
    | 'serverNow'
  >
  readonly definitions: DefinitionLookup
  readonly deps: Pick<Deps, 'now' | 'randomBytes' | 'log'>
}

/**
 * Returns the release with its application and rules, or undefined if it is not an application, is being deleted, or
 * has no minted credentials. Fails if the definitions are invalid or unreadable. Bypasses the cache unless `isFresh` is
 * false.
 */
export async function readServed(
  { definitions }: Pick<AdmissionServices, 'definitions'>,
  release: HelmRelease | undefined,
  { isFresh = true, ...options }: KubeCallOptions & { readonly isFresh?: boolean },
): Promise<Result<ServedRelease | undefined>> {
  if (release === undefined || liveApplication(release) === undefined) return ok(undefined)
  const found = findRules(release, await (isFresh ? definitions.read(options) : definitions.load(options)))
  return found.ok ? ok('is' in found.value ? undefined : found.value) : found
}

/** Returns the release's application, or undefined if the release is not an application or is being deleted. */
export const liveApplication = (release: HelmRelease | undefined): Application | undefined =>
  release === undefined || isTerminating(release) ? undefined : readApplication(release)

export const resolveAccounts = async (rules: CredentialRules, release: HelmRelease) =>
  nameAccounts(await resolveDeclared(rules, release), release.metadata.name).accounts

/**
 * Prefetches the account Secrets that an update will probably need, while the definitions are being read.
 * Guesses from the cached rules, and reads nothing if they are missing or not `wanted`. The decision itself
 * uses fresh rules.
 */
export async function readAhead(
  { kube, definitions }: AdmissionServices,
  { namespace, object, oldObject }: AdmissionRequest,
  wanted: (rules: CredentialRules) => boolean,
  options: KubeCallOptions,
): Promise<KnownSecrets> {
  const application = liveApplication(object)
  const known = application && definitions.ifCached()?.rulesFor(application.kind)
  const rules = known?.ok ? known.value : undefined
  if (object === undefined || oldObject === undefined || rules === undefined || !wanted(rules)) {
    return new Map()
  }
  const before = new Set((await resolveAccounts(rules, oldObject)).map(({ secretName }) => secretName))
  const staying = (await resolveAccounts(rules, object)).filter(({ secretName }) => before.has(secretName))
  // A forged review can trigger this, so it must stay cheap.
  if (staying.length > CONCURRENCY) return new Map()
  const reads = staying.map(async ({ secretName }) => {
    const secret = await kube.getSecret(namespace, secretName, options)
    return secret.ok ? [[secretName, secret.value] as const] : []
  })
  return new Map((await Promise.all(reads)).flat())
}

/** Whether a write can change the set of accounts. */
export const changesValues = ({ operation, object, oldObject }: AdmissionRequest): boolean =>
  operation === 'CREATE' || !isSameJson(valuesOf(object), valuesOf(oldObject))

const valuesOf = (release: HelmRelease | undefined): unknown => own(release?.spec, 'values') ?? {}

/** The warning for a write that leaves the values alone, and is allowed despite the failure. */
export function definitionWarning(failure: Failure): string {
  switch (failure.reason) {
    case 'definition_wrong':
      return `passwords of this kind are not managed: ApplicationDefinition ${JSON.stringify(failure.definition)} is wrong: ${failure.field}: ${failure.problem}`
    case 'definitions_ambiguous':
      return `passwords of this kind are not managed: several ApplicationDefinitions define the kind ${failure.kind}: ${failure.definitions.join(', ')}`
    default:
      return 'the accounts of this application were not checked: the ApplicationDefinitions could not be read'
  }
}
