/**
 * Validates the arguments of `kubectl mint` and `kubectl revoke`, and turns them into the command that `run.ts` runs.
 * `flags.ts` declares the flags, and `args.ts` splits the arguments. Each `wrong…` function returns a usage error, or
 * undefined if its part of the command line is valid.
 */
import { isName } from '../../src/client/address.ts'
import type { Issued, Preconditions } from '../../src/client/client.ts'
import { findReasonProblem } from '../../src/core/reason.ts'
import { parseDuration } from '../../src/core/text.ts'
import type { Forward } from '../shared/k8s/node-route.ts'
import { type Args, oneOf, readArgs, type Values } from './args.ts'
import { DEFAULT_WAIT, flagsOf, KUBECTL_FLAGS, type PluginVerb, SERVER_FLAGS } from './flags.ts'
import { FORMATS } from './output.ts'
import {
  countNamesNeeded,
  type Named,
  namesIn,
  type Subject,
  subjectIn,
  wrongSelection,
} from './selection.ts'
import type { GivenServer } from './server/options.ts'

export type PluginCommand =
  { readonly is: 'help' | 'version' } | Mistake | Issue | Several | RevokeAll | Unnamed

/** A usage error. */
interface Mistake {
  readonly is: 'mistake'
  readonly message: string
  /** Set if the only mistake of `kubectl revoke` is a name that may be a database username. */
  readonly username?: Pick<Issue, 'name' | 'target' | 'timeoutMs'>
}

/** A request to mint or revoke. */
export interface Issue {
  readonly is: 'issue'
  readonly verb: PluginVerb
  readonly name: string
  readonly target: KubectlScope
  /** Formats the response. Undefined unless `-o` or `--to-file` selects a format. */
  readonly render: ((issued: Issued) => string) | undefined
  /** Whether the account's address must be fetched before minting, which is the case for `-o uri` without `--template`. */
  readonly needsAddress: boolean
  readonly preconditions: Preconditions
  readonly dryRun: boolean
  readonly force: boolean
  readonly parallel: boolean
  readonly reason: string | undefined
  /** The value of `--request-timeout`. Undefined means no timeout. */
  readonly timeoutMs: number | undefined
  /** How long to wait for the engine to apply the change. Undefined means not to wait. */
  readonly waitMs: number | undefined
  /** Whether `--wait` was given. A change that nobody can confirm is then a failure. */
  readonly isWaitExplicit: boolean
  readonly expirationSeconds: number | undefined
  /**
   * Where the password goes: to a file, a Secret, or a command or `--hold`. At most one of these three fields is set.
   * Without them, the password goes to standard output.
   */
  readonly toFile: string | undefined
  readonly toSecret: string | undefined
  readonly run: Run | undefined
}

/** `kubectl revoke` with more than one name. */
export interface Several extends Omit<Issue, 'is' | 'name'> {
  readonly is: 'several'
  readonly names: readonly Named[]
}

/** `kubectl revoke --person`, `--everyone` or `--account-set`. */
export interface RevokeAll
  extends Pick<Issue, 'target' | 'dryRun' | 'force' | 'reason' | 'timeoutMs' | 'waitMs' | 'isWaitExplicit'> {
  readonly is: 'revoke-all'
  readonly subject: Subject
  /** Whether to block the person first. */
  readonly block: boolean
  readonly allNamespaces: boolean
}

/** `kubectl mint` without a name. */
export interface Unnamed extends Pick<Issue, 'target' | 'timeoutMs'> {
  readonly is: 'unnamed'
  /** Whether a flag that does not apply to listing was given, which suggests that the name was left out by mistake. */
  readonly needsName: boolean
  readonly allNamespaces: boolean
}

/** The command after `--`, or `--hold`, and its flags. */
export interface Run {
  /** The program and its arguments. Empty with `--hold`. */
  readonly argv: readonly string[]
  readonly hold: boolean
  /** The value of `--local-port`, which sets the local port of the tunnel. */
  readonly localPort: number | undefined
  readonly prefix: string
  readonly forward: Forward | undefined
  readonly keep: boolean
}

export interface KubectlScope {
  readonly namespace: string | undefined
  readonly group: string | undefined
  /** The flags that are passed on to kubectl. */
  readonly flags: readonly string[]
  readonly server: GivenServer
}

