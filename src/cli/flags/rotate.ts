/** The flags and help of `mintonce rotate`. */
import type { Command as Parser } from 'commander'
import type { ClusterOptions } from '../../cluster/connect.ts'
import { isDnsSubdomain } from '../../k8s/names.ts'
import type { RotateOptions } from '../../rotate/rotate.ts'
import { addClusterCommand, clusterOf, duration, label, type OnParsed, textThat } from './shared.ts'

export interface RotateCommand extends RotateOptions {
  readonly is: 'rotate'
  readonly cluster: ClusterOptions
  /** Defaults to the context's namespace. */
  readonly namespace: string | undefined
  readonly name: string
}

const DEFAULT_TIMEOUT_MS = 600_000

const loginName = textThat(isDnsSubdomain, 'Give only the name of a Login, and its namespace with -n.')

export function declareRotate(program: Parser, onParsed: OnParsed<RotateCommand>): void {
  const parser = addClusterCommand(program, 'rotate', {
    summary: "Rotate an application's password now",
    details: 'See docs/logins.md, and after a leak docs/leak.md.',
    example: 'orders -n shop --wait',
    exitCodes: '0 success, 1 failure or timeout, 3 rotated, but no engine confirms a revoke',
  })
    .argument('<LOGIN>', 'the name of the Login', loginName)
    .option('-n, --namespace <NAME>', "the Login's namespace (default: the context's)", label)
    .option('--wait', 'print each step, and exit when the rotation has finished')
    .option('--leaked', 'first revoke all its accounts, which locks the application out; then wait')
    .option('--timeout <TIME>', 'for --wait and --leaked (default: 10m)', duration)
    .option('--force', "rotate even if the Login's Secret is the admin Secret of an AccountSet")

  parser.action((name, flags) => {
    const { namespace, wait = false, leaked = false, force = false, timeout } = flags
    const waits = wait || leaked
    if (timeout !== undefined && !waits) parser.error('--timeout needs --wait or --leaked')
    onParsed({
      is: 'rotate',
      cluster: clusterOf(flags),
      namespace,
      name,
      isLeaked: leaked,
      force,
      timeoutMs: waits ? (timeout ?? DEFAULT_TIMEOUT_MS) : undefined,
    })
  })
}
