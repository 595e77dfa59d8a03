/** Parses the command line of `mintonce` for `cli/cli.ts`. `commands.ts` declares the commands. */
import { CommanderError, Command as Parser } from 'commander'
import { type Command, declareCommands } from './commands.ts'
import { withWaitValue } from './flags/rotate.ts'
import type { PluginVerb } from './kubectl/flags.ts'

type Parsed =
  | Command
  | { readonly is: 'help' | 'version'; readonly text: string }
  | { readonly is: 'plugin'; readonly verb: PluginVerb; readonly args: readonly string[] }
  | { readonly is: 'mistake'; readonly message: string }

/** The commands that run the code of the kubectl plugins, which parse their own arguments. */
const PLUGINS: readonly PluginVerb[] = ['mint', 'revoke']

/** The errors of commander whose message repeats what was typed. */
const QUOTES_AN_ARGUMENT = ['unknownOption', 'excessArguments', 'invalidArgument'].map(
  (code) => `commander.${code}`,
)

/** Parses the arguments after the program's name. Help and usage errors are returned, not printed. */
export function parseCommandLine(args: readonly string[]): Parsed {
  const [first = 'help', ...rest] = args
  const words = first === 'help' ? [...rest, '--help'] : first === 'version' ? ['--version'] : args
  const plugin = PLUGINS.find((name) => name === words[0])
  if (plugin) return { is: 'plugin', verb: plugin, args: words.slice(1) }

  let text = ''
  const program = new Parser('mintonce')
    .enablePositionalOptions()
    .exitOverride()
    .configureOutput({ writeOut: (more) => (text += more), writeErr: () => undefined })
  let parsed: Parsed | undefined
  declareCommands(program, (command) => (parsed = command))
  const parser = findParser(program, words)
  try {
    program.parse(words[0] === 'rotate' ? withWaitValue(words) : words, { from: 'user' })
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error
    if (error.exitCode === 0) return { is: error.code === 'commander.version' ? 'version' : 'help', text }
    if (error.code !== 'commander.help') text = describeMistake(error, parser, words)
  }
  const message = text || `a command is missing: ${parser.commands.map((each) => each.name()).join(', ')}`
  return parsed ?? { is: 'mistake', message: `${message}\nSee '${pathOf(parser)} --help'.` }
}

function describeMistake(
  { code, message }: CommanderError,
  parser: Parser,
  words: readonly string[],
): string {
  // Without quotes, the arguments of a token command look like ours, and they may contain a secret.
  const hasTokenCommand = words.some((word) => /^--token-command(=|$)/.test(word))
  if (hasTokenCommand && QUOTES_AN_ARGUMENT.includes(code))
    return 'an argument is invalid, and is not shown because it may be part of --token-command: check the arguments, and put that command in quotes'

  const whole = message.replace(/^error: /, '')
  if (code === 'commander.excessArguments' && parser.name() === 'rotate' && words.includes('--wait'))
    return `${whole} --wait takes its time after "=", as in --wait=30s.`
  if (code !== 'commander.unknownOption') return whole
  // The value of a mistyped flag, such as --token=VALUE, may be a secret too.
  const text = whole.replace(/^(unknown option '(?:--[^=']*|-.)).*'/s, "$1'")
  if (!parser.parent) return text.replace(/$/m, ': put flags after the command')
  // kubectl takes its files with -f.
  const takesFiles = parser.registeredArguments.some((operand) => operand.name() === 'FILE')
  const hasFileFlag = /^unknown option '(-f|--filename)'/.test(text)
  return takesFiles && hasFileFlag ? `${text}: omit it, as in '${pathOf(parser)} FILE...'` : text
}

const pathOf = (parser: Parser): string =>
  `${parser.parent ? `${pathOf(parser.parent)} ` : ''}${parser.name()}`

/** Finds the command that the first words name. */
function findParser(parser: Parser, [name, ...rest]: readonly string[]): Parser {
  const child = parser.commands.find((each) => each.name() === name)
  return child ? findParser(child, rest) : parser
}
