/**
 * Uses Helm's release record to determine whether a chart reads account Secrets. The version is not enough, because a
 * platform upgrade also gives an old chart a new version.
 */
import { listAt, own, parseJson, textAt } from '../../src/core/json.ts'
import { ok, type Result } from '../../src/core/result.ts'
import { decodeData, fromBase64 } from '../../src/core/text.ts'
import { isDnsSubdomain } from '../../src/k8s/names.ts'
import type { HelmRelease } from '../../src/k8s/objects.ts'
import type { ReleaseWithRules } from '../../src/platform/accounts/legacy.ts'
import type { NamedAccount } from '../../src/platform/accounts/release-accounts.ts'
import type { ConvertServices } from './services.ts'

/**
 * Whether the deployed chart uses any of these accounts, or the definition says that it does. Undefined if Helm's
 * record is missing or in an unknown format.
 */
export async function usesAccounts(
  { kube }: ConvertServices,
  { release, rules }: ReleaseWithRules,
  accounts: readonly NamedAccount[],
): Promise<Result<boolean | undefined>> {
  if (rules.chartNamesSecrets || accounts.length === 0) return ok(true)
  const location = locateRevision(release)
  if (location === undefined) return ok(undefined)
  const secret = await kube.getSecret(location.namespace, location.name)
  if (!secret.ok) return secret
  const revision = await decodeRevision(textAt(secret.value, 'data', 'release'))
  if (revision === undefined) return ok(undefined)

  if (rules.valuesPath === undefined) {
    const manifests = manifestsOf(revision)
    return ok(accounts.some(({ secretName }) => manifests.some((text) => text.includes(secretName))))
  }
  // The manifests prove nothing here: an old chart may render the same hash from the plaintext.
  const [topValue = ''] = rules.valuesPath.split('.')
  return ok(templatesOf(revision).some((text) => text.includes(topValue)))
}

/** Returns the namespace and name of the Secret in which Helm keeps the newest revision (`pkg/storage/storage.go`). */
function locateRevision({ metadata, status }: HelmRelease) {
  const [newest] = listAt(status, 'history')
  const [release, version] = [textAt(newest, 'name'), own(newest, 'version')]
  const name = `sh.helm.release.v1.${release}.v${version}`
  if (release === undefined || typeof version !== 'number' || !isDnsSubdomain(name)) return undefined
  return { namespace: textAt(status, 'storageNamespace') || (metadata.namespace ?? ''), name }
}

/**
 * Decodes a Helm revision, or returns undefined if it is malformed. Inside the Secret's own base64, Helm stores base64
 * of gzip of JSON (`pkg/storage/driver/util.go`).
 */
async function decodeRevision(encoded: string | undefined): Promise<unknown> {
  const compressed = fromBase64(decodeData(encoded) ?? '')
  if (!compressed?.length) return undefined
  const stream = new Blob([compressed]).stream().pipeThrough(new DecompressionStream('gzip'))
  return new Response(stream).text().then(parseJson, () => undefined)
}

const manifestsOf = (revision: unknown): readonly string[] =>
  [revision, ...listAt(revision, 'hooks')].map((each) => textAt(each, 'manifest') ?? '')

const templatesOf = (revision: unknown): readonly string[] =>
  listAt(revision, 'chart', 'templates').map((each) => decodeData(textAt(each, 'data')) ?? '')
