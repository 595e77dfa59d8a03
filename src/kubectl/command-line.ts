import { parseArgs } from 'node:util'
import { isName } from '../client/address.ts'
import { parseDuration } from '../core/text.ts'
import { type Flag, flagsOf, KUBECTL_FLAGS, type Verb } from './flags.ts'
import { parseTemplate, type Template } from './template.ts'

export type Command =
  | { readonly is: 'help' | 'version' }
  | { readonly is: 'mistake'; readonly message: string }
  | Issue

/** A request to mint or revoke. */
export interface Issue {
  readonly is: 'issue'
  readonly name: string
  readonly target: Target
  readonly output: Output
  readonly preconditions: { readonly resourceVersion?: string; readonly uid?: string }
  readonly dryRun: boolean
  /** Undefined means no timeout. */
  readonly timeoutMs: number | undefined
  /** Undefined means not to wait for the engine. */
  readonly waitMs: number | undefined
}

export interface Target {
  readonly namespace: string | undefined
  readonly group: string | undefined
  /** The flags that are passed on to kubectl. */
  readonly flags: readonly string[]
}

export type Output =
  | { readonly as: 'text' | 'json' | 'password' }
  | { readonly as: 'env'; readonly prefix: string }
  | { readonly as: 'uri'; readonly template: Template }

/** Flag values by flag name. As in kubectl, the last value wins. */
type Values = ReadonlyMap<string, readonly string[]>

interface Given {
  readonly values: Values
  readonly positionals: readonly string[]
}

/** Parses the arguments after `kubectl mint`. Usage errors are returned, not thrown. */
export function parseCommandLine(verb: Verb, args: readonly string[]): Command {
  const given = readArgs(flagsOf(verb), args)
  if (typeof given === 'string') return { is: 'mistake', message: given }
  const { values, positionals } = given
  if (values.has('help')) return { is: 'help' }
  if (values.has('version')) return { is: 'version' }
  const message = mistakes(verb, given).find((each) => each !== undefined)
  if (message !== undefined) return { is: 'mistake', message }
  return {
    is: 'issue',
    name: nameIn(positionals[0] ?? ''),
    target: targetIn(values),
    output: outputIn(values),
    preconditions: {
      ...entry('resourceVersion', last(values, 'resource-version')),
      ...entry('uid', last(values, 'uid')),
    },
    dryRun: isDryRun(values),
    timeoutMs: durationIn(values, 'request-timeout'),
    waitMs: durationIn(values, 'wait'),
  }
}

/** Reads the target from an unfinished command line, for completion. */
export function targetSoFar(verb: Verb, args: readonly string[]): Target | undefined {
  const given = readArgs(flagsOf(verb), args)
  return typeof given === 'string' ? undefined : targetIn(given.values)
}

/** Counts the positional arguments. Undefined if the flags cannot be parsed. */
export function countNames(verb: Verb, args: readonly string[]): number | undefined {
  const given = readArgs(flagsOf(verb), args)
  return typeof given === 'string' ? undefined : given.positionals.length
}

function readArgs(flags: readonly Flag[], args: readonly string[]): Given | string {
  const options = Object.fromEntries(
    flags.map(({ name, short, value }) => [
      name,
      {
        type: value === undefined ? ('boolean' as const) : ('string' as const),
        multiple: true,
        ...(short === undefined ? {} : { short }),
      },
    ]),
  )
  try {
    const { values, positionals } = parseArgs({
      args: spelledOut(flags, args),
      options,
      allowPositionals: true,
    })
    const texts = Object.entries(values).map(([name, given]) => [name, [given].flat().map(String)] as const)
    return { values: new Map(texts), positionals }
  } catch (error) {
    const message = error instanceof Error ? error.message : 'not understood'
    return missingValue(flags, message) ?? message.split(/[.\n]\s/, 1)[0] ?? ''
  }
}

/** Rewords the error of `parseArgs` for a flag without its value. */
function missingValue(flags: readonly Flag[], message: string): string | undefined {
  const [, said, alias = said] =
    /^Option '(-[a-z-]+)(?:, (-[a-z-]+))?.*' argument (?:missing|is ambiguous)/.exec(message) ?? []
  const flag = flags.find(({ name, short }) => alias === `--${name}` || alias === `-${short}`)
  if (flag === undefined) return undefined
  const { name, value = '', values = [value] } = flag
  return `--${name} needs a value: ${oneOf(values.map((each) => `--${name}=${each}`))}`
}

const oneOf = (texts: readonly string[]): string => texts.join(', ').replace(/, (?=[^,]*$)/, ' or ')

/** kubectl accepts `-n=ns` for `-n ns`, and flags with an optional value; `parseArgs` does not. */
function spelledOut(flags: readonly Flag[], args: readonly string[]): string[] {
  const end = args.indexOf('--')
  return args.flatMap((arg, index) => {
    if (end >= 0 && index > end) return [arg]
    const implied = flags.find(({ name }) => arg === `--${name}`)?.implied
    if (implied) return [`${arg}=${implied}`]
    return /^-[a-z]=/.test(arg) ? [arg.slice(0, 2), arg.slice(3)] : [arg]
  })
}

