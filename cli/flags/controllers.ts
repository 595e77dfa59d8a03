/** The flags and help of the commands that run in a cluster: `deliver`, `operator` and `expire`. */
import { Option, type OptionValues, type Command as Parser } from 'commander'
import { isDnsSubdomain } from '../../src/k8s/names.ts'
import {
  defaultGroupOf,
  findServerMistake,
  type ServerWithTokenFile,
  withTokenFile,
} from '../kubectl/server/options.ts'
import type { ClusterOptions } from '../shared/cluster/connect.ts'
import { serverOf } from './server.ts'
import {
  addClusterCommand,
  clusterIfNamed,
  clusterOf,
  duration,
  integer,
  label,
  type OnParsed,
  READS_SETTINGS,
  RUNS_IN_POD,
} from './shared.ts'

export interface ControllerOptions {
  readonly cluster: ClusterOptions
  /** The namespaces to watch. Empty means all. */
  readonly namespaces: readonly string[]
  readonly resyncMs: number
  readonly port: number | undefined
}

export interface OperatorCommand extends ControllerOptions {
  readonly is: 'operator'
}

export interface DeliverCommand extends ControllerOptions {
  readonly is: 'deliver'
  /** The mint service given by `--server`. Without it, the mint service is called through the cluster's APIService. */
  readonly server: ServerWithTokenFile | undefined
  readonly group: string
  readonly consent: 'annotation' | 'rbac'
  /** Whether a resync checks only the consumers of a healthy Login that has nothing due. False if `--resync` is set. */
  readonly skipsIdleLogins: boolean
  /** How long `--once` waits. Undefined without that flag. */
  readonly timeoutMs: number | undefined
}

export interface ExpireCommand {
  readonly is: 'expire'
  /** The kubeconfig and context to use. Undefined selects the pod's ServiceAccount. */
  readonly cluster: ClusterOptions | undefined
}

const namespacesOption = (): Option =>
  new Option(
    '-n, --namespace <NAME>',
    'namespace to watch; can be repeated (default: all namespaces)',
  ).argParser((name, before: string[] = []) => [...before, label(name)])

const probesPortOption = (): Option =>
  new Option('--port <PORT>', 'port on which to serve /livez, /readyz and /metrics').argParser(
    integer(0, 65_535),
  )

const toControllerOptions = (flags: OptionValues, defaultResyncMs: number): ControllerOptions => ({
  cluster: clusterOf(flags),
  namespaces: [...new Set<string>(flags.namespace)],
  resyncMs: flags.resync ?? defaultResyncMs,
  port: flags.port,
})

export function declareOperator(program: Parser, onParsed: OnParsed<OperatorCommand>): void {
  addClusterCommand(program, 'operator', {
    summary: 'Run the AccountSet operator',
    details:
      'The operator manages the database users that AccountSets declare. See docs/databases/accountsets.md.',
    example: '-n db',
    exitCodes: { 0: 'Stopped by a signal', 1: 'Failed to start' },
  })
    .addOption(namespacesOption())
    .option(
      '--resync <TIME>',
      'interval at which every database and admin Secret is checked (default: 30s)',
      duration,
    )
    .addOption(probesPortOption())
    .action((flags) => onParsed({ is: 'operator', ...toControllerOptions(flags, 30_000) }))
}

export function declareDeliver(program: Parser, onParsed: OnParsed<DeliverCommand>): void {
  const parser = addClusterCommand(program, 'deliver', {
    summary: 'Run the Login controller',
    details:
      'The controller delivers and rotates the passwords of Logins. See docs/applications/logins-and-rotation.md.',
    example: '-n shop --once',
    exitCodes: { 0: 'Success', 1: 'Failure, or with --once, not all passwords were delivered' },
  })
    .addOption(namespacesOption())
    .addOption(
      new Option('--once', 'exit when every Login is ready or requires manual intervention').conflicts([
        'port',
        'resync',
      ]),
    )
    .option('--timeout <TIME>', 'how long to wait with --once (default: 10m)', duration)
    .option(
      '--server <URL>',
      'URL of the mint service, to call it directly instead of through the APIService',
    )
    .option('--token-file <PATH>', 'path to the bearer token for --server')
    .option('--ca-file <PATH>', 'path to the CA certificate for --server')
    .option(
      '--group <NAME>',
      'API group of Credentials (default: credentials.cozystack.io, or core.cozystack.io with --server)',
    )
    .addOption(
      new Option(
        '--consent <HOW>',
        'how accounts consent to delivery; with rbac, the deliver-to annotation is not required',
      )
        .choices(['annotation', 'rbac'])
        .default('annotation'),
    )
    .option(
      '--resync <TIME>',
      'interval at which every Login is reconciled (default: 10m, but 1h for a healthy, unchanged Login unless --server is set)',
      duration,
    )
    .addOption(probesPortOption())

  parser.action((flags) => {
    const { consent, once, timeout = 600_000 } = flags
    // Unlike the other commands, this one takes no defaults from the environment.
    const server = withTokenFile(serverOf(flags))
    const command: DeliverCommand = {
      is: 'deliver',
      ...toControllerOptions(flags, 600_000),
      skipsIdleLogins: flags.resync === undefined,
      server,
      group: flags.group ?? defaultGroupOf(server),
      consent,
      timeoutMs: once ? timeout : undefined,
    }
    const mistake = findServerMistake(serverOf(flags), '--token-file') ?? findDeliverMistake(command, flags)
    if (mistake) parser.error(mistake)
    onParsed(command)
  })
}

function findDeliverMistake(command: DeliverCommand, { once, timeout }: OptionValues): string | undefined {
  if (!isDnsSubdomain(command.group)) return `"${command.group}" is not a valid API group`
  if (command.consent === 'rbac' && command.namespaces.length !== 1)
    return '--consent rbac needs exactly one --namespace: every Login there can then take any account that the Login controller may mint'
  if (timeout !== undefined && !once) return '--timeout needs --once'
  return undefined
}

export function declareExpire(program: Parser, onParsed: OnParsed<ExpireCommand>): void {
  addClusterCommand(program, 'expire', {
    summary: 'Revoke all expired passwords and exit',
    details: `See docs/people/offboarding-and-access-reviews.md for how passwords expire.\n\n${RUNS_IN_POD} ${READS_SETTINGS}`,
    example: '--kubeconfig',
  }).action((flags) => onParsed({ is: 'expire', cluster: clusterIfNamed(flags) }))
}
