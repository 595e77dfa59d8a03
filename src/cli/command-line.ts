/**
 * Parses the command line of `mintonce` for `src/cli.ts`. `commands.ts` declares the commands, and commander validates
 * the arguments after this file has put them in a normal form. An *operand* is an argument that is not a flag.
 */
import { parseArgs } from 'node:util'
import { CommanderError, type Option, Command as Parser } from 'commander'
import { type Command, declareCommands } from './commands.ts'

type Parsed =
  | Command
  | { readonly is: 'help' | 'version'; readonly text: string }
  | { readonly is: 'mistake'; readonly message: string }

interface Normalised {
  readonly parser: Parser
  readonly words: readonly string[]
  /** The kubectl plugin that was given as the command. */
  readonly plugin?: string
}

/**
 * The flags with which `mintonce` prints its help if no command is given. Other flags, except `--help` and `--version`,
 * are then a usage error.
 */
const HELP_WITHOUT_COMMAND =
  'kubeconfig context sandbox namespace all-namespaces release dry-run output'.split(' ')

/** The words that stand for a flag: `mintonce help [COMMAND]` for `--help`, and `mintonce version` for `--version`. */
const FLAG_WORDS = ['help', 'version']

/** The names of the kubectl plugins, which people look for among the commands. */
const PLUGINS = ['mint', 'revoke']

/** Parses the arguments after the program's name. Help and usage errors are returned, not printed. */
export function parseCommandLine(args: readonly string[]): Parsed {
  let text = ''
  const program = new Parser('mintonce')
    .exitOverride()
    .configureOutput({ writeOut: (more) => (text += more), writeErr: () => undefined })
  let parsed: Parsed | undefined
  declareCommands(program, (command) => (parsed = command))
  const { parser, words, plugin } = normalise(program, args)
  if (plugin) return { is: 'mistake', message: pointTo(plugin) }
  try {
    parser.parse(words, { from: 'user' })
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error
    if (error.exitCode === 0) return { is: error.code === 'commander.version' ? 'version' : 'help', text }
    if (error.code !== 'commander.help') text = error.message.replace(/^error: /, '')
  }
  const message = text || `a command is missing: ${parser.commands.map((each) => each.name()).join(', ')}`
  const advice = `${adviseOnFileFlag(parser, message)}\nSee '${pathOf(parser)} --help'.`
  return parsed ?? { is: 'mistake', message: message + advice }
}

/** Returns advice for someone who passes `-f`, as with kubectl, to a command that takes its files as operands. */
function adviseOnFileFlag(parser: Parser, message: string): string {
  const takesFiles = parser.registeredArguments.some((operand) => operand.name() === 'FILE')
  const isFileFlag = /^unknown option '(-f|--filename)'$/.test(message)
  return takesFiles && isFileFlag ? `: omit it, as in '${pathOf(parser)} FILE...'` : ''
}

const pointTo = (plugin: string): string =>
  `'${plugin}' is a kubectl plugin: run 'kubectl ${plugin} NAME' instead\nSee 'kubectl ${plugin} --help'.`

const pathOf = (parser: Parser): string =>
  `${parser.parent ? `${pathOf(parser.parent)} ` : ''}${parser.name()}`
const optionsOf = (parser: Parser): Option[] => [...parser.options, ...parser.commands.flatMap(optionsOf)]
const childOf = (parser: Parser, name?: string) => parser.commands.find((each) => each.name() === name)

/**
 * Finds the command, and rewrites its arguments as `--flag=value… -- operand…`. Unlike commander, mintonce takes flags before
 * the command, checks only the last value of a repeated flag, and never takes a flag for a value.
 */
