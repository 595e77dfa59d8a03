/**
 * Error reporting for the parsers of the credentials block, which is `spec.credentials` of an ApplicationDefinition.
 */
import type { Json } from '../core/json.ts'

/** A mistake in a credentials block. It never leaves `parseRules`, which returns it as `definition_wrong`. */
export class FieldError extends Error {
  readonly field: string

  constructor(field: string, problem: string) {
    super(problem)
    this.field = field
  }
}

/** Throws a `FieldError` for the first field that is not in `known`. `path` locates the object, for the message. */
export function checkFields(value: Json, known: readonly string[], path: string): void {
  const unknown = Object.keys(value).find((field) => !known.includes(field))
  if (unknown === undefined) return
  // Quote an unusual name, so that it cannot inject lines into the output.
  const name = /^[\w-]+$/.test(unknown) ? `.${unknown}` : `[${JSON.stringify(unknown)}]`
  throw new FieldError(`${path}${name}`, `unknown field; use one of ${known.join(', ')}`)
}
