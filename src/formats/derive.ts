/**
 * Turns a password into the value of an account Secret, and rejects a value that is unsafe to store. Issuing, seeding
 * and converting a release all use it, for built-in formats and webhooks alike.
 */
import { type Failed, fail, ok, type Result } from '../core/result.ts'
import { utf8 } from '../core/text.ts'
import type { DeriveDeps, FormatInput, NamedFormat } from './format.ts'

const MAX_STORED_BYTES = 8 * 1024
/**
 * Matches text that is safe in Helm values. Flux parses a `targetPath` value like `helm --set`, where commas, braces
 * and backslashes are special.
 */
const SAFE_IN_VALUES = /^[A-Za-z0-9+/=.$:*_-]+$/
/** Values that Helm converts to a boolean, null or number (`typedVal` in `pkg/strvals/parser.go`). */
const READ_AS_ANOTHER_TYPE = /^(true|false|null|[+-]?\d+)$/i

interface DeriveOptions {
  /**
   * The path in the Helm values, if the value reaches the chart that way. The field is required, so that no caller
   * forgets it.
   */
  readonly valuesPath: string | undefined
  /**
   * Whether the password was chosen rather than minted. It may then be short enough to appear in the value by chance,
   * so the check for a leaked password is skipped. Use it only with built-in formats.
   */
  readonly isChosen?: boolean
}

/**
 * Derives the value to store, and checks that the engine will read it correctly. Fails with
 * `value_not_canonical` (also for an empty password), `webhook_failed` or `caller_gone`. A format throws a
 * TypeError for a password that it cannot encode.
 */
export async function deriveStored(
  format: NamedFormat,
  input: FormatInput,
  deps: DeriveDeps,
  options: DeriveOptions,
): Promise<Result<string>> {
  const rejection = fail({ reason: 'value_not_canonical', format: format.name })
  if (input.password === '' || !input.password.isWellFormed()) return rejection
  const stored = await deriveUnlessGone(format, input, deps)
  if (typeof stored !== 'string') return stored
  const problem = problemOf(format, stored, input.password, options)
  if (problem === undefined) return ok(stored)
  return format.reject?.(problem) ?? rejection
}

/** Derives the value, or fails with `caller_gone` if the caller has disconnected or timed out before the hash begins. */
async function deriveUnlessGone(
  format: NamedFormat,
  input: FormatInput,
  deps: DeriveDeps,
): Promise<string | Failed> {
  try {
    deps.signal?.throwIfAborted()
    return await format.derive(input, deps)
  } catch (error) {
    if (deps.signal?.aborted) return fail({ reason: 'caller_gone' })
    throw error
  }
}

/** Why a value must not be stored. Never quotes the value. */
function problemOf(
  { canonical, storesPlaintext }: NamedFormat,
  stored: string,
  password: string,
  { valuesPath, isChosen = false }: DeriveOptions,
): string | undefined {
  if (stored === '') return 'the value is empty'
  if (utf8(stored).length > MAX_STORED_BYTES) return `the value is longer than ${MAX_STORED_BYTES} bytes`
  if (!canonical.test(stored)) return 'the value is not what the format stores'
  const mayContain = storesPlaintext || isChosen
  if (!mayContain && disguises(password).some((each) => stored.includes(each)))
    return 'the value contains the password'
  if (valuesPath !== undefined && !isSafeInValues(stored)) return 'the value would change in Helm values'
  return undefined
}

/** The forms in which a faulty format might leak the password: plain, base64 (whole groups only) and hex. */
function disguises(password: string): readonly string[] {
  const bytes = utf8(password)
  const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')
  return [
    password,
    bytes.subarray(0, bytes.length - (bytes.length % 3)).toBase64(),
    hex,
    hex.toUpperCase(),
  ].filter((each) => each !== '')
}

const isSafeInValues = (stored: string): boolean =>
  SAFE_IN_VALUES.test(stored) && !READ_AS_ANOTHER_TYPE.test(stored)