const SHORTEST_TTL_SECONDS = 10

/** Parses the arguments after `kubectl mint`. Usage errors are returned, not thrown. */
export function parsePluginArguments(verb: PluginVerb, args: readonly string[]): PluginCommand {
  const given = readArgs(verb, args)
  if (typeof given === 'string') return { is: 'mistake', message: given }
  const { values, argv } = given
  if (values.has('help')) return { is: 'help' }
  if (values.has('version')) return { is: 'version' }
  // An empty shell variable must not turn a command into a printed password.
  if (verb === 'mint' && args.at(-1) === '--' && argv.length === 0)
    return { is: 'mistake', message: 'no command follows "--"' }
  const message = usageError(verb, given)
  if (message === undefined) return toCommand(verb, given)
  const username = verb === 'revoke' && findUsername(given)
  return { is: 'mistake', message, ...(username && { username }) }
}

/** Returns the name and its target, if the command line would be valid with a Credential's name in its place. */
function findUsername(given: Args): Mistake['username'] {
  const { values, positionals } = given
  const [name = '', ...more] = positionals
  if (!/^\w[\w.@-]*$/.test(name) || values.has('everyone') || more.length > 0) return undefined
  if (usageError('revoke', { ...given, positionals: ['name'] })) return undefined
  return { name, target: targetIn(values), timeoutMs: durationIn(values, 'request-timeout') }
}

function toCommand(verb: PluginVerb, given: Args): Issue | Several | RevokeAll | Unnamed {
  const { values, positionals, argv } = given
  const names = namesIn(verb, given)
  const name = names[0]?.name ?? ''
  const target = targetIn(values)
  // The namespace of the flag or the context is needed only for a name without one.
  const namespace =
    (names.find((each) => each.namespace === undefined) ?? names[0])?.namespace ?? target.namespace
  const shared = {
    target: { ...target, namespace },
    force: values.has('force'),
    dryRun: isDryRun(values),
    reason: last(values, 'reason'),
    timeoutMs: durationIn(values, 'request-timeout'),
    waitMs: values.has('wait') ? durationIn(values, 'wait') : parseDuration(DEFAULT_WAIT),
    isWaitExplicit: values.has('wait'),
  }
  const subject = subjectIn(given, name)
  const allNamespaces = values.has('all-namespaces')
  if (subject) return { is: 'revoke-all', ...shared, subject, allNamespaces, block: values.has('block') }
  if (positionals.length === 0) {
    const needsName = [...values.keys()].some((flag) => !isForListing(flag))
    return { is: 'unnamed', target: shared.target, timeoutMs: shared.timeoutMs, allNamespaces, needsName }
  }
  const format = FORMATS[last(values, 'output') ?? (values.has('to-file') ? 'password' : '')]
  const run = hasSession(given)
    ? {
        argv,
        hold: values.has('hold'),
        localPort: parsePort(last(values, 'local-port')),
        prefix: last(values, 'prefix') ?? 'DB_',
        forward: parseForward(last(values, 'forward')),
        keep: values.has('keep'),
      }
    : undefined
  const [resourceVersion, uid, id] = ['resource-version', 'uid', 'id'].map((flag) => last(values, flag))
  return {
    ...(names.length > 1 ? { is: 'several', names } : { is: 'issue', name }),
    verb,
    ...shared,
    render: format && ((issued) => format.render(issued, format.flag && last(values, format.flag.name))),
    needsAddress: last(values, 'output') === 'uri' && !values.has('template'),
    preconditions: { ...(resourceVersion && { resourceVersion }), ...(uid && { uid }), ...(id && { id }) },
    parallel: values.has('parallel'),
    expirationSeconds: ttlSeconds(values),
    toFile: last(values, 'to-file'),
    toSecret: last(values, 'to-secret'),
    run,
  }
}

/**
 * Reads the target from an unfinished command line, for completion. Returns undefined if the line cannot be parsed, or
 * takes no further name.
 */
