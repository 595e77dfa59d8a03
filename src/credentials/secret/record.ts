/**
 * Reads and writes the *record* of an account Secret: two annotations that hold the origin of the current password and
 * the last ten operations. Credentials show it in their status. It never contains a password or a verifier. Other
 * versions of mintonce read and write the same annotations, so unknown fields are kept, up to a size limit.
 */
import { isObject, type Json, own, parseJson, textAt } from '../../core/json.ts'
import { findReasonProblem } from '../../core/reason.ts'
import { cutBytes } from '../../core/text.ts'
import type { NamedFormat } from '../../formats/format.ts'
import { formats } from '../../formats/index.ts'
import { isPasswordKey, type ValueLocation, valueId } from './value-location.ts'

/** Who can know the live password. A later version may write other origins and operations: they are shown and kept. */
export type Origin = 'NotIssued' | 'Migrated' | 'Minted' | 'Revoked' | (string & {})
type Operation = 'Create' | 'Migrate' | 'Mint' | 'Revoke' | (string & {})

export interface HistoryEntry {
  readonly operation: Operation
  /** The time of the operation, as RFC 3339 in UTC, to the second. */
  readonly at: string
  readonly by: string
  readonly impersonator?: string
  /** When a minted password must be revoked. */
  readonly expiresAt?: string
  /** Why the caller asked for it, in their own words. */
  readonly reason?: string
  /**
   * True for a revocation by the Login of the account, which no longer needs the password. Any other revocation may be
   * a response to a leak. Missing if the account named no Login. Entries from before 0.4.0 lack it too, and those up to
   * 0.8.0 have it only if it is true.
   */
  readonly isRetirement?: boolean
  /**
   * What the operation stored. Missing for a migrated password, in a template's record, and in entries of version
   * 0.1.0.
   */
  readonly wrote?: Written
}

/** What an operation stored, so that it can be revoked and external changes can be detected. */
export interface Written extends ValueLocation {
  readonly id: string
  /** A built-in format, or `Webhook`. */
  readonly format: string
  /**
   * The ids of minted passwords that have left the history: see `replaced-ids.ts`. Only the record of a slot has them.
   * They are not validated on reading.
   */
  readonly replaced?: unknown
}

/** Describes a stored value for the history. Use it only for a generated password (see `valueId`). */
export const describeWrite = (
  { key, username, isHtpasswd, isTemplated }: ValueLocation,
  format: NamedFormat,
  stored: string,
): Written => ({
  id: valueId(stored),
  format: formats.get(format.name) === format ? format.name : 'Webhook',
  key,
  username,
  ...(isHtpasswd && { isHtpasswd }),
  ...(isTemplated && { isTemplated }),
})

/** Origin and history of an account's password, kept in the annotations of its Secret. History is newest first. */
export interface AccountRecord {
  readonly origin: Origin
  readonly history: readonly HistoryEntry[]
}

type Annotations = Readonly<Record<string, string>>

export const ORIGIN = 'credentials.cozystack.io/origin'
export const HISTORY = 'credentials.cozystack.io/history'

/** The size limit of an entry's `furtherFields` as JSON. These include `wrote`. */
export const MAX_UNKNOWN_BYTES = 1024
const MAX_ENTRIES = 10
const MAX_BY_BYTES = 256
const TIMESTAMP = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/

/** Reads the record from a Secret's annotations. Undefined if they have no valid origin. */
export function readRecord(annotations: Annotations | undefined): AccountRecord | undefined {
  const origin = textAt(annotations, ORIGIN)
  if (!isTerm(origin)) return undefined
  return { origin, history: readHistory(textAt(annotations, HISTORY)) }
}

export function writeRecord(record: AccountRecord): Annotations {
  return { [ORIGIN]: record.origin, [HISTORY]: JSON.stringify(record.history) }
}

/**
 * Returns the annotations for the record of a CredentialTemplate's Secret. They repeat the time and author of the
 * newest entry, and have only the fields that a platform knows.
 */
