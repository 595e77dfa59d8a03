/** The flags and help of `mintonce rotate-admin`. */
import type { Command as Parser } from 'commander'
import { isDnsSubdomain } from '../../src/k8s/names.ts'
import type { ClusterOptions } from '../shared/cluster/connect.ts'
import { addClusterCommand, clusterOf, label, type OnParsed, textThat } from './shared.ts'

export interface RotateAdminCommand {
  readonly is: 'rotate-admin'
  readonly cluster: ClusterOptions
  /** The namespace of the AccountSet. Defaults to the context's namespace. */
  readonly namespace: string | undefined
  readonly name: string
  readonly allowSuperuser: boolean
  readonly isForced: boolean
  readonly usesTunnel: boolean
}

const setName = textThat(isDnsSubdomain, 'Give only the name of an AccountSet, and its namespace with -n.')

export function declareRotateAdmin(program: Parser, onParsed: OnParsed<RotateAdminCommand>): void {
  addClusterCommand(program, 'rotate-admin', {
    summary: 'Rotate the admin password of an AccountSet',
    details:
      'If the command is interrupted, run it again to resume the rotation. See docs/databases/admin-user.md.',
    example: 'orders -n db',
  })
    .argument('<ACCOUNTSET>', 'name of the AccountSet', setName)
    .option(
      '-n, --namespace <NAME>',
      'namespace of the AccountSet (default: from the current context)',
      label,
    )
    .option(
      '--allow-superuser',
      "rotate even if the admin user is a superuser or a cloud provider's master user",
    )
    .option('--force', 'rotate even if another AccountSet has the same admin user in another Secret')
    .option('--no-tunnel', 'connect to the server directly, for example from a pod or over a VPN')
    .action((name, flags) =>
      onParsed({
        is: 'rotate-admin',
        cluster: clusterOf(flags),
        namespace: flags.namespace,
        name,
        allowSuperuser: flags.allowSuperuser ?? false,
        isForced: flags.force ?? false,
        usesTunnel: flags.tunnel,
      }),
    )
}
