/**
 * Finds the plaintext passwords of a HelmRelease for a conversion. They can be in the old chart's Secrets (the legacy
 * Secrets), in the values, and in the annotation that `kubectl apply` leaves on either object.
 */
import { at, isObject, own, parseJson, pointerTo, textAt } from '../../src/core/json.ts'
import type { CredentialRules } from '../../src/definitions/rules.ts'
import { type HelmRelease, LAST_APPLIED, type StoredSecret } from '../../src/k8s/objects.ts'
import { isSecretOfUser } from '../../src/platform/accounts/legacy.ts'
import { listAccountEntries } from '../../src/platform/accounts/release-problems.ts'
import type { ReleaseToConvert } from './accounts.ts'
import { quoteName } from './skip-causes.ts'

/** The legacy Secrets that are meant for a user. With more than one, the user cannot be converted. */
export const secretsOfUser = (
  target: ReleaseToConvert,
  legacy: readonly StoredSecret[],
  username: string,
): readonly StoredSecret[] => legacy.filter((secret) => isSecretOfUser(target, secret, username))

/** A user's legacy password, still in base64. Empty if there is none. */
export function legacyPassword(
  target: ReleaseToConvert,
  legacy: readonly StoredSecret[],
  username: string,
): string {
  const [secret] = secretsOfUser(target, legacy, username)
  return textAt(secret, 'data', target.rules.legacy.key(username)) ?? ''
}

interface PasswordInValues {
  readonly username: string
  /** A JSON pointer into the HelmRelease. */
  readonly path: string
  /** The plaintext password. Undefined if the value is not a string. */
  readonly password: string | undefined
}

/**
 * Finds plaintext passwords where the account sources read, and in `users.*.password` if no source covers
 * that map. Omits a password that the schema requires, because Helm would reject the values without it.
 */
export function passwordsInValues(rules: CredentialRules, release: HelmRelease): readonly PasswordInValues[] {
  const found = new Map<string, PasswordInValues>()
  const add = (username: string, ...keys: readonly string[]) => {
    const path = pointerTo('spec', 'values', ...keys, 'password')
    const entry = keys.reduce(childOf, own(release.spec, 'values'))
    if (!found.has(path)) found.set(path, { username, path, password: textAt(entry, 'password') })
  }
  const entries = listAccountEntries(rules, release)
  for (const { username, within, key, hasPassword } of entries) {
    if (hasPassword) add(username, ...within.split('.'), String(key))
  }
  const users = at(release.spec, 'values', 'users')
  if (isObject(users) && !entries.some(({ within }) => within === 'users')) {
    for (const name of Object.keys(users))
      if (at(users, name, 'password') !== undefined) add(name, 'users', name)
  }
  return [...found.values()]
}

const childOf = (parent: unknown, key: string): unknown =>
  Array.isArray(parent) ? parent[Number(key)] : own(parent, key)

/** Returns warnings about plaintext passwords in the last-applied annotation of the legacy Secrets and the release. */
export function lastAppliedNotes(
  { rules, release }: ReleaseToConvert,
  legacy: readonly StoredSecret[],
): string[] {
  const problem = 'has plaintext passwords in the annotation that kubectl apply left'
  const notes = legacy
    .filter(({ metadata }) => metadata.annotations?.[LAST_APPLIED] !== undefined)
    .map(({ metadata }) => `Secret ${quoteName(metadata.name)} ${problem}: it was neither copied nor removed`)
  const spec = own(parseJson(textAt(release.metadata.annotations, LAST_APPLIED) ?? ''), 'spec')
  if (isObject(spec) && passwordsInValues(rules, { ...release, spec }).length > 0) {
    notes.push(`HelmRelease ${quoteName(release.metadata.name)} ${problem}: remove it manually`)
  }
  return notes
}
