/**
 * Legacy Secrets, in which a chart that does not support account Secrets stores plaintext passwords. A release has
 * either one for all users, or one per user.
 */
import { filledAt, textAt } from '../../core/json.ts'
import { ACCOUNT_LABEL } from '../../core/labels.ts'
import { ok, type Result } from '../../core/result.ts'
import { decodeData } from '../../core/text.ts'
import type { CredentialRules } from '../../definitions/rules.ts'
import type { Kube, KubeCallOptions } from '../../k8s/kube.ts'
import { listAll } from '../../k8s/list-all.ts'
import { isDnsSubdomain } from '../../k8s/names.ts'
import type { HelmRelease, Secret, StoredSecret } from '../../k8s/objects.ts'

export interface ReleaseWithRules {
  readonly release: HelmRelease
  readonly rules: CredentialRules
}

export type SecretReader = Pick<Kube, 'getSecret' | 'listSecrets'>

export const USERNAME_KEY = 'username'
const HELM_RELEASE_NAME = 'meta.helm.sh/release-name'

/** The label selector for possible legacy Secrets. It excludes account Secrets and Helm's large release records. */
const CANDIDATES = `owner!=helm,!${ACCOUNT_LABEL}`

/** Returns the name of the release's legacy Secret. It contains `{user}` if each user has its own Secret. */
export const legacyNameOf = ({ rules, release }: ReleaseWithRules): string =>
  rules.legacy.secretName(release.metadata.name)

/** The part of a Secret name that stands for `{user}`. Undefined if the name does not match. */
export function matchUserPart(served: ReleaseWithRules, name: string): string | undefined {
  const [prefix = '', suffix = ''] = legacyNameOf(served).split('{user}')
  if (!name.startsWith(prefix) || !name.endsWith(suffix)) return undefined
  return name.slice(prefix.length, name.length - suffix.length) || undefined
}

/**
 * The user whose password a per-user Secret holds. The `username` key takes precedence over the name, because a chart
 * may have rewritten the username to get a valid Secret name.
 */
function identifyUser(served: ReleaseWithRules, { metadata, data }: Secret): string | undefined {
  const { release, rules } = served
  const userPart = matchUserPart(served, metadata.name)
  if (userPart === undefined) return undefined
  const username = decodeData(textAt(data, USERNAME_KEY)) || userPart
  if (textAt(data, rules.legacy.key(username)) === undefined) return undefined

  // The pattern of release "a" also matches the Secrets of release "a-b", and copies that an operator has made.
  const installedBy = textAt(metadata.annotations, HELM_RELEASE_NAME)
  const helmName = filledAt(release.spec, 'releaseName') ?? release.metadata.name
  const belongsToRelease = installedBy === undefined ? username === userPart : installedBy === helmName
  return belongsToRelease ? username : undefined
}

/** Whether this legacy Secret is the place for the user's password. */
export const isSecretOfUser = (served: ReleaseWithRules, secret: Secret, username: string): boolean =>
  !served.rules.legacy.isPerUser || identifyUser(served, secret) === username

export const holdsPasswordOf = (served: ReleaseWithRules, secret: Secret, username: string): boolean =>
  isSecretOfUser(served, secret, username) &&
  filledAt(secret, 'data', served.rules.legacy.key(username)) !== undefined

/** Reads the legacy Secret that all users share. */
export async function readSharedSecret(
  kube: SecretReader,
  served: ReleaseWithRules,
  options: KubeCallOptions = {},
): Promise<Result<StoredSecret | undefined>> {
  const name = legacyNameOf(served)
  // A long release name can give an invalid Secret name, which cannot exist.
  if (served.rules.legacy.isPerUser || !isDnsSubdomain(name)) return ok(undefined)
  return kube.getSecret(served.release.metadata.namespace ?? '', name, options)
}

export async function readLegacySecrets(
  kube: SecretReader,
  served: ReleaseWithRules,
  options: KubeCallOptions = {},
): Promise<Result<readonly StoredSecret[]>> {
  if (served.rules.legacy.isPerUser) {
    return listAll(
      (page) => kube.listSecrets(served.release.metadata.namespace ?? '', page),
      { ...options, labelSelector: CANDIDATES },
      (secret: StoredSecret) => (identifyUser(served, secret) === undefined ? undefined : secret),
    )
  }
  const shared = await readSharedSecret(kube, served, options)
  return shared.ok ? ok(shared.value === undefined ? [] : [shared.value]) : shared
}

/** Returns a lookup for the name of the legacy Secret that holds a user's password. It reads once, on first use. */
export function legacySecretLookup(
  kube: SecretReader,
  served: ReleaseWithRules,
  options: KubeCallOptions,
): (username: string) => Promise<Result<string | undefined>> {
  let reading: ReturnType<typeof readLegacySecrets> | undefined
  return async (username) => {
    reading ??= readLegacySecrets(kube, served, options)
    const read = await reading
    if (!read.ok) return read
    return ok(read.value.find((secret) => holdsPasswordOf(served, secret, username))?.metadata.name)
  }
}
