import { own, textAt } from '../core/json.ts'
import { ok, type Result } from '../core/result.ts'
import type { CredentialRules } from '../definitions/rules.ts'
import type { CallOptions, Kube } from '../k8s/kube.ts'
import { isDnsSubdomain } from '../k8s/names.ts'
import type { HelmRelease } from '../k8s/objects.ts'

interface Of {
  readonly release: Pick<HelmRelease, 'metadata'>
  readonly rules: Pick<CredentialRules, 'legacy'>
}

/** The plaintext passwords that the old chart keeps. */
export interface LegacyPasswords {
  readonly secretName: string
  /** Whether the account has one. If so, a seed would lock out the clients that use it. */
  readonly has: (username: string) => Promise<Result<boolean>>
}

/** Reads the legacy Secret once, on first use. If that fails, every lookup fails. */
export function legacyPasswords(
  { getSecret }: Pick<Kube, 'getSecret'>,
  { release, rules: { legacy } }: Of,
  options: CallOptions,
): LegacyPasswords {
  const { name, namespace = '' } = release.metadata
  const secretName = legacy.secretName(name)
  let reading: ReturnType<Kube['getSecret']> | undefined
  return {
    secretName,
    async has(username) {
      // A long release name can give an invalid Secret name, which cannot exist.
      if (!isDnsSubdomain(secretName)) return ok(false)
      reading ??= getSecret(namespace, secretName, options)
      const read = await reading
      return read.ok ? ok(Boolean(textAt(own(read.value, 'data'), legacy.key(username)))) : read
    },
  }
}
