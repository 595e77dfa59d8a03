/** The flags and help of `mintonce import`. Most flags are the fields of an AccountSet's `spec.server`. */
import { InvalidArgumentError, Option, type OptionValues, type Command as Parser } from 'commander'
import { TLS_MODES } from '../../src/core/client-tls.ts'
import type { ServerSpec } from '../../src/k8s/crds/account-set.ts'
import type { ImportAction } from '../import/commands.ts'
import type { ImportOptions } from '../import/import.ts'
import type { AppName, StrategyChoice } from '../import/plan.ts'
import type { GivenServer } from '../kubectl/server/options.ts'
import type { ClusterOptions } from '../shared/cluster/connect.ts'
import { addServerOptions, serverOf } from './server.ts'
import {
  addClusterCommand,
  clusterOf,
  duration,
  integer,
  label,
  type OnParsed,
  repeatable,
} from './shared.ts'

export type ImportCommand = ImportAction & {
  readonly is: 'import'
  readonly cluster: ClusterOptions
  /** The `--server` options. Only set for `prepare` and `finish`, which use Credentials. */
  readonly mintService?: GivenServer
}

const REQUIRED_FLAGS = ['engine', 'admin-secret']

export function declareImport(program: Parser, onParsed: OnParsed<ImportCommand>): void {
  const parser = addClusterCommand(program, 'import', {
    summary: 'Migrate an existing database to mintonce',
    details:
      'Without a subcommand, writes a migration plan to a directory and makes no other changes. Use the subcommands to verify and finish the migration. See docs/databases/importing-an-existing-database.md.',
    example:
      '-n db --engine postgresql --admin-secret orders-admin --host orders --database app --name orders',
  })
    .option(
      '-n, --namespace <NAME>',
      'namespace of the admin Secret (default: from the current context)',
      label,
    )
    .option('--name <NAME>', 'name of the AccountSet (default: the database name)', label)
    .addOption(
      listOption(
        '--app-name <[USER=]NAME>',
        'name of the entry for the application that logs in as USER or NAMESPACE/USER; its Login is NAME-login (default: from the workload name)',
      ).argParser(addAppName),
    )
    .option('-o, --output <FOLDER>', 'output directory (default: the AccountSet name)')
    .addOption(
      listOption(
        '--strategy <[USER=]CHOICE>',
        'migration strategy: new to create new users, keep to keep the user, or skip (default: the safest choice)',
      ).argParser(addStrategy),
    )
    .addOption(acceptOption())
    .helpCommand(false)
    .allowExcessArguments()
  for (const option of serverOptions()) parser.addOption(option)
  const mistakes = collectInvalidValues(parser)

  parser.action(
    ({
      namespace,
      name,
      output,
      appName = [],
      strategy = [],
      accept = [],
      kubeconfig,
      context,
      ...serverFlags
    }) => {
      const [word] = parser.args
      if (word !== undefined)
        parser.error(`unknown command '${word}': the commands are prepare, verify and finish`)
      // With makeOptionMandatory, the subcommands would require them too.
      const missing = parser.options.filter(
        (each) => REQUIRED_FLAGS.includes(each.name()) && !serverFlags[each.attributeName()],
      )
      mistakes.push(...missing.map(({ flags }) => `required option '${flags}' not specified`))
      if (mistakes.length > 0) parser.error(mistakes.join('\n'))
      const cluster = clusterOf({ kubeconfig, context })
      const server = toServerSpec(serverFlags)
      onParsed({
        is: 'import',
        action: 'plan',
        cluster,
        namespace,
        name,
        output,
        server,
        appNames: appName,
        strategies: strategy,
        accepted: accept,
      })
    },
  )
  declareFolderCommands(parser, onParsed)
}

/**
 * Returns a list that fills up with the errors for invalid option values during parsing. Commander itself would stop at
 * the first one.
 */
