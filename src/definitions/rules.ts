/**
 * The types and limits for the accounts that an ApplicationDefinition declares. Its "rules" are its parsed
 * `spec.credentials`, and apply to every release (HelmRelease) of that application kind. A "source" is one item of
 * `spec.credentials.accounts`, which yields usernames for a release. `sources/` has a file for each kind of source.
 */
import type { Cause, Failure } from '../core/failure.ts'
import type { Json } from '../core/json.ts'
import { cutBytes } from '../core/text.ts'
import type { NamedFormat } from '../formats/format.ts'

/**
 * Who an account is for. A `tenant` account gets an account Secret and can be minted. A `platform` account, such as
 * `postgres`, only reserves its username, so that no tenant can use it.
 */
export type Owner = 'tenant' | 'platform'

/** An account that a source declares. */
export interface Declared {
  readonly username: string
  readonly owner: Owner
}

/** The most tenant accounts in one release. Platform accounts get no Secret and do not count. */
export const MAX_ACCOUNTS = 256

export const countTenants = (accounts: readonly Declared[]): number =>
  accounts.filter(({ owner }) => owner === 'tenant').length

const MAX_USERNAME_BYTES = 63

/** Why no engine could use this username. Undefined if it is usable. */
export function usernameProblem(username: string): string | undefined {
  if (username === '') return 'is empty'
  if (!username.isWellFormed()) return 'is not well-formed Unicode'
  if (/\p{Cc}/u.test(username)) return 'contains a control character'
  return cutBytes(username, MAX_USERNAME_BYTES) !== username
    ? `is longer than ${MAX_USERNAME_BYTES} bytes`
    : undefined
}

/** An invalid entry. It may not even have a username. */
export interface Malformed {
  readonly username?: string
  readonly cause: Cause
}

/**
 * What one source found. Malformed entries do not affect the others. It fails with a cause if the values have the wrong
 * shape. If the release is not at fault, `failure` is set, and is what the caller receives.
 */
export type Resolved =
  | { ok: true; value: { readonly accounts: readonly Declared[]; readonly malformed: readonly Malformed[] } }
  | { ok: false; cause: Cause; failure?: Failure }

interface SourceInput {
  /** The HelmRelease's `spec.values`. */
  readonly values: Json
  /** The parsed `openAPISchema` of the definition, or undefined when it has none that parses. */
  readonly schema: Json | undefined
}

export interface ResolveInput extends SourceInput {
  readonly metadata: {
    readonly namespace: string
    readonly name: string
    readonly labels: Readonly<Record<string, string>>
  }
}

/** The location of an account in a release's values. */
export interface Entry {
  readonly username: string
  /** The dotted path of the map or list that holds it. */
  readonly within: string
  /** Its key in the map, or its index in the list. */
  readonly key: string | number
  /** Whether the entry holds a tenant's plaintext password that the schema does not require. */
  readonly hasPassword: boolean
}

/** A source with its settings: parsed once, resolved for each release. */
export interface BoundSource {
  readonly kind: string
  /** The dotted path of the setting that enables its account. */
  readonly when?: string
  /** Lists its entries in the values, including malformed ones. Absent if the source has none there. */
  readonly entries?: (input: SourceInput) => readonly Entry[]
  /** Finds problems in the settings that parsing cannot detect. `resolve` reports them too. */
  readonly check?: () => Promise<{ readonly field: string; readonly problem: string } | undefined>
  readonly resolve: (input: ResolveInput) => Promise<Resolved>
}

/** The location of a legacy password: a key of a Secret in the namespace of the release. */
export interface Legacy {
  /** Whether each user has its own Secret. The result of `secretName` then still contains `{user}`. */
  readonly isPerUser?: boolean
  readonly secretName: (release: string) => string
  readonly key: (username: string) => string
}

/** The validated `spec.credentials` of an ApplicationDefinition. */
export interface CredentialRules {
  /** Name of the definition, for messages. */
  readonly definition: string
  /** The application's resource name, such as `postgreses`, if the definition gives one. */
  readonly plural: string | undefined
  readonly format: NamedFormat
  readonly secretLabels: Readonly<Record<string, string>>
  readonly valuesPath: string | undefined
  /** Whether the chart finds its account Secrets wherever, and under whatever name, Flux installs it. */
  readonly chartNamesSecrets?: boolean
  /** Where the old chart keeps an account's plaintext password. */
  readonly legacy: Legacy
  readonly sources: readonly BoundSource[]
  readonly schema: Json | undefined
  /** A fingerprint that changes whenever the same release might declare different accounts, if known. */
  readonly declaredBy?: string
}
