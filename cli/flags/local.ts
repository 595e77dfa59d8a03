/** The flags and help of the commands that run a local server: `ui`, `demo` and `dev`. */
import { Option, type Command as Parser } from 'commander'
import { isDnsSubdomain } from '../../src/k8s/names.ts'
import type { GivenServer } from '../kubectl/server/options.ts'
import { AGGREGATED_GROUP, DIRECT_GROUP } from '../kubectl/server/options.ts'
import type { ClusterOptions } from '../shared/cluster/connect.ts'
import { addServerOptions, serverOf } from './server.ts'
import {
  addClusterCommand,
  addCommand,
  clusterIfNamed,
  clusterOf,
  integer,
  label,
  type OnParsed,
  READS_SETTINGS,
  repeatable,
  textThat,
} from './shared.ts'

export interface UiCommand {
  readonly is: 'ui'
  readonly cluster: ClusterOptions
  readonly server: GivenServer
  /** The namespace to show initially. Undefined shows all namespaces. */
  readonly namespace: string | undefined
  /** The API group of Credentials. Undefined selects the default, which depends on the server. */
  readonly group: string | undefined
  readonly port: number
  readonly opensBrowser: boolean
}

export interface DemoCommand {
  readonly is: 'demo'
  readonly platform: boolean
}

export interface DevCommand {
  readonly is: 'dev'
  /** The kubeconfig and context to use. Undefined selects the sandbox. */
  readonly cluster: ClusterOptions | undefined
  /** Whether to add a temporary PostgreSQL server and both controllers to the sandbox. */
  readonly database: boolean
  /** The files and directories to load into the sandbox. */
  readonly paths: readonly string[]
}

const SERVER_EXIT_CODES = { 1: 'Failed to start', 130: 'Stopped by SIGINT', 143: 'Stopped by SIGTERM' }

const apiGroup = textThat(isDnsSubdomain, 'Give an API group.')

export function declareUi(program: Parser, onParsed: OnParsed<UiCommand>): void {
  const parser = addClusterCommand(program, 'ui', {
    summary: 'Open the web UI in your browser',
    details:
      'The web UI listens only on 127.0.0.1 and authenticates as the user in your kubeconfig, or with the token of --server. See docs/people/web-ui.md.',
    example: '-n db',
    exitCodes: SERVER_EXIT_CODES,
  })
    .option('-n, --namespace <NAME>', 'namespace to show initially (default: all namespaces)', label)
    .option('--port <PORT>', 'port to listen on (default: a random free port)', integer(0, 65_535))
    .option(
      '--group <NAME>',
      `API group of Credentials (default: ${AGGREGATED_GROUP}; with --server, $MINTONCE_API_GROUP, then ${DIRECT_GROUP})`,
      apiGroup,
    )
    .option('--no-browser', 'print the URL without opening a browser')

  addServerOptions(parser).action((flags) => {
    const { namespace, group, port = 0, browser } = flags
    onParsed({
      is: 'ui',
      cluster: clusterOf(flags),
      server: serverOf(flags),
      namespace,
      group,
      port,
      opensBrowser: browser,
    })
  })
}

export function declareDemo(program: Parser, onParsed: OnParsed<DemoCommand>): void {
  addCommand(program, 'demo', {
    summary: 'Demonstrate minting, revoking and rotation in a sandbox',
    details:
      'If PostgreSQL is installed, the demo runs on a temporary server. Otherwise, it runs a shorter scenario without a database. See docs/getting-started/quick-start.md.',
    example: '',
    exitCodes: { 0: 'All steps passed', 1: 'A step failed' },
  })
    .option(
      '--platform',
      'demonstrate the HTTP API with curl, and the accounts of an application on a platform',
    )
    .action(({ platform = false }) => onParsed({ is: 'demo', platform }))
}

export function declareDev(program: Parser, onParsed: OnParsed<DevCommand>): void {
  addClusterCommand(program, 'dev', {
    summary: 'Run the mint service locally',
    details: `The service listens on 127.0.0.1:8080, or on a random free port if you set PORT=0. It uses an in-memory sandbox by default. With --kubeconfig or --context, it accesses that cluster with your permissions.\n\n${READS_SETTINGS}`,
    example: '--context kind-kind',
    exitCodes: SERVER_EXIT_CODES,
  })
    .addOption(
      new Option('--sandbox', 'use the in-memory sandbox (default)').conflicts(['kubeconfig', 'context']),
    )
    .addOption(
      new Option(
        '--database',
        'add a temporary PostgreSQL server, the operator and the Login controller to the sandbox (requires PostgreSQL)',
      ).conflicts(['kubeconfig', 'context']),
    )
    .addOption(
      repeatable(
        new Option(
          '-f, --filename <PATH>',
          'load the ApplicationDefinitions, HelmReleases, CredentialTemplates and account Secrets in this file or directory into the sandbox; can be repeated',
        ),
      ).conflicts(['kubeconfig', 'context']),
    )
    .action((flags) =>
      onParsed({
        is: 'dev',
        cluster: clusterIfNamed(flags),
        database: flags.database ?? false,
        paths: flags.filename ?? [],
      }),
    )
}
