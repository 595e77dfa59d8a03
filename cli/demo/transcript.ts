/** Prints the API calls of `mintonce demo` as curl commands, each followed by its response. */
import { STATUS_CODES } from 'node:http'
import type { Fetch } from '../../src/core/deps.ts'
import { parseJson } from '../../src/core/json.ts'
import { shellQuote } from '../../src/core/text.ts'

/** Wraps a fetch, and prints each call as a curl command with its response. `caller` precedes the prompt. */
export function withTranscript(fetch: Fetch, print: (text: string) => void, caller = ''): Fetch {
  return async (request) => {
    const command = await curlOf(request)
    const response = await fetch(request)
    const body = readable(await response.clone().text())
    print(
      `${caller}$ ${command}\n\nHTTP/1.1 ${response.status} ${STATUS_CODES[response.status] ?? ''}\n${body}\n`,
    )
    return response
  }
}

/** Renders a GET, or a POST with a body, as a curl command for a POSIX shell. */
export async function curlOf(request: Request): Promise<string> {
  const body = await request.clone().text()
  const lines = [
    // curl computes the length itself, so the body can be edited.
    ...[...request.headers]
      .filter(([name]) => name !== 'content-length')
      .map(([name, value]) => `-H ${shellQuote(`${capitalised(name)}: ${value}`)}`),
    ...(body === '' ? [] : [`-d ${shellQuote(body)}`]),
    /^[\w.:/-]+$/.test(request.url) ? request.url : shellQuote(request.url),
  ]
  return `curl ${lines.join(' \\\n  ')}`
}

const capitalised = (name: string): string => name.replace(/(^|-)[a-z]/g, (letter) => letter.toUpperCase())

const WIDTH = 100

/** Formats JSON, keeping each value on one line if it fits. Other text is returned as it is. */
export function readable(text: string): string {
  const parsed = parseJson(text)
  return parsed === undefined ? text.trimEnd() : layout(parsed, '')
}

function layout(value: unknown, indent: string): string {
  const line = JSON.stringify(value)
  const isFlat = typeof value !== 'object' || value === null
  if (isFlat || (indent !== '' && indent.length + line.length <= WIDTH)) return line
  const inner = `${indent}  `
  const [open, close] = Array.isArray(value) ? ['[', ']'] : ['{', '}']
  const items = Array.isArray(value)
    ? value.map((item) => layout(item, inner))
    : Object.entries(value).map(([name, item]) => `${JSON.stringify(name)}: ${layout(item, inner)}`)
  return `${open}\n${items.map((item) => `${inner}${item}`).join(',\n')}\n${indent}${close}`
}
