import { isObject, isSameJson, own, textAt } from '../core/json.ts'
import { utf8 } from '../core/text.ts'
import type { NamedAccount } from '../credentials/release-accounts.ts'
import { toHex } from '../formats/hex.ts'
import type { HelmRelease } from '../k8s/objects.ts'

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
export async function referencesTo(
  accounts: readonly NamedAccount[],
  valuesPath: string,
): Promise<readonly ValuesReference[]> {
  const references = await Promise.all(
    accounts.map(
      async ({ username, secretName }): Promise<ValuesReference> => ({
        kind: 'Secret',
        name: secretName,
        valuesKey: 'password',
        targetPath: `${valuesPath}.u${await sha256Hex(username)}`,
      }),
    ),
  )
  return references.toSorted((a, b) => (a.name < b.name ? -1 : 1))
}

/** Undefined if `spec.valuesFrom` is not a list. */
export function valuesFromOf({ spec }: Pick<HelmRelease, 'spec'>): readonly unknown[] | undefined {
  const references = own(spec, 'valuesFrom') ?? []
  return Array.isArray(references) ? references : undefined
}

/**
 * Makes our `valuesFrom` entries equal to `wanted`. Keeps the order of other and correct entries, and appends
 * the missing ones. Returns `current` itself if nothing changes.
 */
export function wired(
  current: readonly unknown[],
  wanted: readonly ValuesReference[],
  release: string,
): readonly unknown[] {
  const missing = new Map(wanted.map((each) => [each.name, each]))
  const kept = current.filter((entry) => {
    if (!isOurs(entry, release)) return true
    const name = textAt(entry, 'name') ?? ''
    // Keep the first correct entry, and drop duplicates.
    return isSameJson(missing.get(name), entry) && missing.delete(name)
  })
  return missing.size === 0 && kept.length === current.length ? current : [...kept, ...missing.values()]
}

/** Warns of hand-written entries for account Secrets, which `wired` has dropped. */
export function strangersAmong(
  current: readonly unknown[],
  next: readonly unknown[],
  valuesPath: string,
): readonly string[] {
  const lost = current.filter((entry) => !next.includes(entry) && !looksLikeOurs(entry, valuesPath))
  return lost.map(
    (entry) =>
      `spec.valuesFrom: the entry for Secret ${JSON.stringify(textAt(entry, 'name'))} is left out: entries for account Secrets are made from the users`,
  )
}

const looksLikeOurs = (entry: unknown, valuesPath: string): boolean =>
  isObject(entry) &&
  Object.keys(entry).length === 4 &&
  own(entry, 'valuesKey') === 'password' &&
  textAt(entry, 'targetPath')?.startsWith(`${valuesPath}.u`) === true

/** Any reference to an account Secret of this release counts as ours. */
function isOurs(entry: unknown, release: string): boolean {
  const name = textAt(entry, 'name')
  return (
    isObject(entry) &&
    textAt(entry, 'kind') === 'Secret' &&
    name?.startsWith(`${release}.`) === true &&
    name.endsWith('.account')
  )
}

const sha256Hex = async (text: string): Promise<string> =>
  toHex(await crypto.subtle.digest('SHA-256', utf8(text)))
