/** The accounts that a platform declares. A CredentialTemplate takes precedence over an ApplicationDefinition. */
import { type Failed, fail, ok, type Result } from '../../core/result.ts'
import type { Target } from '../../credentials/account.ts'
import type { AccountSource } from '../../credentials/find/find-account.ts'
import { parseCredentialName } from '../../credentials/naming.ts'
import { readApplication } from '../../credentials/secret/application.ts'
import { readTemplateConsent } from '../../credentials/secret/consent.ts'
import { type DefinitionLookup, type Definitions, listKindsWithAccounts } from '../../definitions/lookup.ts'
import type { Kube, KubeCallOptions } from '../../k8s/kube.ts'
import type { CredentialTemplate, HelmRelease, StoredSecret } from '../../k8s/objects.ts'
import { type CredentialInRelease, declaredByDefinition } from './declared-by-definition.ts'
import { declaredByTemplate, hasIssuedKeys } from './declared-by-template.ts'

interface ReadServices {
  readonly kube: Pick<Kube, 'getCredentialTemplate' | 'getHelmRelease' | 'getSecret' | 'listSecrets'>
  readonly definitions: DefinitionLookup
}

export const createPlatformAccounts =
  (services: ReadServices): AccountSource =>
  async (target, options) => {
    const loading = services.definitions.load(options)
    const [release, definitions, template] = await Promise.all([
      readRelease(services, target, loading, options),
      loading,
      services.kube.getCredentialTemplate(target.namespace, target.name, options),
    ])
    return async (secret, isRevoke) => {
      if (!template.ok) return { account: template, isClaimed: false }
      if (template.value) return decideByTemplate(template.value, secret, release)
      if (!definitions.ok) return { account: definitions, isClaimed: false }
      const served = findServed(target.name, release, definitions.value, secret)
      if (!served.ok) return { account: served, isClaimed: false }
      if (!('rules' in served.value)) return served.value
      const account = await declaredByDefinition(services.kube, served.value, secret, isRevoke)
      return { account, isClaimed: true }
    }
  }

/** A revocation may fall back on the Secret if the template is invalid, but not if the Secret has only a copy of a key. */
function decideByTemplate(
  template: CredentialTemplate,
  secret: StoredSecret | undefined,
  release: Result<HelmRelease | undefined>,
) {
  const account = declaredByTemplate(template, secret, release.ok ? release.value : undefined)
  const templateConsent = secret && readTemplateConsent(secret, template)
  return { account, isClaimed: account.ok || hasIssuedKeys(template), templateConsent }
}

/**
 * Reads the HelmRelease that the Credential's name starts with. Skips the read once the cluster is known to have no
 * definitions, because the mint service is not permitted to read HelmReleases there.
 */
async function readRelease(
  { kube, definitions }: ReadServices,
  { namespace, name }: Target,
  loading: Promise<Result<Definitions>>,
  options: KubeCallOptions,
): Promise<Result<HelmRelease | undefined>> {
  const release = parseCredentialName(name)?.release
  if (release === undefined) return ok(undefined)
  if (definitions.wereNone() && (await loading.then((known) => known.ok && known.value.kinds.length === 0)))
    return ok(undefined)
  const read = await kube.getHelmRelease(namespace, release, options)
  return !read.ok && read.failure.reason === 'kube_not_served' ? ok(undefined) : read
}

/**
 * The application that a definition serves under this name. An invalid definition causes a failure, so that the
 * decision never falls through to a Secret.
 */
function findServed(
  credential: string,
  read: Result<HelmRelease | undefined>,
  definitions: Definitions,
  secret: StoredSecret | undefined,
): Result<CredentialInRelease | { readonly whyNot?: string }> {
  const { kinds, rulesFor } = definitions
  const name = parseCredentialName(credential)
  if (name === undefined || kinds.length === 0) return ok({})
  if (!read.ok) return ruleOutRelease(name.release, read, definitions, secret)
  const release = read.value
  if (release === undefined) return ok({ whyNot: `there is no HelmRelease "${name.release}"` })
  const application = readApplication(release)
  if (application === undefined) return ok({ whyNot: `HelmRelease "${name.release}" is not an application` })
  const rules = rulesFor(application.kind)
  if (!rules.ok) return rules
  if (!rules.value) {
    const sources = `no CredentialTemplate has its name, and the kind ${application.kind} has no spec.credentials`
    return ok({ whyNot: `HelmRelease "${name.release}" does not declare this account: ${sources}` })
  }
  if (release.metadata.deletionTimestamp !== undefined) {
    return fail({ reason: 'release_terminating', name: credential, release: name.release })
  }
  return ok({ name, application, release, rules: rules.value })
}

/**
 * Handles a HelmRelease that could not be read: fails unless the account cannot belong to a release.
 *
 * The standard installation is not permitted to read HelmReleases, and must still serve its own accounts. It relies on
 * the platform, which starts the name of each release with the prefix of its kind.
 */
function ruleOutRelease(
  release: string,
  read: Failed,
  definitions: Definitions,
  secret: StoredSecret | undefined,
): Result<{ readonly whyNot?: string }> {
  const kinds = listKindsWithAccounts(definitions)
  if (kinds.length === 0) return ok({})
  const { failure } = read
  if (failure.reason !== 'kube_forbidden' || failure.mayBeRestart) return read
  const labeledKind = secret && readApplication(secret)?.kind
  const possibleKind = kinds.find(
    (kind) =>
      kind === labeledKind || definitions.prefixesOf(kind).some((prefix) => release.startsWith(prefix)),
  )
  return possibleKind === undefined ? ok({}) : fail({ ...failure, possibleKind })
}
