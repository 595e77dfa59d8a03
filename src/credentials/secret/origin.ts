/** Compares the contents of a Secret with its record, to detect writes by other tools or people. */
import { textAt } from '../../core/json.ts'
import { decodeData } from '../../core/text.ts'
import type { Secret } from '../../k8s/objects.ts'
import { mayBeOurWrite, outsideWriter } from './other-writers.ts'
import { HTPASSWD_KEY, identifyDeclarer, KEY, TEMPLATE, USERNAME } from './ownership.ts'
import { type AccountRecord, type Origin, readRecord, type Written } from './record.ts'
import { renderTemplate } from './template.ts'
import {
  allValues,
  guessFormat,
  isSameLocation,
  MAX_VALUES,
  shortDigest,
  type Value,
  type ValueLocation,
  valueId,
  valuesAt,
} from './value-location.ts'

interface Findings {
  /** Who can know a password that the Secret accepts now. */
  readonly origin: Origin
  /** Whether the Secret still holds the value of the newest history entry, and no other for this account. */
  readonly isIntact: boolean
  /** Identifies the password. Only for one that was generated, and is intact and in its declared location. */
  readonly id?: string | undefined
  /** What happened outside mintonce, and what to do about it. */
  readonly message?: string | undefined
  /** The value in the declared location. Empty if there is none. */
  readonly value: string
  /** What the newest history entry wrote. See `lastWrite`. */
  readonly last: Written | undefined
  readonly location: ValueLocation
}

/** Where the declaration puts the value, even if the rest of it is invalid. */
export function declaredLocation(secret: Secret): ValueLocation {
  // A platform's Secret always has the default location, whatever its annotations say.
  const isSelfDeclared = (identifyDeclarer(secret) ?? 'secret') === 'secret'
  const annotations = isSelfDeclared ? secret.metadata.annotations : undefined
  const file = textAt(annotations, HTPASSWD_KEY)
  const username = decodeData(textAt(secret.data, 'username')) ?? textAt(annotations, USERNAME) ?? ''
  if (file !== undefined) return { key: file, username, isHtpasswd: true }
  const location = { key: textAt(annotations, KEY) ?? 'password', username, isHtpasswd: false }
  const template = textAt(annotations, TEMPLATE)
  if (template === undefined) return location
  return { ...location, template, isTemplated: true, id: readRecord(annotations)?.history[0]?.wrote?.id }
}

const REMEDY = 'find what else writes the Secret, then mint or revoke again'

export function examineSecret(secret: Secret, record = readRecord(secret.metadata.annotations)): Findings {
  const location = declaredLocation(secret)
  const last = lastWrite(secret, record, location)
  // After the annotation is removed, the key still holds the template's text.
  const hasTemplateText = last?.isTemplated && last.key === location.key
  const declared = valuesAt(secret.data, hasTemplateText ? last : location)
  const value = declared[0]?.text ?? ''
  // If the declaration has changed since the last write, the value is still in its old location.
  const held = last && declared.length === 0 ? valuesAt(secret.data, last) : declared
  const aboutStray = describeStrays(secret, location, record, last)
  const changed = (origin: Origin, message?: string) => ({
    origin,
    isIntact: false,
    value,
    last,
    location,
    message,
  })

  if (held.length === 0) {
    if (aboutStray) return changed('Migrated', aboutStray)
    return changed(...explainMissing(secret, location, record))
  }
  if (!record) return changed('Migrated')
  if (wasReplaced(secret, held, record, last))
    return changed('Migrated', `the stored value was replaced from outside mintonce: ${REMEDY}`)

  const [newest] = record.history
  const holdsMintedValue = newest?.operation === 'Mint' && newest.wrote !== undefined
  const origin = holdsMintedValue ? 'Minted' : record.origin
  if (aboutStray && origin !== 'Minted') return changed('Migrated', aboutStray)

  const hasId = newest !== undefined && declared.length > 0 && origin !== 'Migrated'
  const id = hasId ? passwordId(secret, record) : undefined
  const aboutDeclaration =
    last && (describeMove(last, location) ?? describeEdit(secret, last, location, value))
  return { origin, isIntact: true, value, last, location, id, message: aboutDeclaration ?? aboutStray }
}

/** Explains why a minted password may be elsewhere in the Secret. */
function describeStrays(
  secret: Secret,
  location: ValueLocation,
  record: AccountRecord | undefined,
  last: Written | undefined,
): string | undefined {
  if (!record?.history.some(({ operation }) => operation === 'Mint')) return undefined
  const values = allValues(secret.data, record.history)
  if (values.length > MAX_VALUES)
    return `the Secret has over ${MAX_VALUES} hashes, too many to search for old passwords: split it`
  const stray = strayValues(values, location, record, last).find(({ wasMinted }) => wasMinted)
  return stray && `${describeLocation(stray)} holds a minted password: revoke the account to invalidate it`
}

/**
 * Returns the origin and the message for a Secret that lacks the account's value. Unless the record identifies what was
 * written, a value under another name may be this account's.
 */
function explainMissing(
  secret: Secret,
  location: ValueLocation,
  record: AccountRecord | undefined,
): [Origin, string | undefined] {
  if (!record?.history[0]?.wrote && allValues(secret.data).some(mayBeOurs))
    return [
      'Migrated',
      `${describeLocation(location)} is missing, and no record says who has the Secret's other passwords`,
    ]
  return ['NotIssued', record && `the stored value was removed from outside mintonce: ${REMEDY}`]
}

