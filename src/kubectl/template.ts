import { utf8 } from '../core/text.ts'

/** The literal text and the placeholders of `--template`. */
export type Template = readonly Part[]
type Part = { readonly text: string } | { readonly value: Placeholder }
type Placeholder = 'username' | 'password'

const KNOWN = '{username} and {password}'

/** Parses `postgresql://{username}:{password}@host/db`. Returns an error message if the template is invalid. */
export function parseTemplate(text: string): Template | string {
  const parts: Part[] = []
  for (const piece of text.split(/(\{[^{}]*\})/)) {
    const [, placeholder] = /^\{(.*)\}$/s.exec(piece) ?? []
    if (placeholder === 'username' || placeholder === 'password') parts.push({ value: placeholder })
    else if (placeholder !== undefined) return `unknown placeholder ${piece}: ${KNOWN} are the only ones`
    else if (/[{}]/.test(piece))
      return `unmatched brace: ${KNOWN} are the only placeholders; write %7B and %7D for braces`
    else parts.push({ text: piece })
  }
  const hasPassword = parts.some((part) => 'value' in part && part.value === 'password')
  return hasPassword ? parts : 'it has no {password}, so the password would be lost'
}

export const fillTemplate = (template: Template, values: { readonly [P in Placeholder]: string }): string =>
  template.map((part) => ('text' in part ? part.text : percentEncode(values[part.value]))).join('')

/** Encodes all but the unreserved characters (RFC 3986, section 2.3), which is safe in every part of a URI. */
const percentEncode = (text: string): string =>
  [...utf8(text)]
    .map((byte) => {
      const character = String.fromCharCode(byte)
      return /[A-Za-z0-9\-._~]/.test(character)
        ? character
        : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`
    })
    .join('')
