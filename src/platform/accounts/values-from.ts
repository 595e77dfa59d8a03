/**
 * Builds and checks the `spec.valuesFrom` entries through which Flux passes each account's stored value to the chart.
 * They apply only if the definition has a `valuesPath`. The mutating webhook writes them, which is called "wiring". An
 * entry is "ours" if it names a Secret `<release>.<account>.account`.
 */
import { sha256Hex } from '#digests'
import { isObject, isSameJson, own, textAt } from '../../core/json.ts'
import type { HelmRelease } from '../../k8s/objects.ts'
import type { ReleaseWithRules } from './legacy.ts'
import type { NamedAccount } from './release-accounts.ts'

/** One entry of a HelmRelease's `spec.valuesFrom` (`helm.toolkit.fluxcd.io/v2`), as we write it. Never `optional`. */
export interface ValuesReference {
  readonly kind: 'Secret'
  readonly name: string
  readonly valuesKey: 'password'
  readonly targetPath: string
}

/**
 * The `valuesFrom` entries that pass stored values to the chart, sorted by Secret name. The username is
 * hashed, because dots, commas and brackets are special in a `targetPath`.
 */
export const referencesTo = (
  accounts: readonly NamedAccount[],
  valuesPath: string,
): readonly ValuesReference[] =>
  accounts
    .map(
      ({ username, secretName }): ValuesReference => ({
        kind: 'Secret',
        name: secretName,
        valuesKey: 'password',
        targetPath: `${valuesPath}.u${sha256Hex(username)}`,
      }),
    )
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))

/** Undefined if `spec.valuesFrom` is not a list. */
export function valuesFromOf({ spec }: Pick<HelmRelease, 'spec'>): readonly unknown[] | undefined {
  const references = own(spec, 'valuesFrom') ?? []
  return Array.isArray(references) ? references : undefined
}

/**
 * Makes our `valuesFrom` entries equal to `wanted`. Keeps the order of other and correct entries, and appends
 * the missing ones. Returns `current` itself if nothing changes.
 */
export function withValuesReferences(
  current: readonly unknown[],
  wanted: readonly ValuesReference[],
  release: string,
): readonly unknown[] {
  const missing = new Map(wanted.map((each) => [each.name, each]))
  const kept = current.filter((entry) => {
    const name = referencedSecret(entry)
    if (!isAccountSecretOf(release, name)) return true
    // Keep the first correct entry, and drop duplicates.
    return isSameJson(missing.get(name), entry) && missing.delete(name)
  })
  return missing.size === 0 && kept.length === current.length ? current : [...kept, ...missing.values()]
}

/** The accounts whose stored value does not reach the chart, because `spec.valuesFrom` lacks their entry. */
export function findUnwired(
  { release, rules: { valuesPath } }: ReleaseWithRules,
  accounts: readonly NamedAccount[],
): readonly NamedAccount[] {
  if (valuesPath === undefined) return []
  const current = Map.groupBy(valuesFromOf(release) ?? [], referencedSecret)
  const isPresent = (wanted: ValuesReference) =>
    current.get(wanted.name)?.some((entry) => deliversSameValue(entry, wanted))
  const present = new Set(
    referencesTo(accounts, valuesPath)
      .filter(isPresent)
      .map(({ name }) => name),
  )
  return accounts.filter(({ secretName }) => !present.has(secretName))
}

/**
 * Whether an entry passes the same key to the same path. A manually added entry may have further fields, such as
 * `optional`.
 */
const deliversSameValue = (entry: unknown, { valuesKey, targetPath }: ValuesReference): boolean =>
  own(entry, 'valuesKey') === valuesKey && own(entry, 'targetPath') === targetPath

/** Whether an entry has the shape that `referencesTo` gives it. */
export const isGeneratedReference = (entry: unknown, valuesPath: string): boolean =>
  isObject(entry) &&
  Object.keys(entry).length === 4 &&
  own(entry, 'valuesKey') === 'password' &&
  textAt(entry, 'targetPath')?.startsWith(`${valuesPath}.u`) === true

/** The Secret that an entry refers to, or '' if it refers to anything else. */
export const referencedSecret = (entry: unknown): string =>
  textAt(entry, 'kind') === 'Secret' ? (textAt(entry, 'name') ?? '') : ''

export const isAccountSecretOf = (release: string, secretName: string): boolean =>
  secretName.startsWith(`${release}.`) && secretName.endsWith('.account')