function collectInvalidValues({ options }: Parser): string[] {
  const mistakes: string[] = []
  for (const option of options) {
    const { parseArg, flags } = option
    if (!parseArg) continue
    option.argParser((text, before: unknown) => {
      try {
        return parseArg(text, before)
      } catch (error) {
        if (!(error instanceof InvalidArgumentError)) throw error
        mistakes.push(`option '${flags}' argument '${text}' is invalid. ${error.message}`)
        return text
      }
    })
  }
  return mistakes
}

const DEFAULT_TIMEOUT_MS = 900_000

function declareFolderCommands(parent: Parser, onParsed: OnParsed<ImportCommand>): void {
  const add = (name: string, help: Omit<Parameters<typeof addClusterCommand>[2], 'example'>) =>
    addClusterCommand(parent, name, { ...help, example: 'orders' })
      .allowExcessArguments(false)
      .argument('<FOLDER>', 'directory created by "mintonce import"')

  const prepare = add('prepare', {
    summary: 'Copy the current password of a kept user to the Secret of its Login',
    details: 'Run this command only if the migration steps include it. It is safe to run more than once.',
  })
  addServerOptions(prepare).action((folder, flags) =>
    onParsed({
      is: 'import',
      action: 'prepare',
      cluster: clusterOf(flags),
      mintService: serverOf(flags),
      folder,
    }),
  )

  add('verify', {
    summary: 'Compare the old and new credentials and list what still has the old password',
    details: 'This command does not change anything. You can run it at any time.',
    exitCodes: {
      0: 'The new credentials are equivalent',
      1: 'The credentials differ, a client is locked out, or an error occurred',
    },
  })
    .option('--ready', 'also exit with code 1 if "mintonce import finish" would not proceed')
    .addOption(acceptOption())
    .action((folder, { ready = false, accept = [], ...flags }) =>
      onParsed({
        is: 'import',
        action: 'verify',
        cluster: clusterOf(flags),
        folder,
        requiresReady: ready,
        accepted: accept,
      }),
    )

  const finish = add('finish', {
    summary: 'Verify the migration and revoke the old password if it is no longer needed',
    details:
      'Nothing is changed unless all checks pass. It is safe to interrupt this command and run it again.',
    exitCodes: { 0: 'Success', 1: 'A check failed, or an error occurred' },
  })
    .addOption(acceptOption())
    .option(
      '--timeout <TIME>',
      'how long to wait for old pods and idle pooler sessions, and then for the revocation (default: 15m)',
      duration,
    )

  addServerOptions(finish).action((folder, { accept = [], timeout = DEFAULT_TIMEOUT_MS, ...flags }) =>
    onParsed({
      is: 'import',
      action: 'finish',
      mintService: serverOf(flags),
      cluster: clusterOf(flags),
      folder,
      accepted: accept,
      timeoutMs: timeout,
    }),
  )
}

const acceptOption = (): Option => listOption('--accept <ID>', 'accept the finding with this ID')

const STRATEGY_CHOICES: readonly StrategyChoice[] = ['new', 'keep', 'skip']

/** Matches [USER=]VALUE. A username may contain an equals sign. */
const VALUE_FOR_USER = /^(?:(.+)=)?([^=]*)$/s

function addAppName(text: string, before: readonly AppName[] = []): readonly AppName[] {
  const [, selector, name = ''] = VALUE_FOR_USER.exec(text) ?? []
  return [...before, { selector, name: label(name) }]
}

function addStrategy(text: string, before: ImportOptions['strategies'] = []): ImportOptions['strategies'] {
  const [, username, word] = VALUE_FOR_USER.exec(text) ?? []
  const choice = STRATEGY_CHOICES.find((each) => each === word)
  if (!choice)
    throw new InvalidArgumentError(
      `Give CHOICE or USER=CHOICE, where CHOICE is one of ${STRATEGY_CHOICES.join(', ')}.`,
    )
  return [...before, { username, choice }]
}

const listOption = (flags: string, about: string): Option =>
  repeatable(new Option(flags, `${about}; can be repeated`))

const SECRET_FIELDS = ['username', 'password', 'host', 'port', 'database']

