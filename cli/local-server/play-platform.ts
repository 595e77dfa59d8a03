/** Does what the admission webhooks and the Cozystack controller would have done when the objects were created. */
import { toTimestamp } from '../../src/core/text.ts'
import { SECRET_SUFFIX } from '../../src/credentials/naming.ts'
import { resolveDeclared } from '../../src/definitions/resolve.ts'
import type { HelmRelease } from '../../src/k8s/objects.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import { declaredByTemplate } from '../../src/platform/accounts/declared-by-template.ts'
import { nameAccounts } from '../../src/platform/accounts/release-accounts.ts'
import { referencesTo, valuesFromOf, withValuesReferences } from '../../src/platform/accounts/values-from.ts'
import { type PlatformServices, syncServicesWith } from '../../src/platform/services.ts'
import { seedValue } from '../../src/platform/sync/carry-out.ts'
import { findRules } from '../../src/platform/sync/served.ts'
import { seedMissing } from '../jobs/seed-missing.ts'
import { exampleMintService } from '../sandbox/example.ts'
import { HELM_RELEASES, SECRETS, TEMPLATES } from '../sandbox/objects.ts'
import type { Sandbox } from '../sandbox/sandbox.ts'
import { keyOf, type Manifest } from './manifests/manifest.ts'

export type Warn = (warning: string) => void

const CONTROLLER = 'system:serviceaccount:cozy-system:cozystack-controller'

export async function playPlatform(
  sandbox: Sandbox,
  services: PlatformServices,
  manifests: readonly Manifest[],
  warn: Warn,
): Promise<void> {
  // This must come first: it gives a release a new UID, so the release must not own a Secret yet.
  await wireReleases(sandbox, services)
  // A template takes precedence over a definition. A Secret from the files is taken over at the first mint request.
  const keys = new Set(manifests.map(keyOf))
  for (const template of manifests.filter(({ type }) => type === TEMPLATES)) {
    const { namespace, name } = template
    if (keys.has(keyOf({ type: SECRETS, namespace, name: name + SECRET_SUFFIX }))) continue
    const failure = await seedTemplate(sandbox, services, template)
    if (failure)
      warn(`CredentialTemplate ${namespace}/${name}: its account Secret was not created: ${failure}`)
  }
  await seedReleases(services, warn)
}

/** Adds the account Secrets to `valuesFrom` if the definition has a `valuesPath`. */
async function wireReleases(sandbox: Sandbox, services: PlatformServices): Promise<void> {
  const { apiVersion, plural } = HELM_RELEASES
  const listed = await sandbox.admin(new Request(`${KUBE_ORIGIN}/apis/${apiVersion}/${plural}`))
  const { items } = (await listed.json()) as { readonly items: readonly HelmRelease[] }
  const definitions = await services.definitions.load()
  for (const release of items) {
    const served = findRules(release, definitions)
    const rules = served.ok && 'rules' in served.value ? served.value.rules : undefined
    const current = valuesFromOf(release)
    if (rules?.valuesPath === undefined || current === undefined) continue
    const { resourceVersion: _, ...metadata } = release.metadata
    const { accounts } = nameAccounts(await resolveDeclared(rules, release), metadata.name)
    const valuesFrom = withValuesReferences(current, referencesTo(accounts, rules.valuesPath), metadata.name)
    sandbox.load({ ...release, metadata, spec: { ...release.spec, valuesFrom } })
  }
}

/**
 * Creates the account Secret of a template, and replaces any built-in Secret of that name. Returns the reason if it
 * fails.
 */
async function seedTemplate(
  sandbox: Sandbox,
  { kube, deps }: PlatformServices,
  { namespace, name }: Manifest,
): Promise<string | undefined> {
  const template = await kube.getCredentialTemplate(namespace, name)
  if (!template.ok) return template.failure.reason
  if (!template.value) return 'kube_absent'
  const account = declaredByTemplate(template.value, undefined, undefined)
  if (!account.ok) return account.failure.reason
  const { format, valuesPath, username, secretWith } = account.value
  const stored = await seedValue({ format, valuesPath }, username, deps)
  if (!stored.ok) return stored.failure.reason
  const history = [{ operation: 'Create', at: toTimestamp(deps.now()), by: CONTROLLER }] as const
  sandbox.load(secretWith(stored.value, { origin: 'NotIssued', history }))
  return undefined
}

async function seedReleases(services: PlatformServices, warn: Warn): Promise<void> {
  const withoutEvents = syncServicesWith(services, () => undefined)
  const everywhere = { namespace: undefined, release: undefined }
  const seeded = await seedMissing(withoutEvents, everywhere, { by: exampleMintService.username })
  if (!seeded.ok) throw new Error(`the sandbox cannot list its HelmReleases: ${seeded.failure.reason}`)
  for (const { namespace, release, failure } of seeded.value.flat()) {
    if (failure) warn(`HelmRelease ${namespace}/${release}: an account Secret was not created: ${failure}`)
  }
}
