/**
 * The digest of a definition's `spec.secrets`. Cozystack's controller writes the same annotation, so the two must
 * agree, or each would keep replacing the other's. It hashes what Go's `json.Marshal` makes of its type
 * `ApplicationDefinitionResources`: the fields in the order of their declaration, without the empty ones.
 */
import { sha256Hex } from '#digests'
import { isObject, own, textAt, textsOf } from '../../core/json.ts'

export function digestSelectors(secrets: unknown): string {
  const json = writeObject([
    ['exclude', writeList(own(secrets, 'exclude'), writeSelector)],
    ['include', writeList(own(secrets, 'include'), writeSelector)],
  ])
  return sha256Hex(json)
}

const writeSelector = (selector: unknown): string =>
  writeObject([
    ['matchLabels', writeLabels(own(selector, 'matchLabels'))],
    ['matchExpressions', writeList(own(selector, 'matchExpressions'), writeExpression)],
    ['resourceNames', writeTexts(own(selector, 'resourceNames'))],
  ])

const writeExpression = (expression: unknown): string =>
  writeObject([
    ['key', writeText(textAt(expression, 'key'))],
    ['operator', writeText(textAt(expression, 'operator'))],
    ['values', writeTexts(own(expression, 'values'))],
  ])

/**
 * Serializes labels with their keys sorted as text, as Go does. A JavaScript object would put those that look like
 * numbers first.
 */
function writeLabels(labels: unknown): string | undefined {
  const keys = isObject(labels) ? Object.keys(labels).sort() : []
  return keys.length === 0 ? undefined : writeObject(keys.map((key) => [key, writeText(textAt(labels, key))]))
}

/** Serializes an object from pairs of a name and its JSON. Omits the fields whose JSON is undefined. */
function writeObject(fields: readonly (readonly [string, string | undefined])[]): string {
  const present = fields.filter(([, json]) => json !== undefined)
  return `{${present.map(([name, json]) => `${writeText(name)}:${json}`).join(',')}}`
}

const writeList = <T>(list: unknown, writeItem: (item: T) => string): string | undefined =>
  Array.isArray(list) && list.length > 0 ? `[${list.map(writeItem).join(',')}]` : undefined

const writeTexts = (list: unknown): string | undefined => writeList(textsOf(list), writeText)

/** Serializes a string as Go does, which also escapes `<`, `>`, `&` and the two Unicode separators. */
const writeText = (text = ''): string =>
  JSON.stringify(text).replace(
    /[<>&\u2028\u2029]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
