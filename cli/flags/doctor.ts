/** The flags and help of `mintonce doctor`. */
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
} from './shared.ts'

export interface DoctorCommand {
  readonly is: 'doctor'
  readonly cluster: ClusterOptions
  readonly server: GivenServer
  /** The only namespace whose accounts and Logins are checked. Undefined selects all. */
  readonly namespace: string | undefined
  readonly output: 'table' | 'json'
  readonly isProduction: boolean
}

export function declareDoctor(program: Parser, onParsed: OnParsed<DoctorCommand>): void {
  const parser = addClusterCommand(program, 'doctor', {
    summary: 'Diagnose problems in a cluster',
    details:
      'Run this command before and after installing mintonce. It does not modify the cluster. See docs/operations/troubleshooting.md.',
    example: '-n shop',
    exitCodes: { 0: 'No errors found', 1: 'Errors found, or the cluster is unreachable' },
  })
    .option('-n, --namespace <NAME>', 'check accounts and Logins only in this namespace', label)
    .addOption(
      new Option('-A, --all-namespaces', 'check them in all namespaces (default)').conflicts('namespace'),
    )
    .option(
      '--production',
      'also fail for the open items of the production checklist, and for checks that a missing permission or status prevents',
    )
    .addOption(outputOption())

  addServerOptions(addImpersonation(parser)).action((flags) =>
    onParsed({
      is: 'doctor',
      cluster: clusterOf(flags),
      server: serverOf(flags),
      namespace: flags.namespace,
      output: flags.output,
      isProduction: flags.production === true,
    }),
  )
}
