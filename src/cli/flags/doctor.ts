/** The flags and help of `mintonce doctor`. */
import type { Command as Parser } from 'commander'
import type { ClusterOptions } from '../../cluster/connect.ts'
import { addClusterCommand, clusterOf, label, type OnParsed, outputOption } from './shared.ts'

export interface DoctorCommand {
  readonly is: 'doctor'
  readonly cluster: ClusterOptions
  /** Checks the accounts and Logins of this namespace only. */
  readonly namespace: string | undefined
  readonly output: 'table' | 'json'
}

export function declareDoctor(program: Parser, onParsed: OnParsed<DoctorCommand>): void {
  addClusterCommand(program, 'doctor', {
    summary: 'Check a cluster before and after an installation',
    details: 'It only reads. See docs/doctor.md.',
    example: '-n shop',
    exitCodes: '0 no errors, 1 errors or no cluster',
  })
    .option('-n, --namespace <NAME>', 'check the accounts and Logins of this namespace only', label)
    .addOption(outputOption())
    .action((flags) =>
      onParsed({ is: 'doctor', cluster: clusterOf(flags), namespace: flags.namespace, output: flags.output }),
    )
}