export function writeTemplateRecord({ origin, history }: AccountRecord): Annotations {
  return {
    ...writeRecord({
      origin,
      history: history.map(
        ({ impersonator: _as, reason: _why, wrote: _wrote, isRetirement: _kind, ...entry }) => entry,
      ),
    }),
    'credentials.cozystack.io/at': history[0]?.at ?? '',
    'credentials.cozystack.io/by': history[0]?.by ?? '',
  }
}

/**
 * Adds an entry to the history, and keeps the newest ten. `by` and `impersonator` are truncated, because usernames have
 * no size limit but annotations do (256 KiB).
 */
export function addEntry(history: readonly HistoryEntry[], entry: HistoryEntry): readonly HistoryEntry[] {
  return [trim(entry), ...history].slice(0, MAX_ENTRIES)
}

/**
 * Whether the text is a valid origin or operation. These appear in tables and messages, so they must be short and
 * printable.
 */
const isTerm = (value: string | undefined): value is string => /^[ -~]{1,64}$/.test(value ?? '')

/**
 * Parses the history annotation, which people may have edited. Invalid entries are dropped, an invalid list reads as
 * empty, and the next write repairs it.
 */
function readHistory(text: string | undefined): readonly HistoryEntry[] {
  const parsed = text === undefined ? undefined : parseJson(text)
  if (!Array.isArray(parsed)) return []
  return parsed
    .map(readEntry)
    .filter((entry) => entry !== undefined)
    .slice(0, MAX_ENTRIES)
}

function readEntry(value: unknown): HistoryEntry | undefined {
  if (!isObject(value)) return undefined
  const operation = textAt(value, 'operation')
  const at = textAt(value, 'at')
  const by = textAt(value, 'by')
  if (!isTerm(operation) || at === undefined || !TIMESTAMP.test(at) || by === undefined) return undefined
  const impersonator = textAt(value, 'impersonator')
  const expiresAt = TIMESTAMP.exec(textAt(value, 'expiresAt') ?? '')?.[0]
  const reason = textAt(value, 'reason')
  const known = trim({
    operation,
    at,
    by,
    ...(impersonator === undefined ? {} : { impersonator }),
    ...(expiresAt && { expiresAt }),
    ...(reason && !findReasonProblem(reason) && { reason }),
    ...(typeof value.isRetirement === 'boolean' && { isRetirement: value.isRetirement }),
  })
  const { wrote, expiresAt: _read, isRetirement: _kind, ...later } = furtherFields(value)
  return { ...known, ...(isWritten(wrote) && { wrote }), ...later }
}

const isWritten = (value: unknown): value is Written =>
  /^[0-9a-f]{16}$/.test(textAt(value, 'id') ?? '') &&
  isTerm(textAt(value, 'format')) &&
  isPasswordKey(textAt(value, 'key') ?? '') &&
  textAt(value, 'username') !== undefined &&
  own(value, 'template') === undefined &&
  ['isHtpasswd', 'isTemplated'].every((flag) => (own(value, flag) ?? true) === true)

/**
 * Returns the remaining fields of an entry, including those from a later version. Returns none if they are large enough
 * to crowd out other annotations.
 */
function furtherFields({
  operation: _operation,
  at: _at,
  by: _by,
  impersonator: _as,
  reason: _why,
  ...rest
}: Json): Json {
  try {
    const text = JSON.stringify(rest)
    return cutBytes(text, MAX_UNKNOWN_BYTES) === text ? rest : {}
  } catch {
    // Nested too deeply to serialize.
    return {}
  }
}

/** Copies the known fields of an entry, so that nothing else can slip into an annotation, and truncates the usernames. */
const trim = ({
  operation,
  at,
  by,
  impersonator,
  expiresAt,
  reason,
  isRetirement,
  wrote,
}: HistoryEntry): HistoryEntry => ({
  operation,
  at,
  by: cutBytes(by, MAX_BY_BYTES),
  ...(impersonator === undefined ? {} : { impersonator: cutBytes(impersonator, MAX_BY_BYTES) }),
  ...(expiresAt && { expiresAt }),
  ...(reason && { reason }),
  ...(isRetirement === undefined ? {} : { isRetirement }),
  ...(wrote && { wrote }),
})
