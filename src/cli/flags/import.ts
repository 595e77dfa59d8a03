/** The flags and help of `mintonce import`. Most flags are the fields of an AccountSet's `spec.server`. */
import { InvalidArgumentError, Option, type OptionValues, type Command as Parser } from 'commander'
import type { ClusterOptions } from '../../cluster/connect.ts'
import type { ImportOptions } from '../../import/import.ts'
import type { ServerSpec } from '../../operator/account-set.ts'
import { addClusterCommand, clusterOf, integer, label, type OnParsed, repeatable } from './shared.ts'

export interface ImportCommand extends ImportOptions {
  readonly is: 'import'
  readonly cluster: ClusterOptions
}

export function declareImport(program: Parser, onParsed: OnParsed<ImportCommand>): void {
  const parser = addClusterCommand(program, 'import', {
    summary: 'Write the manifests and steps for an existing database',
    details: 'It changes nothing in the database or the cluster. See docs/existing-database.md.',
    example:
      '-n db --engine postgresql --admin-secret shop-postgresql --host shop-postgresql --database shop',
  })
    .option('-n, --namespace <NAME>', "that of the admin Secret (default: the context's)", label)
    .option('--name <NAME>', "of the AccountSet (default: the database's)", label)
    .option('-o, --output <FOLDER>', "where to write (default: the AccountSet's name)")
  for (const option of serverOptions()) parser.addOption(option)

  parser.action(({ namespace, name, output, kubeconfig, context, ...serverFlags }) => {
    const cluster = clusterOf({ kubeconfig, context })
    onParsed({ is: 'import', cluster, namespace, name, output, server: toServerSpec(serverFlags) })
  })
}

const listOption = (flags: string, about: string): Option =>
  repeatable(new Option(flags, `${about}; may be repeated`))

const TLS_MODES = ['verify-full', 'verify-ca', 'require', 'disable']
const SECRET_FIELDS = ['username', 'password', 'host', 'port', 'database']

function addSecretKey(text: string, before: object = {}): object {
  const [field = '', key] = text.split('=')
  if (!SECRET_FIELDS.includes(field) || !key)
    throw new InvalidArgumentError(`Give FIELD=KEY, where FIELD is one of ${SECRET_FIELDS.join(', ')}.`)
  return { ...before, [field]: key }
}

const serverOptions = (): readonly Option[] => [
  new Option('--engine <KIND>', 'the kind of server (required)')
    .choices(['postgresql', 'mysql', 'mariadb'])
    .makeOptionMandatory(),
  new Option(
    '--admin-secret <NAME>',
    "the Secret with an administrator's login (required)",
  ).makeOptionMandatory(),
  listOption('--admin-secret-keys <FIELD=KEY>', 'a key with an unusual name').argParser(addSecretKey),
  new Option('--admin-user <NAME>', 'the user, if the Secret has only a password'),
  new Option('--host <HOST>', "a Service or a host name (default: the Secret's)"),
  new Option('--port <PORT>', "default: the Secret's, or the engine's").argParser(integer(1, 65_535)),
  new Option('--database <NAME>', "the application's database (default: the Secret's)"),
  listOption('--additional-databases <NAME>', 'a further database of the application'),
  listOption('--owners <ROLE>', 'PostgreSQL: a role that keeps its objects (default: as found)'),
  new Option('--admin-database <NAME>', 'PostgreSQL: where to log in first (default: postgres)'),
  new Option('--client-host <HOST>', 'where clients connect, such as a pooler'),
  listOption('--replicas <HOST>', 'a replica, where a revoke must end sessions too'),
  new Option('--cluster-name <NAME>', 'if two clusters use this server'),
  new Option('--allow-open-sessions', 'accept a login that cannot end sessions'),
  new Option('--tls-mode <MODE>', 'default: verify-full').choices(TLS_MODES),
  new Option('--tls-ca-secret <NAME>', "the Secret with the server's ca.crt"),
  new Option('--client-tls-mode <MODE>', "for the accounts' clients").choices(TLS_MODES),
  new Option('--client-tls-ca-secret <NAME>', "the Secret with the clients' ca.crt"),
]

const withoutGaps = (fields: object): object =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined))

function toTls(mode: unknown, caSecret: unknown): object | undefined {
  return (mode ?? caSecret) === undefined ? undefined : withoutGaps({ mode, caSecret })
}

/** The CRD's rules check the result later. */
function toServerSpec(flags: OptionValues): ServerSpec {
  const { tlsMode, tlsCaSecret, clientTlsMode, clientTlsCaSecret, engine, adminSecret, ...fields } = flags
  const tls = { tls: toTls(tlsMode, tlsCaSecret), clientTLS: toTls(clientTlsMode, clientTlsCaSecret) }
  return { engine, adminSecret, ...withoutGaps({ ...fields, ...tls }) }
}