export function targetSoFar(verb: PluginVerb, args: readonly string[]): KubectlScope | undefined {
  const given = readArgs(verb, args)
  if (typeof given === 'string') return undefined
  const { values, positionals } = given
  const isFull = positionals.length > 0 && (verb === 'mint' || values.has('everyone'))
  return isFull || values.has('person') || values.has('account-set') ? undefined : targetIn(values)
}

const isForListing = (flag: string): boolean =>
  ['namespace', 'all-namespaces', 'group', 'request-timeout'].includes(flag) ||
  [...KUBECTL_FLAGS, ...SERVER_FLAGS].some(({ name }) => name === flag)

const last = (values: Values, name: string): string | undefined => values.get(name)?.at(-1)

const targetIn = (values: Values): KubectlScope => ({
  namespace: last(values, 'namespace'),
  group: last(values, 'group'),
  flags: KUBECTL_FLAGS.flatMap(({ name }) => (values.get(name) ?? []).map((value) => `--${name}=${value}`)),
  server: {
    url: last(values, 'server'),
    tokenFile: last(values, 'token-file'),
    tokenCommand: last(values, 'token-command'),
    caFile: last(values, 'ca-file'),
  },
})

const FORWARD = /^((?:[a-z.]+\/)?[a-z0-9][a-z0-9.-]*):(?:(\d*):)?([a-z0-9][a-z0-9-]*)$/
const HIGHEST_PORT = 65_535

/** Parses the value of `--forward`. Returns undefined if it is missing or invalid. */
function parseForward(text = ''): Forward | undefined {
  const [, resource, local = '', port] = FORWARD.exec(text) ?? []
  const localPort = Number(local)
  return resource && port && localPort <= HIGHEST_PORT ? { text, resource, localPort, port } : undefined
}

/** Parses a port number from 1 to 65535. Returns undefined if it is missing or invalid. */
function parsePort(text = ''): number | undefined {
  return /^[1-9]\d*$/.test(text) && Number(text) <= HIGHEST_PORT ? Number(text) : undefined
}

/** Whether the plugin keeps running until the password is no longer needed. */
const hasSession = ({ values, argv }: Args): boolean => argv.length > 0 || values.has('hold')

const isDryRun = (values: Values): boolean => last(values, 'dry-run') === 'server'

/** The longest delay that `setTimeout` supports, about 24 days. */
const LONGEST_MS = 2 ** 31 - 1

/** Returns the duration of a flag in milliseconds: undefined for zero or a missing flag, and `NaN` for an invalid value. */
function durationIn(values: Values, flag: string): number | undefined {
  const milliseconds = parseDuration(last(values, flag) ?? '0')
  return milliseconds === 0 ? undefined : Math.min(Math.ceil(milliseconds), LONGEST_MS)
}

function ttlSeconds(values: Values): number | undefined {
  const ttl = last(values, 'ttl')
  return ttl === undefined ? undefined : Math.floor(parseDuration(ttl) / 1000)
}

function usageError(verb: PluginVerb, given: Args): string | undefined {
  const { values, positionals } = given
  // An unset shell variable must not silently drop a namespace, a precondition or an impersonation.
  for (const [name, texts] of values) if (texts.some((text) => !text.trim())) return `--${name} is empty`
  for (const { name, values: allowed } of flagsOf(verb)) {
    const value = last(values, name)
    if (allowed && value && !allowed.includes(value))
      return `--${name} is ${oneOf(allowed)}, not ${JSON.stringify(value)}`
  }
  if (
    values.has('wait') &&
    positionals.length > countNamesNeeded(given) &&
    positionals.some((each) => parseDuration(each) >= 0)
  ) {
    return '--wait takes its time after "=": --wait=30s or --wait=0'
  }
  const badTime = ['request-timeout', 'wait'].find((flag) => Number.isNaN(durationIn(values, flag)))
  if (badTime) return `--${badTime} must be a duration: 30, 30s, 1m30s`
  const ttl = ttlSeconds(values) ?? SHORTEST_TTL_SECONDS
  if (!Number.isSafeInteger(ttl) || ttl < SHORTEST_TTL_SECONDS)
    return '--ttl must be a duration of 10s or more, in s, m, h or d: 90s, 15m, 8h, 3d'
  const reasonProblem = findReasonProblem(last(values, 'reason') ?? '')
  if (reasonProblem) return `--reason ${reasonProblem}`
  return (
    wrongAllNamespaces(verb, given) ??
    wrongSelection(verb, given) ??
    wrongTarget(values) ??
    wrongDestination(given) ??
    wrongLocalPort(given) ??
    wrongOutput(given) ??
    wrongImpersonation(values)
  )
}

