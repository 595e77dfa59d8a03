import { canonicalJson } from '../core/json.ts'
import { ok, type Result } from '../core/result.ts'
import { utf8 } from '../core/text.ts'
import { applicationOf } from '../credentials/application.ts'
import type { DefinitionLookup } from '../definitions/lookup.ts'
import { toHex } from '../formats/hex.ts'
import type { CallOptions } from '../k8s/kube.ts'
import type { HelmRelease } from '../k8s/objects.ts'
import { type AnchorServices, isNotServed } from './services.ts'

/** A digest of `spec.secrets` in the release's definition. */
export interface Selectors {
  /**
   * SHA-256 in hex, from cached definitions; empty when there is no `spec.secrets`. When it changes, the
   * platform must decide again whether tenants see the target.
   */
  readonly digest: string
  /** Computes the digest again, bypassing the cache. */
  readonly again: () => Promise<Result<string>>
}

export async function selectorsOf(
  { definitions }: Pick<AnchorServices, 'definitions'>,
  release: HelmRelease | undefined,
  options: CallOptions,
): Promise<Result<Selectors>> {
  const application = release === undefined ? undefined : applicationOf(release)
  const digestIn = async (read: DefinitionLookup['load']): Promise<Result<string>> => {
    if (application === undefined) return ok('')
    const known = await read(options)
    if (!known.ok) return isNotServed(known.failure) ? ok('') : known
    const secrets = canonicalJson(known.value.secretsOf(application.kind))
    if (secrets === undefined) return ok('')
    return ok(toHex(await crypto.subtle.digest('SHA-256', utf8(secrets))))
  }
  const digest = await digestIn(definitions.load)
  return digest.ok ? ok({ digest: digest.value, again: () => digestIn(definitions.read) }) : digest
}
