/** The flags and help of `mintonce access`. */
import { Option, type Command as Parser } from 'commander'
import type { GivenServer } from '../kubectl/server/options.ts'
import type { ClusterOptions } from '../shared/cluster/connect.ts'
import { addServerOptions, serverOf } from './server.ts'
import {
  addClusterCommand,
  addImpersonation,
  clusterOf,
  label,
  type OnParsed,
  outputOption,
  textThat,
} from './shared.ts'

export interface AccessCommand {
  readonly is: 'access'
  readonly cluster: ClusterOptions
  readonly server: GivenServer
  /** Defaults to the context's namespace. */
  readonly namespace: string | undefined
  readonly isAllNamespaces: boolean
  readonly person: string | undefined
  readonly output: 'table' | 'json' | 'csv'
}

const username = textThat((text) => text.trim() !== '', 'Give a Kubernetes username or a database username.')

export function declareAccess(program: Parser, onParsed: OnParsed<AccessCommand>): void {
  const parser = addClusterCommand(program, 'access', {
    summary: 'Report who has a password, and who can get one',
    details:
      'Also lists blocks, end dates and the database users that mintonce does not manage. It reads no Secret, and needs only the ClusterRole mintonce:review. See docs/people/offboarding-and-access-reviews.md.',
    example: '-A -o csv',
    exitCodes: { 0: 'The report is complete', 1: 'A part could not be read, or the cluster is unreachable' },
  })
    .option('-n, --namespace <NAME>', 'namespace of the accounts (default: from the current context)', label)
    .addOption(new Option('-A, --all-namespaces', 'report on all namespaces').conflicts('namespace'))
    .option('--person <USER>', 'report only on this Kubernetes username or database username', username)
    .addOption(outputOption().choices(['table', 'json', 'csv']))

  addServerOptions(addImpersonation(parser)).action((flags) =>
    onParsed({
      is: 'access',
      cluster: clusterOf(flags),
      server: serverOf(flags),
      namespace: flags.namespace,
      isAllNamespaces: flags.allNamespaces === true,
      person: flags.person,
      output: flags.output,
    }),
  )
}