function wrongAllNamespaces(verb: PluginVerb, { values, positionals }: Args): string | undefined {
  if (!values.has('all-namespaces')) return undefined
  if (verb === 'revoke') return values.has('person') ? undefined : '-A requires --person'
  return positionals.length > 0
    ? '-A only lists what you can mint: to mint, give the namespace with -n'
    : undefined
}

function wrongTarget(values: Values): string | undefined {
  const { namespace, group } = targetIn(values)
  if (namespace && (namespace.includes('.') || !isName(namespace)))
    return `${JSON.stringify(namespace)} is not a valid namespace`
  return group && !isName(group) ? `${JSON.stringify(group)} is not a valid API group` : undefined
}

function wrongDestination(given: Args): string | undefined {
  const { values, argv } = given
  const chosen = ['to-file', 'to-secret', 'hold']
    .filter((name) => values.has(name))
    .map((name) => `--${name}`)
  if (argv.length > 0) chosen.push('a command')
  if (chosen.length > 1) return `the password goes to one place: choose ${oneOf(chosen)}`
  if (values.has('output') && values.has('hold'))
    return '--hold prints the credentials in a fixed format: leave out -o'
  if (values.has('output') && chosen.length > 0 && !values.has('to-file'))
    return `nothing is printed with ${chosen[0]}: leave out -o`
  const stray = ['forward', 'keep', 'local-port'].find((name) => values.has(name) && !hasSession(given))
  if (stray) return `--${stray} requires a command or --hold: kubectl mint NAME [options] -- psql`
  if (last(values, 'to-file') === '-') return '--to-file needs a file: for standard output, use only -o'
  const [forward, secret] = [last(values, 'forward'), last(values, 'to-secret')]
  if (forward && !parseForward(forward))
    return `--forward must be TYPE/NAME:PORT, such as svc/orders-rw:5432. A local port, up to ${HIGHEST_PORT}, goes first: svc/orders-rw:15432:5432`
  if (secret && !isName(secret)) return `--to-secret: ${JSON.stringify(secret)} is not a valid name`
  return secret?.endsWith('.account')
    ? '--to-secret: an account\'s Secret must never hold a password: choose a name without ".account"'
    : undefined
}

function wrongLocalPort({ values }: Args): string | undefined {
  if (!values.has('local-port')) return undefined
  if (!parsePort(last(values, 'local-port'))) return `--local-port must be a number from 1 to ${HIGHEST_PORT}`
  const hasTwo = parseForward(last(values, 'forward'))?.localPort
  return hasTwo ? '--forward has a local port too: leave out one of them' : undefined
}

function wrongOutput({ values, argv }: Args): string | undefined {
  // A command gets the variables of `-o env`.
  const chosen = last(values, 'output') ?? (argv.length > 0 ? 'env' : '')
  for (const [name, { flag }] of Object.entries(FORMATS)) {
    if (flag && values.has(flag.name) && name !== chosen) return `--${flag.name} requires -o ${name}`
  }
  const format = FORMATS[chosen]
  const isPrinted = argv.length === 0 && !values.has('to-file')
  if (format && isPrinted && isDryRun(values) && !format.worksWithoutPassword) {
    return `a dry run shows no password: -o ${chosen} has nothing to print`
  }
  return format?.check?.(format.flag && last(values, format.flag.name))
}

/**
 * Returns a usage error if an impersonation flag is given without `--as`, or has a control character. The values become
 * HTTP headers, which cannot carry control characters.
 */
function wrongImpersonation(values: Values): string | undefined {
  const flags = ['as', 'as-group', 'as-uid', 'as-user-extra']
  const broken = flags.find((name) => values.get(name)?.some((text) => /\p{Cc}/u.test(text)))
  if (broken !== undefined) return `--${broken} has a control character`
  const withoutUser = flags.find((name) => values.has(name) && !values.has('as'))
  return withoutUser === undefined ? undefined : `--${withoutUser} requires --as`
}
