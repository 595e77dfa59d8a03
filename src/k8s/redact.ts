/**
 * Redacts a rejection message from the API server so that it is safe to log. A policy may quote the old or new Secret
 * in it.
 */
import { at, textAt } from '../core/json.ts'
import { decodeData } from '../core/text.ts'
import type { Secret } from './objects.ts'

export type SecretValues = Pick<Secret, 'data'>

const MAX_LENGTH = 1000
const HIDDEN = '…'
/** The length of the pieces in which a value is searched for and hidden. Shorter pieces also occur in ordinary words. */
const FRAGMENT = 4

/** The start of an object or a list of bytes, as JSON and Go print them. */
const DUMP = /\{\s*\\*"[^"]*"\s*:|map\[|\b\{|(?:\b\d+[ ,]+){3}/
const WORD = /[\p{L}\p{N}…]+/gu
const PLAIN_WORD = /^(?=.{1,30}$)(?:[A-Z]?[a-z]+(?:[A-Z][a-z]{2,})*|\d{1,6}|k8s|v1|x509|API|RBAC)$/
const POLICY = /(?:admission|failed calling) webhook "[a-z0-9.-]+"|ValidatingAdmissionPolicy '[a-z0-9.-]+'/

/**
 * Hides every fragment of the Secrets' values, in plain text, JSON or base64. To catch other encodings, it also hides
 * dumps and anything that does not look like a word. If the values are unknown, only the policy's name is kept.
 */
export function redactedReason(
  status: unknown,
  secrets: readonly SecretValues[] | undefined,
): string | undefined {
  const text = reasonIn(status).slice(0, MAX_LENGTH)
  if (secrets === undefined) return POLICY.exec(text)?.[0]
  const characters = text.split('')
  const values = secrets.flatMap(valuesOf)
  for (const value of values) {
    const length = Math.min(FRAGMENT, value.length)
    for (let start = 0; start + length <= text.length; start += 1) {
      if (value.includes(text.slice(start, start + length))) characters.fill(HIDDEN, start, start + length)
    }
  }
  const dump = text.search(DUMP)
  const kept = dump < 0 ? characters : [...characters.slice(0, dump), HIDDEN]
  // Escaped punctuation can split a value into words that are shorter than a fragment.
  const secretWords = new Set(values.flatMap((value) => value.match(WORD) ?? []))
  return kept
    .join('')
    .replace(WORD, (word) => (PLAIN_WORD.test(word) && !secretWords.has(word) ? word : HIDDEN))
}

const valuesOf = ({ data }: SecretValues): readonly string[] =>
  Object.entries(data ?? {}).flatMap(([key, value]) => {
    if (key === 'username' || !value) return []
    const text = decodeData(value) ?? value
    return [...new Set([value, text, JSON.stringify(text).slice(1, -1)])]
  })

/** The message of a Status, and the causes that it does not already include. */
function reasonIn(status: unknown): string {
  const message = textAt(status, 'message') ?? ''
  const causes = at(status, 'details', 'causes')
  const more = (Array.isArray(causes) ? causes : [])
    .filter((cause) => !message.includes(textAt(cause, 'message') ?? ''))
    .map((cause) => [textAt(cause, 'field') ?? [], textAt(cause, 'message')].flat().join(': '))
  return [message, ...more].join('; ')
}
