/** Relates the manifests of `-f` to the accounts that the sandbox serves. */
import type { Credential } from '../../../src/client/client.ts'
import { parseCredentialName, SECRET_SUFFIX } from '../../../src/credentials/naming.ts'
import { HELM_RELEASES, SECRETS, TEMPLATES } from '../../sandbox/objects.ts'
import { applicationKindOf, keyOf, type Manifest } from './manifest.ts'

/**
 * Splits the accounts into loaded and built-in ones. An account is loaded if its Secret, its template, its release or
 * its definition is among the manifests.
 */
export function matchAccounts(manifests: readonly Manifest[], accounts: readonly Credential[]) {
  const keys = new Set(manifests.map(keyOf))
  const kinds = new Set(manifests.map(({ object }) => applicationKindOf(object)))
  function isLoaded({ metadata: { namespace, name }, spec: { application } }: Credential): boolean {
    if (keys.has(keyOf({ type: TEMPLATES, namespace, name }))) return true
    if (!application) return keys.has(keyOf({ type: SECRETS, namespace, name: `${name}${SECRET_SUFFIX}` }))
    const release = parseCredentialName(name)?.release ?? ''
    return kinds.has(application.kind) || keys.has(keyOf({ type: HELM_RELEASES, namespace, name: release }))
  }
  return { loaded: accounts.filter(isLoaded), builtIn: accounts.filter((account) => !isLoaded(account)) }
}
