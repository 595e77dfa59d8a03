import { isObject, own, parseJson, textAt } from '../core/json.ts'
import { entriesOf } from '../credentials/written.ts'
import type { Declarations } from '../definitions/resolve.ts'
import type { CredentialRules } from '../definitions/rules.ts'
import { type JsonPatchOperation, pointerTo } from '../k8s/conversion-kube.ts'
import type { HelmRelease, StoredSecret } from '../k8s/objects.ts'
import { takesUnreadValues } from '../sync/release-state.ts'
import type { Note } from './notes.ts'
import { rotatorOf } from './rotate/rotator.ts'

/** `kubectl apply` copies the whole object into this annotation, passwords included. */
const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration'

/** A plaintext password in a release's values. */
interface Written {
  readonly username: string
  /** A JSON pointer. */
  readonly path: string
  /** Undefined if the value is not a string. */
  readonly password: string | undefined
}

/**
 * Finds plaintext passwords where the account sources read, and in `users.*.password` if no source covers
 * that map. Omits a password that the schema requires, because Helm would reject the values without it.
 */
export function writtenIn(rules: CredentialRules, release: HelmRelease): readonly Written[] {
  const entries = entriesOf(rules, release)
  const read = entries
    .filter(({ hasPassword }) => hasPassword)
    .map(({ username, within, key }) => writtenAt(release, username, [...within.split('.'), String(key)]))
  const unread = entries.some(({ within }) => within === 'users') ? [] : unreadUsers(release)
  const paths = new Set<string>()
  return [...read, ...unread].filter(({ path }) => !paths.has(path) && paths.add(path))
}

function writtenAt({ spec }: HelmRelease, username: string, within: readonly string[]): Written {
  const place = ['values', ...within, 'password']
  const found = place.reduce<unknown>((parent, key) => childOf(parent, key), spec)
  const password = typeof found === 'string' ? found : undefined
  return { username, path: pointerTo('spec', ...place), password }
}

const childOf = (parent: unknown, key: string): unknown =>
  Array.isArray(parent) ? parent[Number(key)] : own(parent, key)

function unreadUsers(release: HelmRelease): readonly Written[] {
  const users = own(own(release.spec, 'values'), 'users')
  const names = isObject(users) ? Object.keys(users) : []
  return names
    .filter((name) => own(own(users, name), 'password') !== undefined)
    .map((name) => writtenAt(release, name, ['users', name]))
}

/** A patch that removes the converted users' passwords. Any other may be the only copy, and stays. */
export const withoutPasswords = (
  rules: CredentialRules,
  release: HelmRelease,
  converted: ReadonlySet<string>,
): readonly JsonPatchOperation[] =>
  writtenIn(rules, release)
    .filter(({ username }) => converted.has(username))
    .map(({ path }) => ({ op: 'remove', path }))

/** What is needed to decide which legacy passwords can be deleted. */
export interface Known {
  readonly rules: CredentialRules
  readonly kind: string
  readonly release: HelmRelease
  readonly declared: Declarations
  /** Tenant accounts that have an account Secret of ours. */
  readonly converted: ReadonlySet<string>
  /** See `Conversion.checked`. */
  readonly checked: ReadonlyMap<string, string>
}

export interface KeysLeft {
  /** Keys to delete: tenants' passwords that account Secrets have replaced. */
  readonly keys: readonly string[]
  /** There are no other keys, so the Secret itself can be deleted. */
  readonly isAll: boolean
  /** Keys that belong to no known account. They stay. */
  readonly unknown: readonly string[]
  /** Users whose password changed after it was compared with their account Secret. */
  readonly changed: readonly string[]
}

/**
 * Classifies the keys of the legacy Secret. Three kinds stay: those of unconverted accounts, which have no
 * other copy; those of the platform; and unknown keys, which something else may read.
 */
export function keysLeft(secret: StoredSecret, known: Known): KeysLeft {
  const { rules, kind, release, declared, converted, checked } = known
  const keyOf = ({ username }: { readonly username: string }) => rules.legacy.key(username)
  const encodedOf = (key: string) => textAt(own(secret, 'data'), key) ?? ''
  const isChanged = (account: { readonly username: string }) => {
    const encoded = encodedOf(keyOf(account))
    return encoded !== '' && (checked.get(account.username) ?? encoded) !== encoded
  }
  const tenants = declared.accounts.filter(({ owner }) => owner === 'tenant')
  const found = tenants.filter(({ username }) => converted.has(username))
  const changed = found.filter(isChanged)
  const replaced = new Set(found.map(keyOf))
  const needed = new Set([...tenants.filter((each) => !found.includes(each)), ...changed].map(keyOf))
  const platform = new Set(declared.accounts.filter(({ owner }) => owner === 'platform').map(keyOf))

  const all = Object.keys(secret.data ?? {})
  const isPlatform = (key: string) => platform.has(key) || rotatorOf(kind, key) !== undefined
  const keys = all.filter((key) => replaced.has(key) && !needed.has(key) && !isPlatform(key))
  return {
    keys,
    isAll: declared.complete && !takesUnreadValues(release) && keys.length === all.length,
    unknown: all.filter((key) => !replaced.has(key) && !needed.has(key) && !isPlatform(key)),
    changed: changed.map(({ username }) => username),
  }
}

/** Reports remaining plaintext that no skip accounts for. */
export function notesOfKept(known: Known, secret: StoredSecret | undefined): readonly Note[] {
  const { rules, release, declared, converted } = known
  const keys = secret === undefined ? [] : keysLeft(secret, known).unknown
  const isTold = new Set(declared.accounts.map(({ username }) => username))
  const usernames = writtenIn(rules, release)
    .map(({ username }) => username)
    .filter((username) => !converted.has(username) && !isTold.has(username))
  return [
    ...(keys.length === 0 ? [] : [{ is: 'KeysKept', secret: secret?.metadata.name ?? '', keys } as const]),
    ...(usernames.length === 0
      ? []
      : [{ is: 'ValuesKept', release: release.metadata.name, usernames } as const]),
  ]
}

/** Also drops the last-applied annotation, which holds a copy of the keys. */
export function withoutKeys(secret: StoredSecret, keys: readonly string[]): StoredSecret {
  const { [LAST_APPLIED]: _applied, ...annotations } = secret.metadata.annotations ?? {}
  return {
    ...secret,
    metadata: { ...secret.metadata, annotations },
    data: Object.fromEntries(Object.entries(secret.data ?? {}).filter(([key]) => !keys.includes(key))),
  }
}

export const hasLastApplied = ({ metadata }: StoredSecret): boolean =>
  textAt(metadata.annotations, LAST_APPLIED) !== undefined

/** Whether the HelmRelease's last-applied annotation holds plaintext passwords. */
export function hasAppliedPasswords(rules: CredentialRules, release: HelmRelease): boolean {
  const applied = parseJson(textAt(release.metadata.annotations, LAST_APPLIED) ?? '')
  const spec = own(applied, 'spec')
  return isObject(spec) && writtenIn(rules, { ...release, spec }).length > 0
}