const last = (values: Values, name: string): string | undefined => values.get(name)?.at(-1)

const entry = <K extends string>(key: K, value: string | undefined) =>
  (value === undefined ? {} : { [key]: value }) as { readonly [P in K]?: string }

/** Strips the prefix that `kubectl get credentials -o name` prints. */
const nameIn = (given: string): string => given.replace(/^credentials?(\.[a-z0-9.-]+)?\//, '')

const targetIn = (values: Values): Target => ({
  namespace: last(values, 'namespace'),
  group: last(values, 'group'),
  flags: KUBECTL_FLAGS.flatMap(({ name }) => (values.get(name) ?? []).map((value) => `--${name}=${value}`)),
})

function outputIn(values: Values): Output {
  const as = last(values, 'output')
  const template = parseTemplate(last(values, 'template') ?? '')
  if (as === 'uri' && typeof template !== 'string') return { as, template }
  if (as === 'env') return { as, prefix: last(values, 'prefix') ?? 'DB_' }
  return { as: as === 'json' || as === 'password' ? as : 'text' }
}

const isDryRun = (values: Values): boolean => last(values, 'dry-run') === 'server'

/** The longest delay that `setTimeout` supports, about 24 days. */
const LONGEST_MS = 2 ** 31 - 1

/** Undefined for zero or a missing flag, `NaN` for an invalid duration. */
function durationIn(values: Values, flag: string): number | undefined {
  const milliseconds = parseDuration(last(values, flag) ?? '0')
  return milliseconds === 0 ? undefined : Math.min(Math.ceil(milliseconds), LONGEST_MS)
}

/** Only the first mistake is reported. */
const mistakes = (verb: Verb, { values, positionals }: Given): readonly (string | undefined)[] => [
  // An unset shell variable must not silently drop a namespace, a precondition or an impersonation.
  ...[...values].map(([name, given]) =>
    given.some((text) => !text.trim()) ? `--${name} is empty` : undefined,
  ),
  ...flagsOf(verb).map((flag) => wrongValue(flag, last(values, flag.name))),
  values.has('wait') && positionals.length > 1 && positionals.some((each) => parseDuration(each) > 0)
    ? '--wait takes its time after "=": --wait=30s'
    : undefined,
  wrongName(positionals),
  wrongNamespace(last(values, 'namespace')),
  wrongOutput(values),
  wrongImpersonation(values),
  wrongGroup(last(values, 'group')),
  ...['request-timeout', 'wait'].map((flag) =>
    Number.isNaN(durationIn(values, flag)) ? `--${flag} must be a duration: 30, 30s, 1m30s` : undefined,
  ),
]

function wrongName([name, ...more]: readonly string[]): string | undefined {
  if (name === undefined) return 'a credential is missing: give its name, such as postgres-orders.web'
  if (more.length > 0) return `one credential at a time: ${JSON.stringify(more[0])} is one too many`
  return isName(nameIn(name))
    ? undefined
    : `${JSON.stringify(name)} is not a valid name: use lower-case letters, digits, "-" and "."`
}

const wrongValue = ({ name, values }: Flag, given: string | undefined): string | undefined =>
  values === undefined || given === undefined || values.includes(given)
    ? undefined
    : `--${name} is ${oneOf(values)}, not ${JSON.stringify(given)}`

const wrongNamespace = (namespace: string | undefined): string | undefined =>
  namespace === undefined || (isName(namespace) && !namespace.includes('.'))
    ? undefined
    : `${JSON.stringify(namespace)} is not a valid namespace`

const wrongGroup = (group: string | undefined): string | undefined =>
  group === undefined || isName(group) ? undefined : `${JSON.stringify(group)} is not a valid API group`

function wrongOutput(values: Values): string | undefined {
  const as = last(values, 'output')
  const template = last(values, 'template')
  const prefix = last(values, 'prefix')
  if (template !== undefined && as !== 'uri') return '--template requires -o uri'
  if (prefix !== undefined && as !== 'env') return '--prefix requires -o env'
  if (prefix !== undefined && !/^[A-Za-z_][A-Za-z0-9_]*$/.test(prefix)) {
    return `--prefix ${JSON.stringify(prefix)} is not a valid start of a variable name`
  }
  if (isDryRun(values) && as !== undefined && as !== 'json') {
    return `a dry run shows no password: -o ${as} has nothing to print`
  }
  if (as !== 'uri') return undefined
  if (template === undefined)
    return "-o uri needs --template 'postgresql://{username}:{password}@host:5432/db'"
  const parsed = parseTemplate(template)
  return typeof parsed === 'string' ? `--template: ${parsed}` : undefined
}

/** These values become HTTP headers, which cannot carry control characters. */
function wrongImpersonation(values: Values): string | undefined {
  const flags = ['as', 'as-group', 'as-uid', 'as-user-extra']
  const broken = flags.find((name) => values.get(name)?.some((text) => /\p{Cc}/u.test(text)))
  if (broken !== undefined) return `--${broken} has a control character`
  const lonely = flags.find((name) => values.has(name) && !values.has('as'))
  return lonely === undefined ? undefined : `--${lonely} requires --as`
}
