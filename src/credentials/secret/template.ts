/** The `template` annotation, which embeds the value of an account in the text of a file. */
import { utf8 } from '../../core/text.ts'
import { formats } from '../../formats/index.ts'
import { TEMPLATE } from './ownership.ts'

const MAX_BYTES = 16 * 1024
/**
 * Matches a username that is safe in a template. None of these characters can end a word, a string or an element in
 * YAML, JSON, XML or an ACL file.
 */
const SAFE_USERNAME = /^\w[\w.@-]*$/
const XML_NAME = /^[A-Za-z_][\w.-]*$/
/** The characters that must not touch a value, because it is found again as a whole word of the base64 alphabet. */
const WORD = '[A-Za-z0-9+/]'
const TOUCHES = new RegExp(`${WORD}\\{value\\}|\\{value\\}${WORD}`)

/** Replaces `{username}` and `{value}` in a template. Other braces are text, so that JSON works. */
export const renderTemplate = (template: string, username: string, value: string): string =>
  template.replace(/\{(username|value)\}/g, (_, name) => (name === 'value' ? value : username))

export function findTemplateProblem(template: string, username: string): string | undefined {
  const subject = `the annotation ${TEMPLATE}`
  const bytes = utf8(template).length
  if (bytes > MAX_BYTES) return `${subject} must have at most ${MAX_BYTES} bytes, not ${bytes}`
  if (template.split('{value}').length !== 2)
    return `${subject} must contain {value} exactly once, where the hash or password belongs`
  if (TOUCHES.test(template.replaceAll('{username}', 'user')))
    return `in ${subject}, {value} must not touch a letter, a digit, "+", "/" or {username}: put a space or quotes around it`
  if (template.includes('<{username}') && !XML_NAME.test(username))
    return 'the username is the name of an XML element in the template, so it must start with a letter or "_", and have only letters, digits and "_.-"'
  return template.includes('{username}') && !SAFE_USERNAME.test(username)
    ? `the username could change the structure of the template's text: use only letters, digits and "_", and after the first character also ".", "@" and "-"`
    : undefined
}

const PATTERNS = [...formats.values()].map(({ storesPlaintext, canonical }) =>
  storesPlaintext ? '[A-Za-z0-9]{32}' : canonical.source.replace(/^\^|\$$/g, ''),
)
/**
 * Matches each whole word that a built-in format could have generated. The lookahead lets matches overlap, so that it
 * finds both `#…` and the hex digits after the `#`.
 */
const CANDIDATE = new RegExp(`(?<!${WORD})(?=(${PATTERNS.join('|')})(?!${WORD}))`, 'g')

/** The parts of a text that a built-in format could have generated. */
export const findCandidates = (text: string): readonly string[] => [
  ...new Set(Array.from(text.matchAll(CANDIDATE), ([, value = '']) => value)),
]
