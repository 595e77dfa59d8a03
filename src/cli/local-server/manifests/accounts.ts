/** Relates the manifests of `-f` to the accounts that the sandbox serves. */
import type { Credential } from '../../../client/client.ts'
import { parseCredentialName, SECRET_SUFFIX } from '../../../credentials/naming.ts'
import { DEFINITIONS, HELM_RELEASES } from '../../../sandbox/objects.ts'
import { describeLabels } from '../../check/release.ts'
import { locate } from '../../shared/manifests/files.ts'
import { applicationKindOf, type Manifest } from './manifest.ts'

/** Separates the accounts that the manifests declare, and warns about each manifest that declares none. */
export function matchAccounts(manifests: readonly Manifest[], accounts: readonly Credential[]) {
  const loadedKeys = new Set(manifests.map(keyOf))
  const usedKeys = new Set(accounts.flatMap(declarerKeysOf))
  const isLoaded = (account: Credential) => declarerKeysOf(account).some((key) => loadedKeys.has(key))
  return {
    loaded: accounts.filter(isLoaded),
    builtIn: accounts.filter((account) => !isLoaded(account)),
    warnings: manifests
      .filter((manifest) => !usedKeys.has(keyOf(manifest)))
      .map((manifest) => `${locate(manifest)}: has no accounts: ${adviseOn(manifest)}`),
  }
}

const keyOf = ({ type, namespace, name, object }: Manifest): string =>
  type === DEFINITIONS ? `${type.kind}/${applicationKindOf(object)}` : `${type.kind}/${namespace}/${name}`

/** The keys of the objects that declare an account. */
function declarerKeysOf({ metadata: { namespace, name }, spec }: Credential): readonly string[] {
  const secret = `Secret/${namespace}/${name}${SECRET_SUFFIX}`
  if (!spec.application) return [secret]
  const release = parseCredentialName(name)?.release
  return [secret, `HelmRelease/${namespace}/${release}`, `ApplicationDefinition/${spec.application.kind}`]
}

function adviseOn({ type, object }: Manifest): string {
  if (type === DEFINITIONS)
    return `it requires spec.credentials, and a HelmRelease with users and the labels ${describeLabels(applicationKindOf(object))}`
  return type === HELM_RELEASES
    ? 'check that spec.values has users at a path that spec.credentials.accounts of its definition lists. In a map, write each user as "NAME: {}"'
    : 'run "mintonce check" on the file'
}