function addSecretKey(text: string, before: object = {}): object {
  const [field = '', key] = text.split('=')
  if (!SECRET_FIELDS.includes(field) || !key)
    throw new InvalidArgumentError(`Give FIELD=KEY, where FIELD is one of ${SECRET_FIELDS.join(', ')}.`)
  return { ...before, [field]: key }
}

const serverOptions = (): readonly Option[] => [
  new Option('--engine <KIND>', 'database engine (required)').choices(['postgresql', 'mysql', 'mariadb']),
  new Option('--admin-secret <NAME>', 'name of the Secret that contains the admin credentials (required)'),
  listOption(
    '--admin-secret-keys <FIELD=KEY>',
    'key in the admin Secret that holds FIELD, if it has a nonstandard name',
  ).argParser(addSecretKey),
  new Option('--admin-user <NAME>', 'admin username, if the Secret contains only a password'),
  new Option('--admin-auth <KIND>', 'type of credential in the admin Secret (default: password)').choices([
    'password',
    'token',
  ]),
  new Option('--host <HOST>', 'Service name or hostname of the server (default: from the admin Secret)'),
  new Option(
    '--port <PORT>',
    'server port (default: from the admin Secret, or the standard port of the engine)',
  ).argParser(integer(1, 65_535)),
  new Option('--tunnel-service <NAME>', 'Service that relays connections to a private server').argParser(
    label,
  ),
  new Option('--tunnel-port <PORT>', 'port of the relay Service').argParser(integer(1, 65_535)),
  new Option('--database <NAME>', 'database that the application uses (default: from the admin Secret)'),
  listOption('--additional-databases <NAME>', 'additional database that the application uses'),
  listOption(
    '--owners <ROLE>',
    'role that keeps ownership of its objects (PostgreSQL only; default: detected)',
  ),
  new Option(
    '--admin-database <NAME>',
    'database for the initial connection (PostgreSQL only; default: postgres)',
  ),
  new Option('--client-host <HOST>', 'host that clients connect to, such as a connection pooler'),
  new Option(
    '--pooler-auth-user <NAME>',
    'PgBouncer auth_user for which to create a lookup table (PostgreSQL only)',
  ),
  listOption('--replicas <HOST>', 'replica on which revoked sessions must also be terminated'),
  new Option(
    '--cluster-name <NAME>',
    'name of this Kubernetes cluster, if several clusters share the server',
  ),
  new Option('--allow-open-sessions', 'allow an admin user that cannot terminate sessions'),
  new Option('--tls-mode <MODE>', 'TLS mode for the admin connection (default: verify-full)').choices(
    TLS_MODES,
  ),
  new Option('--tls-ca-secret <NAME>', 'Secret that contains the ca.crt for the admin connection'),
  new Option(
    '--client-tls-mode <MODE>',
    'TLS mode for clients of the accounts (default: unspecified)',
  ).choices([...TLS_MODES, 'unspecified']),
  new Option('--client-tls-ca-secret <NAME>', 'Secret that contains the ca.crt for clients'),
]

const withoutGaps = (fields: object): object =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined))

/** Returns the fields that are set, or undefined if none is. */
function toGroup(fields: object): object | undefined {
  const group = withoutGaps(fields)
  return Object.keys(group).length > 0 ? group : undefined
}

/** Builds `spec.server` from the flags. The CRD's rules check the result later. */
function toServerSpec(flags: OptionValues): ServerSpec {
  const {
    engine,
    adminSecret,
    tlsMode,
    tlsCaSecret,
    clientTlsMode,
    clientTlsCaSecret,
    tunnelService,
    tunnelPort,
    poolerAuthUser,
    ...fields
  } = flags
  const groups = {
    tls: toGroup({ mode: tlsMode, caSecret: tlsCaSecret }),
    clientTLS: toGroup({ mode: clientTlsMode, caSecret: clientTlsCaSecret }),
    tunnel: toGroup({ service: tunnelService, port: tunnelPort }),
    poolerAuth: toGroup({ user: poolerAuthUser }),
  }
  return { engine, adminSecret, ...withoutGaps({ ...fields, ...groups }) }
}
