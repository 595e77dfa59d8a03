/** Writes commented YAML in the style of the manual. Strings remain strings even in YAML 1.1, which kubectl uses. */
import { isObject } from '../../../src/core/json.ts'
import { oneLine } from '../wording.ts'

const PLAIN = /^(?!(y|n|yes|no|on|off|true|false|null)$)([a-z][-\w./]*|\d+h)$/i

const escapeUnit = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`

/** Formats a value on one line. */
export function flow(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(flow).join(', ')}]`
  if (typeof value === 'object' && value !== null) return `{ ${fields(value).join(', ')} }`
  if (typeof value === 'string' && PLAIN.test(value)) return value
  return JSON.stringify(value).replace(
    /[\u007f-\u009f\u2028-\u202e\u2066-\u2069\ufeff\ufffe\uffff]/g,
    escapeUnit,
  )
}

/** Formats the object with one line for each field. */
export const fields = (object: object): readonly string[] =>
  Object.entries(object).map(([key, value]) => `${flow(key)}: ${flow(value)}`)

export const comment = (text: string): string => `# ${oneLine(text)}`

const indent = (lines: readonly string[]): readonly string[] => lines.map((line) => `  ${line}`)

/** Formats the lines as an item of a list. */
export const item = (lines: readonly string[]): readonly string[] =>
  lines.map((line, index) => `${index === 0 ? '-' : ' '} ${line}`)

export const under = (key: string, lines: readonly string[]): readonly string[] =>
  lines.length > 0 ? [`${key}:`, ...indent(lines)] : []

const MAX_FLOW_LENGTH = 100

/** Like `fields`, but a list of objects and a long value take several lines. */
export function block(object: object): readonly string[] {
  return Object.entries(object).flatMap(([key, value]) => {
    const isObjectList = Array.isArray(value) && value.some((each) => typeof each === 'object')
    if (isObjectList)
      return under(
        flow(key),
        value.flatMap((each) => item(block(each))),
      )
    const text = flow(value)
    const isNested = isObject(value) && (text.length > MAX_FLOW_LENGTH || text.includes('[{'))
    return isNested ? under(flow(key), block(value)) : `${flow(key)}: ${text}`
  })
}

export const textOf = (lines: readonly string[]): string => `${lines.join('\n')}\n`
