/** Splits the arguments of a plugin into flags, positionals and a command, following the conventions of kubectl. */
import { parseArgs } from 'node:util'
import { type Flag, flagsOf, type PluginVerb } from './flags.ts'

/** Flag values by flag name. As in kubectl, the last value wins. */
export type Values = ReadonlyMap<string, readonly string[]>

export interface Args {
  readonly values: Values
  readonly positionals: readonly string[]
  /** The words after `NAME --`. */
  readonly argv: readonly string[]
  readonly hasWordsAfterDashes: boolean
  /** Whether `--` comes before any name. */
  readonly startsWithDashes: boolean
  /** Whether `--reason` stands between two names, as it does if its text lacks quotes. */
  readonly hasReasonAmongNames: boolean
}

/** Parses the arguments of a plugin. For a usage error, it returns the message as a string. */
export function readArgs(verb: PluginVerb, args: readonly string[]): Args | string {
  const flags = flagsOf(verb)
  const options = Object.fromEntries(
    flags.map(({ name, short, value }) => [
      name,
      { type: value ? 'string' : 'boolean', multiple: true, ...(short && { short }) } as const,
    ]),
  )
  try {
    const { values, positionals, tokens } = parseArgs({
      args: normalise(flags, args),
      options,
      allowPositionals: true,
      tokens: true,
    })
    const reasonAt = tokens.findIndex((each) => each.kind === 'option' && each.name === 'reason')
    const isName = (token: (typeof tokens)[number] | undefined) => token?.kind === 'positional'
    const texts = Object.entries(values).map(([name, given]) => [name, [given].flat().map(String)] as const)
    const rest = args.includes('--') ? args.slice(args.indexOf('--') + 1) : []
    // In `kubectl mint -- NAME`, the name follows the dashes.
    const argv = verb === 'mint' && positionals.length > rest.length ? rest : []
    return {
      values: new Map(texts),
      positionals: positionals.slice(0, positionals.length - argv.length),
      argv,
      hasWordsAfterDashes: rest.length > 0,
      startsWithDashes: rest.length > 0 && rest.length === positionals.length,
      hasReasonAmongNames:
        reasonAt > 0 && tokens.slice(0, reasonAt).some(isName) && isName(tokens[reasonAt + 1]),
    }
  } catch (error) {
    const message = error instanceof Error ? error.message : 'not understood'
    return missingValue(flags, message) ?? message.split(/[.\n]\s/, 1)[0] ?? ''
  }
}

/** Rewords the error of `parseArgs` for a flag without its value. */
function missingValue(flags: readonly Flag[], message: string): string | undefined {
  const [, first, alias = first] =
    /^Option '(-[a-z-]+)(?:, (-[a-z-]+))?.*' argument (?:missing|is ambiguous)/.exec(message) ?? []
  const flag = flags.find(({ name, short }) => alias === `--${name}` || alias === `-${short}`)
  if (flag === undefined) return undefined
  const { name, value = '', values = [value] } = flag
  return `--${name} needs a value: ${oneOf(values.map((each) => `--${name}=${each}`))}`
}

export const oneOf = (texts: readonly string[]): string => texts.join(', ').replace(/, (?=[^,]*$)/, ' or ')

/**
 * Rewrites the forms that kubectl accepts but `parseArgs` does not: `-n=ns`, `--flag=true`, `--flag=false` and a flag
 * without its optional value.
 */
function normalise(flags: readonly Flag[], args: readonly string[]): string[] {
  const end = args.includes('--') ? args.indexOf('--') : args.length
  const given = args.slice(0, end).flatMap((arg, index, all) => {
    const flag = flags.find(({ name }) => [`--${name}`, `--${name}=true`, `--${name}=false`].includes(arg))
    if (flag?.implied) return `--${flag.name}=${arg.endsWith('=false') ? 0 : flag.implied}`
    if (flag && !flag.value) return all.includes(`--${flag.name}=false`, index) ? [] : `--${flag.name}`
    return /^-[a-z]=/.test(arg) ? [arg.slice(0, 2), arg.slice(3)] : arg
  })
  return [...given, ...args.slice(end)]
}