function normalise(program: Parser, args: readonly string[]): Normalised {
  const { flags, operands, broken } = tokenise(chooseOptions(program, args), args)
  const bare = flags.find(({ name }) => name === 'kubeconfig')
  const wantsPath =
    bare !== undefined && !flags.some(({ name, value }) => name === bare.name && value !== undefined)
  // In `--kubeconfig sweep`, the next word is the command.
  const next = operands.findIndex(({ index }) => wantsPath && index === bare.index + 1)
  const isPath = next > 0 || (next === 0 && !childOf(program, operands[0]?.value) && operands.length > 1)
  let path = isPath ? operands.splice(next, 1)[0] : undefined

  const flagWord = FLAG_WORDS.includes(operands[0]?.value ?? '') ? operands.shift()?.value : undefined
  let parser = program
  for (let child = childOf(parser, operands[0]?.value); child; child = childOf(parser, operands[0]?.value)) {
    parser = child
    operands.shift()
  }
  const instead = answerWithoutRunning(program, parser, { flags, operands, broken }, flagWord)
  if (instead) return instead

  // A command without operands finds its path anywhere, as in `sweep --kubeconfig --context kind PATH`.
  if (wantsPath && parser.registeredArguments.length === 0) path ??= operands.shift()
  if (bare && path) flags.push({ ...bare, value: path.value, inlineValue: true })
  const words = [...Map.groupBy(flags, ({ name }) => name)].flatMap(([name, given]) => {
    const option = parser.options.find((each) => each.name() === name)
    // Commander rejects the flag of another command, and must quote it as it was typed.
    if (!option) return given.map(({ rawName }) => rawName)
    const all = given.flatMap(({ value }) => (value === undefined ? [] : `--${name}=${value}`))
    return option.variadic ? all : (all.at(-1) ?? `--${name}`)
  })
  return { parser, words: [...words, '--', ...operands.map(({ value }) => value)] }
}

/** Handles help, the version, plugins and groups of commands. Undefined if the arguments are for `parser` to run. */
function answerWithoutRunning(
  program: Parser,
  parser: Parser,
  { flags, operands, broken }: ReturnType<typeof tokenise>,
  flagWord: string | undefined,
): Normalised | undefined {
  const has = (name: string) => flags.some((flag) => flag.name === name)
  const names = operands.map(({ value }) => value)
  const plugin = PLUGINS.find((name) => parser === program && name === names[0])
  // The flags of a plugin are unknown here, so this comes before `broken`.
  if (plugin && !has('help') && !has('version')) return { parser, words: [], plugin }
  if (broken) return { parser, words: [broken] }
  if (has('help')) return { parser, words: ['--help'] }
  if (has('version') || flagWord === 'version') return { parser: program, words: ['--version'] }

  // `import` has subcommands, and is also a command itself.
  const isOnlyGroup = parser === program || (parser.commands.length > 0 && parser.options.length === 0)
  const isUnknownTopic = isOnlyGroup && names.some((name) => !FLAG_WORDS.includes(name))
  if (flagWord === 'help' && !isUnknownTopic) return { parser, words: ['--help'] }
  const asksForHelp =
    flags.find(({ name }) => name === 'kubeconfig')?.value === undefined &&
    flags.every(({ name }) => HELP_WITHOUT_COMMAND.includes(name))
  if (parser === program && names.length === 0 && asksForHelp) return { parser, words: ['--help'] }
  return isOnlyGroup ? { parser, words: ['--', ...names] } : undefined
}

/** The flags of all commands. If a name is a switch in one command and takes a value in another, the given command decides. */
function chooseOptions(program: Parser, args: readonly string[]): readonly Option[] {
  const valuesLast = optionsOf(program).toSorted((a, b) => Number(a.required) - Number(b.required))
  const command = childOf(program, tokenise(valuesLast, args).operands[0]?.value)
  const ownSwitches = command ? optionsOf(command).filter(({ required }) => !required) : []
  return [...valuesLast, ...ownSwitches]
}

/** Splits the arguments. Of two options with one name, the last counts. `broken` is a flag that no command would accept. */
function tokenise(declared: readonly Option[], args: readonly string[]) {
  const known = new Map(declared.map((option) => [option.name(), option]))
  const types = [...known].map(([name, { required, short }]) => [
    name,
    { type: required ? 'string' : 'boolean', ...(short && { short: short.slice(1) }) },
  ])
  const options = { ...Object.fromEntries(types), help: { type: 'boolean', short: 'h' } }
  const { tokens } = parseArgs({ args: [...args], options, strict: false, tokens: true })
  const flags = tokens.filter((token) => token.kind === 'option')
  const broken = flags.find(({ name, value, inlineValue }) =>
    known.get(name)?.required
      ? value === undefined || (!inlineValue && /^-./.test(value))
      : !Object.hasOwn(options, name),
  )
  return { flags, operands: tokens.filter((token) => token.kind === 'positional'), broken: broken?.rawName }
}
