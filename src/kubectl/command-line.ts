import { parseArgs } from 'node:util'
import { isName } from '../client/address.ts'
import type { Issued, Preconditions } from '../client/client.ts'
import { parseDuration } from '../core/text.ts'
import { type Flag, flagsOf, KUBECTL_FLAGS, type Verb } from './flags.ts'
import { FORMATS } from './output.ts'

export type Command =
  | { readonly is: 'help' | 'version' }
  | { readonly is: 'mistake'; readonly message: string }
  | Issue

/** A request to mint or revoke. */
export interface Issue {
  readonly is: 'issue'
  readonly verb: Verb
  readonly name: string
  readonly target: Target
  /** Undefined without `-o`. */
  readonly render: ((issued: Issued) => string) | undefined
  readonly preconditions: Preconditions
  readonly dryRun: boolean
  readonly force: boolean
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

/** Flag values by flag name. As in kubectl, the last value wins. */
type Values = ReadonlyMap<string, readonly string[]>

interface Args {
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
  const message = usageError(verb, given)
  if (message !== undefined) return { is: 'mistake', message }
  const format = FORMATS[last(values, 'output') ?? '']
  const [resourceVersion, uid] = [last(values, 'resource-version'), last(values, 'uid')]
  return {
    is: 'issue',
    verb,
    name: nameIn(positionals[0] ?? ''),
    target: targetIn(values),
    render: format && ((issued) => format.render(issued, format.flag && last(values, format.flag.name))),
    preconditions: { ...(resourceVersion && { resourceVersion }), ...(uid && { uid }) },
    dryRun: isDryRun(values),
    force: values.has('force'),
    timeoutMs: durationIn(values, 'request-timeout'),
    waitMs: durationIn(values, 'wait'),
  }
}

/** Reads the target from an unfinished command line, for completion. Undefined if it already has a name. */
export function targetSoFar(verb: Verb, args: readonly string[]): Target | undefined {
  const given = readArgs(flagsOf(verb), args)
  return typeof given === 'string' || given.positionals.length > 0 ? undefined : targetIn(given.values)
}

function readArgs(flags: readonly Flag[], args: readonly string[]): Args | string {
  const options = Object.fromEntries(
    flags.map(({ name, short, value }) => [
      name,
      { type: value ? 'string' : 'boolean', multiple: true, ...(short && { short }) } as const,
    ]),
  )
  try {
    const { values, positionals } = parseArgs({
      args: normalise(flags, args),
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
  const [, first, alias = first] =
    /^Option '(-[a-z-]+)(?:, (-[a-z-]+))?.*' argument (?:missing|is ambiguous)/.exec(message) ?? []
  const flag = flags.find(({ name, short }) => alias === `--${name}` || alias === `-${short}`)
  if (flag === undefined) return undefined
  const { name, value = '', values = [value] } = flag
  return `--${name} needs a value: ${oneOf(values.map((each) => `--${name}=${each}`))}`
}

const oneOf = (texts: readonly string[]): string => texts.join(', ').replace(/, (?=[^,]*$)/, ' or ')

/** kubectl accepts `-n=ns` for `-n ns`, and flags with an optional value; `parseArgs` does not. */
function normalise(flags: readonly Flag[], args: readonly string[]): string[] {
  const end = args.indexOf('--')
  return args.flatMap((arg, index) => {
    if (end >= 0 && index > end) return [arg]
    const implied = flags.find(({ name }) => arg === `--${name}`)?.implied
    if (implied) return [`${arg}=${implied}`]
    return /^-[a-z]=/.test(arg) ? [arg.slice(0, 2), arg.slice(3)] : [arg]
  })
}

const last = (values: Values, name: string): string | undefined => values.get(name)?.at(-1)

/** Strips the prefix that `kubectl get credentials -o name` prints. */
const nameIn = (given: string): string => given.replace(/^credentials?(\.[a-z0-9.-]+)?\//, '')

const targetIn = (values: Values): Target => ({
  namespace: last(values, 'namespace'),
  group: last(values, 'group'),
  flags: KUBECTL_FLAGS.flatMap(({ name }) => (values.get(name) ?? []).map((value) => `--${name}=${value}`)),
})

const isDryRun = (values: Values): boolean => last(values, 'dry-run') === 'server'

/** The longest delay that `setTimeout` supports, about 24 days. */
const LONGEST_MS = 2 ** 31 - 1

/** Undefined for zero or a missing flag, `NaN` for an invalid duration. */
function durationIn(values: Values, flag: string): number | undefined {
  const milliseconds = parseDuration(last(values, flag) ?? '0')
  return milliseconds === 0 ? undefined : Math.min(Math.ceil(milliseconds), LONGEST_MS)
}

function usageError(verb: Verb, { values, positionals }: Args): string | undefined {
  // An unset shell variable must not silently drop a namespace, a precondition or an impersonation.
  for (const [name, texts] of values) if (texts.some((text) => !text.trim())) return `--${name} is empty`
  for (const { name, values: allowed } of flagsOf(verb)) {
    const value = last(values, name)
    if (allowed && value && !allowed.includes(value))
      return `--${name} is ${oneOf(allowed)}, not ${JSON.stringify(value)}`
  }
  if (values.has('wait') && positionals.length > 1 && positionals.some((each) => parseDuration(each) > 0)) {
    return '--wait takes its time after "=": --wait=30s'
  }
  const badTime = ['request-timeout', 'wait'].find((flag) => Number.isNaN(durationIn(values, flag)))
  if (badTime) return `--${badTime} must be a duration: 30, 30s, 1m30s`
  return wrongName(positionals) ?? wrongTarget(values) ?? wrongOutput(values) ?? wrongImpersonation(values)
}

function wrongName([name, ...more]: readonly string[]): string | undefined {
  if (name === undefined) return 'a credential is missing: give its name, such as postgres-orders.web'
  if (more.length > 0) return `one credential at a time: ${JSON.stringify(more[0])} is one too many`
  return isName(nameIn(name))
    ? undefined
    : `${JSON.stringify(name)} is not a valid name: use lower-case letters, digits, "-" and "."`
}

function wrongTarget(values: Values): string | undefined {
  const { namespace, group } = targetIn(values)
  if (namespace && (namespace.includes('.') || !isName(namespace)))
    return `${JSON.stringify(namespace)} is not a valid namespace`
  return group && !isName(group) ? `${JSON.stringify(group)} is not a valid API group` : undefined
}

function wrongOutput(values: Values): string | undefined {
  const chosen = last(values, 'output') ?? ''
  for (const [name, { flag }] of Object.entries(FORMATS)) {
    if (flag && values.has(flag.name) && name !== chosen) return `--${flag.name} requires -o ${name}`
  }
  const format = FORMATS[chosen]
  if (format && isDryRun(values) && !format.worksWithoutPassword) {
    return `a dry run shows no password: -o ${chosen} has nothing to print`
  }
  return format?.check?.(format.flag && last(values, format.flag.name))
}

/** These values become HTTP headers, which cannot carry control characters. */
function wrongImpersonation(values: Values): string | undefined {
  const flags = ['as', 'as-group', 'as-uid', 'as-user-extra']
  const broken = flags.find((name) => values.get(name)?.some((text) => /\p{Cc}/u.test(text)))
  if (broken !== undefined) return `--${broken} has a control character`
  const withoutUser = flags.find((name) => values.has(name) && !values.has('as'))
  return withoutUser === undefined ? undefined : `--${withoutUser} requires --as`
}
