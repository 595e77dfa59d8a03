/** The flags and help of `mintonce rotate`. */
import type { Command as Parser } from 'commander'
import { isDnsSubdomain } from '../../k8s/names.ts'
import type { GivenServer } from '../../kubectl/server/options.ts'
import type { RotateOptions } from '../rotate/rotate.ts'
import type { ClusterOptions } from '../shared/cluster/connect.ts'
import { addServerOptions, serverOf } from './server.ts'
import { addClusterCommand, clusterOf, duration, label, type OnParsed, textThat } from './shared.ts'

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
    .option('--wait', 'wait until the rotation has finished and the workloads are ready, printing each step')
    .option(
      '--leaked',
      'revoke all accounts of the Login first, which locks the application out, then rotate and wait',
    )
    .option('--timeout <TIME>', 'how long to wait with --wait or --leaked (default: 10m)', duration)
    .option('--force', 'rotate even if the Login writes to the admin Secret of an AccountSet')

  addServerOptions(parser).action((name, flags) => {
    const { namespace, wait = false, leaked = false, force = false, timeout } = flags
    const waits = wait || leaked
    if (timeout !== undefined && !waits) parser.error('--timeout needs --wait or --leaked')
    onParsed({
      is: 'rotate',
      cluster: clusterOf(flags),
      server: serverOf(flags),
      namespace,
      name,
      isLeaked: leaked,
      force,
      timeoutMs: waits ? (timeout ?? DEFAULT_TIMEOUT_MS) : undefined,
    })
  })
}
