/** The legacy Secret, in which a chart that does not support account Secrets stores plaintext passwords. */
import { filledAt } from '../../core/json.ts'
import { ok, type Result } from '../../core/result.ts'
import type { CredentialRules } from '../../definitions/rules.ts'
import type { Kube, KubeCallOptions } from '../../k8s/kube.ts'
import { isDnsSubdomain } from '../../k8s/names.ts'
import type { HelmRelease } from '../../k8s/objects.ts'

export interface ReleaseWithRules {
  readonly release: HelmRelease
  readonly rules: CredentialRules
}

export const legacyNameOf = ({ rules, release }: ReleaseWithRules): string =>
  rules.legacy.secretName(release.metadata.name)

export const hasLegacyPassword = ({ legacy }: CredentialRules, secret: unknown, username: string): boolean =>
  filledAt(secret, 'data', legacy.key(username)) !== undefined

/** Returns a check for whether the legacy Secret holds a user's password. It reads the Secret once, on first use. */
export function legacyPasswordCheck(
  kube: Pick<Kube, 'getSecret'>,
  served: ReleaseWithRules,
  options: KubeCallOptions,
): (username: string) => Promise<Result<boolean>> {
  const secretName = legacyNameOf(served)
  let reading: ReturnType<Kube['getSecret']> | undefined
  return async (username) => {
    // A long release name can give an invalid Secret name, which cannot exist.
    if (!isDnsSubdomain(secretName)) return ok(false)
    reading ??= kube.getSecret(served.release.metadata.namespace ?? '', secretName, options)
    const read = await reading
    return read.ok ? ok(hasLegacyPassword(served.rules, read.value, username)) : read
  }
}
