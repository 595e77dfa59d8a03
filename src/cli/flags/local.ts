/** The flags and help of the commands that run a local server: `ui`, `demo` and `dev`. */
import { Option, type Command as Parser } from 'commander'
import type { ClusterOptions } from '../../cluster/connect.ts'
import { isDnsSubdomain } from '../../k8s/names.ts'
import { AGGREGATED_GROUP } from '../../kubectl/flags.ts'
import {
  addClusterCommand,
  addCommand,
  clusterIfNamed,
  clusterOf,
  integer,
  label,
  type OnParsed,
  READS_SETTINGS,
  textThat,
} from './shared.ts'

export interface UiCommand {
  readonly is: 'ui'
  readonly cluster: ClusterOptions
  /** Undefined opens all namespaces. */
  readonly namespace: string | undefined
  readonly group: string
  readonly port: number
  readonly opensBrowser: boolean
}

export interface DemoCommand {
  readonly is: 'demo'
  readonly platform: boolean
}

export interface DevCommand {
  readonly is: 'dev'
  /** Undefined selects the sandbox. */
  readonly cluster: ClusterOptions | undefined
}

const SERVER_EXIT_CODES = '130 or 143 after a signal, 1 it cannot start'

const apiGroup = textThat(isDnsSubdomain, 'Give an API group.')

export function declareUi(program: Parser, onParsed: OnParsed<UiCommand>): void {
  addClusterCommand(program, 'ui', {
    summary: "Open the page in your browser, as your kubeconfig's user",
    details: 'It listens only on 127.0.0.1. See docs/page.md.',
    example: '-n db',
    exitCodes: SERVER_EXIT_CODES,
  })
    .option('-n, --namespace <NAME>', 'the namespace to open first (default: all)', label)
    .option('--port <PORT>', 'the port to listen on (default: any free one)', integer(0, 65_535))
    .option('--group <NAME>', 'the API group of Credentials', apiGroup, AGGREGATED_GROUP)
    .option('--no-browser', 'only print the address')
    .action((flags) => {
      const { namespace, group, port = 0, browser } = flags
      onParsed({ is: 'ui', cluster: clusterOf(flags), namespace, group, port, opensBrowser: browser })
    })
}

export function declareDemo(program: Parser, onParsed: OnParsed<DemoCommand>): void {
  addCommand(program, 'demo', {
    summary: 'Walk through a mint and a revoke in a sandbox',
    example: '',
    exitCodes: '0 all steps passed, 1 a step failed',
  })
    .option('--platform', "show the API with curl, and an application's accounts on a platform")
    .action(({ platform = false }) => onParsed({ is: 'demo', platform }))
}

export function declareDev(program: Parser, onParsed: OnParsed<DevCommand>): void {
  addClusterCommand(program, 'dev', {
    summary: 'Serve on 127.0.0.1:8080: the sandbox, or a cluster with your permissions',
    details: `${READS_SETTINGS} PORT=0 takes any free port.`,
    example: '--context kind-kind',
    exitCodes: SERVER_EXIT_CODES,
  })
    .addOption(new Option('--sandbox', 'use the sandbox (the default)').conflicts(['kubeconfig', 'context']))
    .action((flags) => onParsed({ is: 'dev', cluster: clusterIfNamed(flags) }))
}
