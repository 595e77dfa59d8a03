/**
 * Compiles and evaluates the CEL expression of an `Expression` account source. `../sources/expression.ts` loads this
 * file on first use. A problem is returned as a string that completes the sentence "the expression …".
 */
import { type CelError, isCelError, parse, plan } from '@bufbuild/cel'
import { at, type Json } from '../../core/json.ts'
import { createMeter, LOOP, meteredEnv } from './meter.ts'
import { meterLoops, problemIn } from './tree.ts'
import { listIn, sizeProblem, toInput } from './values.ts'

/** Evaluates to a list, or to a problem, which may quote the expression but never a value. */
export type Program = (variables: Json) => readonly unknown[] | string

const INVALID = 'is not a valid CEL expression'

// Evaluations are synchronous, so they can share one meter.
const meter = createMeter()
const env = meteredEnv(meter)
const hasFunction = (name: string) => env.funcs.find(name) !== undefined && name !== LOOP

/**
 * Compiles a CEL expression (https://github.com/google/cel-spec). Supports comprehensions, macros and the
 * standard functions, but not protobuf messages. `meter.ts` limits its cost; the caller must limit its
 * length. Returns the problem if it does not compile.
 */
export function compile(source: string, names: readonly string[]): Program | string {
  try {
    const { expr, sourceInfo } = parse(source)
    if (expr === undefined) return INVALID
    const locate = (id: bigint | undefined) => positionAt(source, sourceInfo?.positions[String(id)])
    const found = problemIn(expr, { names, hasFunction })
    if (found !== undefined) return `${found.problem}${locate(found.id)}`
    meterLoops(expr)
    const evaluate = plan(env, expr)
    return (variables) => {
      const tooLarge = sizeProblem(variables)
      if (tooLarge !== undefined) return tooLarge
      // This object has no prototype, because `constructor` would otherwise be a variable.
      const inputs = Object.create(null)
      for (const [name, value] of Object.entries(variables)) inputs[name] = toInput(value)
      meter.reset()
      const value = evaluate(inputs)
      return (
        meter.problem() ??
        (isCelError(value) ? `${reword(value, source)}${locate(value.exprId)}` : listIn(value))
      )
    }
  } catch (error) {
    if (error instanceof RangeError) return 'nests too deep'
    return `${INVALID}${positionAt(source, at(error, 'location', 'start', 'offset'))}`
  }
}

/** Formats an offset as ` (line 1, character 5)`. Returns '' for an unknown offset. */
function positionAt(source: string, offset: unknown): string {
  if (typeof offset !== 'number') return ''
  const lines = source.slice(0, offset).split('\n')
  return ` (line ${lines.length}, character ${(lines.at(-1) ?? '').length + 1})`
}

/** Rewords the library's errors, because they can quote values. */
function reword({ message }: CelError, source: string): string {
  const field = /^field not found: (.+)$/s.exec(message)?.[1]
  if (field !== undefined)
    return source.includes(field) ? `finds no field ${JSON.stringify(field)}` : 'finds no such field'
  if (/^index -?\d+ out of bounds/.test(message)) return 'asks for an entry that is not there'
  const types = /^found no matching overload for .+ applied to '(\(?[\w.]*[\w.(), ]*\))'$/.exec(message)?.[1]
  if (types !== undefined) return `applies an operator or a function to ${types}`
  const mismatch = /^type mismatch: (?:expected bool, got|iterable vs) ([\w.]+)/.exec(message)?.[1]
  if (mismatch !== undefined) return `finds ${mismatch} where it cannot use one`
  if (/ (divide|modulus) by zero$/.test(message)) return 'divides by zero'
  return 'cannot be evaluated'
}
