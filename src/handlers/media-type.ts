/**
 * Chooses the media type of a response from the `Accept` header, such as a Table for kubectl or aggregated discovery.
 */
import { fail, ok, type Result } from '../core/result.ts'

export const JSON_TYPE = 'application/json'

/**
 * Chooses JSON or one of the alternatives, as kube-apiserver does: the `Accept` entry with the highest quality wins, and
 * the first among equals. An alternative is JSON with the parameters `as`, `g` and `v`. Fails with `not_acceptable`.
 */
export function negotiate(accept: string | undefined, ...alternatives: readonly string[]): Result<string> {
  const served = [JSON_TYPE, ...alternatives]
  const ranges = (accept?.trim() || '*/*').split(',').map(parseRange)
  const [chosen] = ranges
    .filter(({ quality }) => quality > 0)
    .toSorted((a, b) => b.quality - a.quality)
    .flatMap(({ type, parameters }) => {
      if (!parameters.has('as')) return [JSON_TYPE, 'application/*', '*/*'].includes(type) ? [JSON_TYPE] : []
      const wanted = ['as', 'g', 'v'].map((name) => `${name}=${parameters.get(name)}`)
      return alternatives.filter(
        (each) => type === JSON_TYPE && wanted.every((part) => each.split(';').includes(part)),
      )
    })
  return chosen === undefined ? fail({ reason: 'not_acceptable', served }) : ok(chosen)
}

/** Parses one entry of an `Accept` header (RFC 9110, sections 12.5.1 and 12.4.2). An invalid quality counts as 1. */
function parseRange(text: string) {
  const [type = '', ...rest] = text.split(';')
  const parameters = new Map<string, string>()
  for (const parameter of rest) {
    const [name = '', value = ''] = parameter.split('=', 2)
    parameters.set(name.trim().toLowerCase(), value.trim().replace(/^"(.*)"$/, '$1'))
  }
  const q = parameters.get('q') ?? ''
  return { type: type.trim().toLowerCase(), quality: /^0(\.\d{0,3})?$/.test(q) ? Number(q) : 1, parameters }
}
