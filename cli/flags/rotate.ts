/** The flags and help of `mintonce rotate`. */
import { InvalidArgumentError, Option, type Command as Parser } from 'commander'
import { findReasonProblem } from '../../src/core/reason.ts'
import { parseDuration } from '../../src/core/text.ts'
import { isDnsSubdomain } from '../../src/k8s/names.ts'
import type { GivenServer } from '../kubectl/server/options.ts'
import type { RotateOptions } from '../rotate/rotate.ts'
import type { ClusterOptions } from '../shared/cluster/connect.ts'
import { addServerOptions, serverOf } from './server.ts'
import {
  addClusterCommand,
  addImpersonation,
  clusterOf,
  duration,
  label,
  type OnParsed,
  textThat,
} from './shared.ts'

export interface RotateCommand extends RotateOptions {
  readonly is: 'rotate'
  readonly cluster: ClusterOptions
  readonly server: GivenServer
  /** The namespace of the Login. Defaults to the context's namespace. */
  readonly namespace: string | undefined
  readonly name: string
}

const DEFAULT_TIMEOUT_MS = 600_000

const loginName = textThat(isDnsSubdomain, 'Give only the name of a Login, and its namespace with -n.')

/** Gives a bare `--wait` a value. An optional one would take the next word, such as the name of the Login. */
export const withWaitValue = (words: readonly string[]): readonly string[] =>
  words.map((word) => (word === '--wait' ? '--wait=true' : word))

/** Returns the timeout, 0 for no wait, or true for the default. */
const parseWait = (text: string): number | true =>
  text === 'true' || (parseDuration(text) === 0 ? 0 : duration(text))

function waitOption(): Option {
  const help =
    'wait until the rotation has finished and the workloads are ready, printing each step (default: 10m)'
  return Object.assign(new Option('--wait <TIME>', help).argParser(parseWait), { flags: '--wait[=TIME]' })
}

function parseReason(text: string): string {
  const problem = text.trim() ? findReasonProblem(text) : 'is empty'
  if (problem) throw new InvalidArgumentError(`It ${problem}.`)
  return text
}

export function declareRotate(program: Parser, onParsed: OnParsed<RotateCommand>): void {
  const parser = addClusterCommand(program, 'rotate', {
    summary: 'Rotate the password of an application',
    details:
      'Requests an immediate rotation of a Login. See docs/applications/logins-and-rotation.md. If the password has leaked, see docs/operations/leaked-passwords.md.',
    example: 'orders -n shop --wait',
    exitCodes: {
      0: 'Success',
      1: 'Failure or timeout. With --wait, also if a workload is down at the end',
      3: 'Rotated, but the revocation is unconfirmed, or old sessions may survive',
    },
  })
    .argument('<LOGIN>', 'name of the Login', loginName)
    .option('-n, --namespace <NAME>', 'namespace of the Login (default: from the current context)', label)
    .addOption(waitOption())
    .option(
      '--leaked',
      'revoke all accounts of the Login first, which locks the application out, then rotate and wait',
    )
    .option(
      '--reason <TEXT>',
      'with --leaked, one-line reason to record in the history of the accounts',
      parseReason,
    )
    .option('--timeout <TIME>', 'with --wait or --leaked, the same as --wait=TIME', duration)
    .option('--force', 'rotate even if the Login writes to the admin Secret of an AccountSet')

  addServerOptions(addImpersonation(parser)).action((name, flags) => {
    const { namespace, wait, leaked = false, force = false, reason, timeout } = flags
    const waits = Boolean(wait) || leaked
    if (leaked && wait === 0) parser.error('--leaked always waits: give --wait a time, or leave it out')
    if (reason !== undefined && !leaked) parser.error('--reason needs --leaked')
    if (timeout !== undefined && typeof wait === 'number')
      parser.error('give the time only once: leave out --timeout')
    if (timeout !== undefined && !waits) parser.error('--timeout needs --wait or --leaked')
    onParsed({
      is: 'rotate',
      cluster: clusterOf(flags),
      server: serverOf(flags),
      namespace,
      name,
      isLeaked: leaked,
      force,
      reason,
      timeoutMs: waits ? (timeout ?? (typeof wait === 'number' ? wait : DEFAULT_TIMEOUT_MS)) : undefined,
    })
  })
}
