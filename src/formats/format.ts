/**
 * The interface of a *format*, which turns a password into the value that an engine stores, usually a verifier.
 * `index.ts` lists the built-in formats, and `derive.ts` applies one and checks its result.
 */
import type { Deps } from '../core/deps.ts'
import type { Failed } from '../core/result.ts'

export interface FormatInput {
  readonly username: string
  readonly password: string
}

/**
 * Computes the value that an engine stores for a password, without any network call. `derive` is asynchronous
 * because WebCrypto is, and because rarely used code is loaded on demand.
 */
export interface Format {
  readonly name: string
  /** True when the stored value is the password itself. */
  readonly storesPlaintext: boolean
  /** Matches a well-formed value. Some engines treat anything else as a plaintext password. */
  readonly canonical: RegExp
  /** True if the values contain a character that Helm would alter. The format then cannot be used with `valuesPath`. */
  readonly neverInValues?: true
  /** Matches passwords that the engine mistakes for a verifier and stores without hashing. */
  readonly takenForStored?: RegExp
  readonly derive: (input: FormatInput, deps: DeriveDeps) => Promise<string>
  /** Recovers from a canonical value the random bytes that `derive` used, so that a password can be checked against it. */
  readonly readSalt: (stored: string) => Salt | undefined | Promise<Salt>
}

type Salt = Uint8Array<ArrayBuffer>

/** The `readSalt` of a format that uses no random bytes. */
export const noSalt = (): Salt => new Uint8Array(0)

/** What a format needs to derive a value. */
export interface DeriveDeps extends Pick<Deps, 'randomBytes'> {
  /** Fires when the caller stops waiting. */
  readonly signal?: AbortSignal
  /** Nobody will learn the password, as in a revocation. Any well-formed value that no known password matches will do. */
  readonly isDiscarded?: boolean
}

/** The format that a definition names: a built-in one, or a webhook, which can fail. */
export interface NamedFormat extends Omit<Format, 'derive' | 'readSalt'> {
  /** Recovers the salt, as in `Format`. Absent for a webhook, which chooses its own salt. */
  readonly readSalt?: Format['readSalt']
  readonly derive: (input: FormatInput, deps: DeriveDeps) => Promise<string | Failed>
  /** Builds the failure for a webhook's unusable value. `why` never quotes the value. */
  readonly reject?: (why: string) => Failed
}
