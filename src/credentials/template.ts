/** The annotation `template`: the text of a file around an account's value. */
import { utf8 } from '../core/text.ts'
import { formats } from '../formats/index.ts'
import { TEMPLATE } from './ownership.ts'

const MAX_BYTES = 16 * 1024
/** These characters end no word, string or element in YAML, JSON, XML or an ACL file. */
const SAFE_USERNAME = /^\w[\w.@-]*$/
const XML_NAME = /^[A-Za-z_][\w.-]*$/

/** Other braces are text, so that JSON works. */
export const renderTemplate = (template: string, username: string, value: string): string =>
  template.replace(/\{(username|value)\}/g, (_, name) => (name === 'value' ? value : username))

export function findTemplateProblem(template: string, username: string): string | undefined {
  const subject = `the annotation ${TEMPLATE}`
  const bytes = utf8(template).length
  if (bytes > MAX_BYTES) return `${subject} must have at most ${MAX_BYTES} bytes, not ${bytes}`
  if (template.split('{value}').length !== 2)
    return `${subject} must contain {value} exactly once, where the hash or password belongs`
  if (/([A-Za-z0-9]|\{username\})\{value\}|\{value\}([A-Za-z0-9]|\{username\})/.test(template))
    return `in ${subject}, {value} must not touch a letter, a digit or {username}: put a space or quotes around it`
  if (template.includes('<{username}') && !XML_NAME.test(username))
    return 'the username is the name of an XML element in the template, so it must start with a letter or "_", and have only letters, digits and "_.-"'
  return template.includes('{username}') && !SAFE_USERNAME.test(username)
    ? `the username could change the structure of the template's text: use only letters, digits and "_", and after the first character also ".", "@" and "-"`
    : undefined
}

/** Every read of a Credential searches its file. A template with 1,600 long usernames stays below this. */
const SEARCHED_BYTES = 128 * 1024
const MAX_CANDIDATES = 1000

/** Each format's pattern, for a value inside other text. The lookahead lets matches overlap. */
const PATTERNS = [...formats.values()].map(({ storesPlaintext, canonical }) => {
  const value = storesPlaintext ? '[A-Za-z0-9]{32}' : canonical.source.replace(/^\^|\$$/g, '')
  return new RegExp(`(?<![A-Za-z0-9])(?=(${value})(?![A-Za-z0-9]))`, `${canonical.flags}g`)
})

/** The parts of a text that a built-in format could have generated. */
export function findCandidates(text: string): ReadonlySet<string> {
  const found = new Set<string>()
  for (const pattern of PATTERNS)
    for (const [, value = ''] of text.slice(0, SEARCHED_BYTES).matchAll(pattern))
      if (found.add(value).size > MAX_CANDIDATES) return found
  return found
}
