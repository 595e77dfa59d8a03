/** Shared by all command declarations: the help format, common flags and value parsers. */
import { InvalidArgumentError, Option, type Command as Parser } from 'commander'
import { parseDuration } from '../../src/core/text.ts'
import { isDnsLabel } from '../../src/k8s/names.ts'
import type { ClusterOptions } from '../shared/cluster/connect.ts'

/** Receives the parsed command. */
export type OnParsed<Command> = (command: Command) => void

export const RUNS_IN_POD =
  'Without --kubeconfig or --context, the command authenticates as the ServiceAccount of its pod.'
export const READS_SETTINGS =
  'This command reads the same environment variables as the mint service. See docs/reference/configuration.md.'

interface Help {
  /** What the command does, in one line without a period, for the list of commands. */
  readonly summary: string
  readonly details?: string
  /** The arguments that follow the command's name in the example. */
  readonly example: string
  /** The meaning of each exit code. Code 2 is added unless it is listed. */
  readonly exitCodes?: Readonly<Record<number, string>>
}

export function addCommand(parent: Parser, name: string, help: Help): Parser {
  const { summary, details, exitCodes = { 0: 'Success', 1: 'Failure' } } = help
  const exitCodeLines = Object.entries({ 2: 'Invalid command line', ...exitCodes }).map(
    ([code, meaning]) => `  ${code.padEnd(3)}  ${meaning}`,
  )
  const example = ['mintonce', parent.parent && parent.name(), name, help.example].filter(Boolean).join(' ')
  return parent
    .command(name)
    .summary(summary)
    .description(details ? `${summary}.\n\n${details}` : summary)
    .addHelpText('after', `\nExample:\n  ${example}\n\nExit codes:\n${exitCodeLines.join('\n')}`)
}

/** Adds a command that takes `--kubeconfig` and `--context`. */
export const addClusterCommand = (parent: Parser, name: string, help: Help): Parser =>
  addCommand(parent, name, help)
    .option('--kubeconfig [PATH]', 'path to the kubeconfig file; omit PATH to use the same file as kubectl')
    .option('--context <NAME>', 'kubeconfig context to use instead of the current context')

/** A header carries the name, and an unset shell variable must not silently drop the impersonation. */
const identity = (text: string): string =>
  textThat((each) => each.trim() !== '' && !/\p{Cc}/u.test(each), 'Give a name.')(text)

/** Adds `--as` and `--as-group`, which `clusterOf` reads. */
export const addImpersonation = (parser: Parser): Parser =>
  parser
    .option('--as <USER>', 'username to impersonate', identity)
    .option(
      '--as-group <GROUP>',
      'with --as, group to impersonate (can be repeated)',
      (group, before: string[] = []) => [...before, identity(group)],
    )
    .hook('preAction', () => {
      const { as, asGroup } = parser.opts<ClusterFlags>()
      if (asGroup && !as) parser.error('--as-group requires --as')
    })

interface ClusterFlags {
  readonly kubeconfig?: string | true
  readonly context?: string
  readonly as?: string
  readonly asGroup?: readonly string[]
}

export const clusterOf = ({ kubeconfig, context, as, asGroup = [] }: ClusterFlags): ClusterOptions => ({
  path: kubeconfig === true ? undefined : kubeconfig,
  context,
  ...(as && { impersonate: { as, 'as-groups': asGroup } }),
})

/** Returns the cluster that `--kubeconfig` and `--context` select, or undefined if neither flag is given. */
export const clusterIfNamed = (flags: ClusterFlags): ClusterOptions | undefined =>
  (flags.kubeconfig ?? flags.context) === undefined ? undefined : clusterOf(flags)

export const outputOption = (): Option =>
  new Option('-o, --output <FORMAT>', 'output format').choices(['table', 'json']).default('table')

/** Collects the values of a flag that can be repeated. An option with its own `argParser` must do that itself. */
export const repeatable = (option: Option): Option =>
  option.argParser((value, before: string[] = []) => [...before, value])

/** Returns a parser that accepts a value unchanged, or rejects it with the advice. */
export const textThat = (isValid: (text: string) => boolean, advice: string) => (text: string) => {
  if (!isValid(text)) throw new InvalidArgumentError(advice)
  return text
}

export const label = textThat(isDnsLabel, 'Give one name, of lower-case letters, digits and "-".')

export const integer = (min: number, max: number) => (text: string) => {
  const number = Number(text)
  if (/^\d+$/.test(text) && number >= min && number <= max) return number
  throw new InvalidArgumentError(`Give a number from ${min} to ${max}.`)
}

/** Parses a duration from 1s to 24h into milliseconds. */
export function duration(text: string): number {
  const milliseconds = parseDuration(text)
  if (milliseconds >= 1000 && milliseconds <= 86_400_000) return milliseconds
  throw new InvalidArgumentError('Give a duration from 1s to 24h.')
}
