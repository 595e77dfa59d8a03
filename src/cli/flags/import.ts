/** The flags and help of `mintonce import`. Most flags are the fields of an AccountSet's `spec.server`. */
import { InvalidArgumentError, Option, type OptionValues, type Command as Parser } from 'commander'
import type { ClusterOptions } from '../../cluster/connect.ts'
import type { ImportAction } from '../../import/commands.ts'
import type { ImportOptions } from '../../import/import.ts'
import type { StrategyChoice } from '../../import/plan.ts'
import type { ServerSpec } from '../../operator/account-set.ts'
import {
  addClusterCommand,
  clusterOf,
  duration,
  integer,
  label,
  type OnParsed,
  repeatable,
} from './shared.ts'

export type ImportCommand = ImportAction & { readonly is: 'import'; readonly cluster: ClusterOptions }

const REQUIRED_FLAGS = ['engine', 'admin-secret']

export function declareImport(program: Parser, onParsed: OnParsed<ImportCommand>): void {
  const parser = addClusterCommand(program, 'import', {
    summary: 'Plan, verify and finish the migration of an existing database',
    details: 'Without a command, it writes the plan and changes nothing else. See docs/existing-database.md.',
    example:
      '-n db --engine postgresql --admin-secret shop-postgresql --host shop-postgresql --database shop',
  })
    .option('-n, --namespace <NAME>', "that of the admin Secret (default: the context's)", label)
    .option('--name <NAME>', "of the AccountSet (default: the database's)", label)
    .option('-o, --output <FOLDER>', "where to write (default: the AccountSet's name)")
    .addOption(
      listOption(
        '--strategy <[USER=]CHOICE>',
        'new (users), keep (the user) or skip (default: the safest)',
      ).argParser(addStrategy),
    )
    .addOption(acceptOption())
    .helpCommand(false)
    .allowExcessArguments()
  for (const option of serverOptions()) parser.addOption(option)

  parser.action(
    ({ namespace, name, output, strategy = [], accept = [], kubeconfig, context, ...serverFlags }) => {
      const [word] = parser.args
      if (word !== undefined)
        parser.error(`unknown command '${word}': the commands are prepare, verify and finish`)
      // With makeOptionMandatory, the subcommands would require them too.
      const missing = parser.options.find(
        (each) => REQUIRED_FLAGS.includes(each.name()) && !serverFlags[each.attributeName()],
      )
      if (missing) parser.error(`required option '${missing.flags}' not specified`)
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
        strategies: strategy,
        accepted: accept,
      })
    },
  )
  declareFolderCommands(parser, onParsed)
}

const DEFAULT_TIMEOUT_MS = 900_000

function declareFolderCommands(parent: Parser, onParsed: OnParsed<ImportCommand>): void {
  const add = (name: string, help: Omit<Parameters<typeof addClusterCommand>[2], 'example'>) =>
    addClusterCommand(parent, name, { ...help, example: 'shop' })
      .allowExcessArguments(false)
      .argument('<FOLDER>', 'the folder that import has written')

  add('prepare', {
    summary: "Copy a kept user's current password into its Login's Secret",
    details: 'Run it only if the steps include it. It is safe to repeat.',
  }).action((folder, flags) =>
    onParsed({ is: 'import', action: 'prepare', cluster: clusterOf(flags), folder }),
  )

  add('verify', {
    summary: 'Compare the old and new credentials, and list what has the old password',
    details: 'It changes nothing, and you can run it at any time.',
    exitCodes: '0 the new credentials are equivalent, 1 they are not, or a failure',
  })
    .option('--ready', 'also exit with 1 unless finish would proceed')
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

  add('finish', {
    summary: 'Verify again, and revoke the old password if nothing needs it',
    details: 'It changes nothing while a check fails. It is safe to interrupt and repeat.',
    exitCodes: '0 success, 1 a check has failed, or a failure',
  })
    .addOption(acceptOption())
    .option(
      '--timeout <TIME>',
      "for old pods and a pooler's idle sessions, and then for the revocation (default: 15m)",
      duration,
    )
    .action((folder, { accept = [], timeout = DEFAULT_TIMEOUT_MS, ...flags }) =>
      onParsed({
        is: 'import',
        action: 'finish',
        cluster: clusterOf(flags),
        folder,
        accepted: accept,
        timeoutMs: timeout,
      }),
    )
}

const acceptOption = (): Option => listOption('--accept <ID>', 'waive the finding with this id')

const STRATEGY_CHOICES: readonly StrategyChoice[] = ['new', 'keep', 'skip']

function addStrategy(text: string, before: ImportOptions['strategies'] = []): ImportOptions['strategies'] {
  const [, username, word] = /^(?:(.+)=)?([^=]*)$/s.exec(text) ?? []
  const choice = STRATEGY_CHOICES.find((each) => each === word)
  if (!choice)
    throw new InvalidArgumentError(
      `Give CHOICE or USER=CHOICE, where CHOICE is one of ${STRATEGY_CHOICES.join(', ')}.`,
    )
  return [...before, { username, choice }]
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
  new Option('--engine <KIND>', 'the kind of server (required)').choices(['postgresql', 'mysql', 'mariadb']),
  new Option('--admin-secret <NAME>', 'the Secret with the admin credentials (required)'),
  listOption('--admin-secret-keys <FIELD=KEY>', 'a key with an unusual name').argParser(addSecretKey),
  new Option('--admin-user <NAME>', 'the user, if the Secret has only a password'),
  new Option('--admin-auth <KIND>', 'what the Secret holds (default: password)').choices([
    'password',
    'token',
  ]),
  new Option('--host <HOST>', "a Service or a host name (default: the Secret's)"),
  new Option('--port <PORT>', "default: the Secret's, or the engine's").argParser(integer(1, 65_535)),
  new Option('--tunnel-service <NAME>', 'the Service of a relay to a private server').argParser(label),
  new Option('--tunnel-port <PORT>', 'the port of that Service').argParser(integer(1, 65_535)),
  new Option('--database <NAME>', "the application's database (default: the Secret's)"),
  listOption('--additional-databases <NAME>', 'a further database of the application'),
  listOption('--owners <ROLE>', 'PostgreSQL: a role that keeps its objects (default: as found)'),
  new Option('--admin-database <NAME>', 'PostgreSQL: where to log in first (default: postgres)'),
  new Option('--client-host <HOST>', 'where clients connect, such as a pooler'),
  new Option('--pooler-auth-user <NAME>', "PostgreSQL: PgBouncer's auth_user, to give it a lookup table"),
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

/** Undefined if none of the fields is set. */
function toGroup(fields: object): object | undefined {
  const group = withoutGaps(fields)
  return Object.keys(group).length > 0 ? group : undefined
}

/** The CRD's rules check the result later. */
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