/** Whether somebody may hold a password that the Secret accepts. For an unknown origin, assume so. */
export function mayBeKnown(secret: Secret): boolean {
  const isUnknown = (origin: Origin | undefined) => origin === 'NotIssued' || origin === 'Revoked'
  const recorded = readRecord(secret.metadata.annotations)?.origin
  return !isUnknown(recorded) || !isUnknown(examineSecret(secret).origin)
}

/**
 * Returns the id of the newest password. A template's record and those of version 0.1.0 do not identify what was
 * written, and their value may have been chosen by a user. Their id therefore comes from the history, which changes
 * with each write.
 */
export const passwordId = ({ metadata }: Secret, record = readRecord(metadata.annotations)): string =>
  record?.history[0]?.wrote?.id ??
  shortDigest('history', JSON.stringify([metadata.name, record?.history], ['operation', 'at', 'by']))

function wasReplaced(
  secret: Secret,
  held: readonly Value[],
  record: AccountRecord,
  last: Written | undefined,
): boolean {
  if (last && held.some(({ text }) => valueId(text) !== last.id)) return true
  if (record.history[0]?.wrote) return false
  // Only a definition can have a format that is not built in, or a migrated value with a record.
  return (
    (!last && identifyDeclarer(secret) === 'secret') ||
    outsideWriter(secret, held[0]?.key ?? '') !== undefined
  )
}

const mayBeOurs = ({ key, isHtpasswd }: Value): boolean => isHtpasswd || key === 'password'

/**
 * What the newest history entry wrote. If the entry does not record it, it is inferred, and its id must not be shown.
 */
export function lastWrite(
  secret: Secret,
  record = readRecord(secret.metadata.annotations),
  declared?: ValueLocation,
): Written | undefined {
  if (!record || record.history[0]?.wrote) return record?.history[0]?.wrote
  const location = declared ?? declaredLocation(secret)
  const found = valuesAt(secret.data, location)[0] ?? soleValue(secret)
  const format = found && guessFormat(found.text)
  if (!found || !format) return undefined
  const { key, isHtpasswd, text, username } = found
  return { id: valueId(text), format: format.name, key, username: username || location.username, isHtpasswd }
}

/**
 * Returns the only value that could be the account's, unless another manager wrote its key. Version 0.1.0 wrote files
 * of one line. If nobody has edited such a file, its line is the account's, under any name.
 */
function soleValue(secret: Secret): Value | undefined {
  const [only, second] = allValues(secret.data).filter(mayBeOurs)
  return only && !second && mayBeOurWrite(secret, only.key) ? only : undefined
}

export interface Stray extends Value {
  readonly wrote: Written
  /** Whether its password was issued to someone. */
  readonly wasMinted: boolean
}

/** The values that mintonce wrote and that are not in `location`, because the declaration changed or somebody copied them. */
export function strayValues(
  values: readonly Value[],
  location: ValueLocation,
  record: AccountRecord | undefined,
  last: Written | undefined,
  /** The one value that belongs in a template's text. */
  currentId = last?.id,
): readonly Stray[] {
  const writes = new Map<string, Pick<Stray, 'wrote' | 'wasMinted'>>()
  for (const [index, entry] of record?.history.entries() ?? []) {
    const wrote = index === 0 ? last : entry.wrote
    if (wrote) writes.set(wrote.id, { wrote, wasMinted: entry.operation === 'Mint' })
  }
  return values.flatMap((value) => {
    const belongsThere =
      isSameLocation(value, location) && (!value.isTemplated || valueId(value.text) === currentId)
    const write = belongsThere ? undefined : writes.get(valueId(value.text))
    return write ? { ...value, ...write } : []
  })
}

/**
 * Describes a location for a message. It names only a user that the declaration or the record names, because viewers
 * may not be permitted to read the Secret's data.
 */
export function describeLocation(location: ValueLocation & { readonly wrote?: Written }): string {
  const { key, username, isHtpasswd, wrote = location } = location
  if (!isHtpasswd) return `the key ${key}`
  return `${username === wrote.username ? `the line of user ${JSON.stringify(username)}` : 'a line'} in the key ${key}`
}

const describeMove = (last: Written, location: ValueLocation): string | undefined =>
  isSameLocation({ ...last, isTemplated: location.isTemplated }, location)
    ? undefined
    : `the password was written to ${describeLocation(last)}, not to ${describeLocation(location)}: mint again, or undo the change of the declaration`

function describeEdit(
  { data }: Secret,
  last: Written,
  location: ValueLocation,
  value: string,
): string | undefined {
  const { key, username, template = '{value}' } = location
  if (!(last.isTemplated || location.isTemplated)) return undefined
  if (decodeData(textAt(data, key)) === renderTemplate(template, username, value)) return undefined
  return location.isTemplated
    ? `the key ${key} differs from its template, which takes effect with the next mint or revoke request`
    : `the key ${key} was written with a template that has been removed: the next mint request will write only the value`
}

/**
 * Warns if a password that was minted under an earlier username may still work. A database keeps a user that no Secret
 * names any more, so the warning stays until a write under that name revokes the password.
 */
export function describeRename(record: AccountRecord | undefined, username: string): string | undefined {
  const seen = new Set([username])
  for (const { operation, wrote } of record?.history ?? []) {
    if (!wrote || wrote.isHtpasswd || wrote.isTemplated || seen.has(wrote.username)) continue
    if (operation === 'Mint')
      return `user ${JSON.stringify(wrote.username)} may still log in with a minted password: drop that user in the engine, or change the username back and revoke`
    seen.add(wrote.username)
  }
  return undefined
}
