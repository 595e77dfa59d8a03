/** The commands of `mintonce`, with their flags and help. */
import { InvalidArgumentError, Option, type Command as Parser } from 'commander'
import type { ClusterOptions } from '../cluster/connect.ts'
import { parseDuration } from '../core/text.ts'
import type { DemoCommand } from '../demo/demo.ts'
import type { DoctorCommand } from '../doctor/doctor.ts'
import { isDnsLabel, isDnsSubdomain } from '../k8s/names.ts'
import { AGGREGATED_GROUP } from '../kubectl/flags.ts'
import type { UiCommand } from '../local-server/ui.ts'
import type { ConvertCommand } from '../platform/jobs/convert.ts'
import { VERSION } from '../version.ts'
import { type ImportCommand, serverOptions, toServerSpec } from './flags/import.ts'
import type { DeliverCommand } from './run/deliver.ts'
import type { OperatorCommand } from './run/operator.ts'
import type { RotateCommand } from './run/rotate.ts'

export type Command =
  | ({ readonly is: 'demo' } & DemoCommand)
  /** Without a cluster, `dev` uses the sandbox and the others use the pod's ServiceAccount. */
  | { readonly is: 'dev' | 'sweep' | 'expire'; readonly cluster: ClusterOptions | undefined }
  | ({ readonly is: 'adopt' | 'seed' } & AdoptCommand)
  | ({ readonly is: 'doctor' } & DoctorCommand)
  | ({ readonly is: 'ui' } & UiCommand)
  | ({ readonly is: 'convert' } & ConvertCommand)
  | ({ readonly is: 'deliver' } & DeliverCommand)
  | ({ readonly is: 'operator' } & OperatorCommand)
  | ({ readonly is: 'rotate' } & RotateCommand)
  | ({ readonly is: 'import' } & ImportCommand)
  | {
      readonly is: 'definition-check'
      readonly files: readonly string[]
      readonly release: string | undefined
    }

export interface AdoptCommand {
  readonly cluster: ClusterOptions
  /** Defaults to the context's namespace. */
  readonly namespace: string | undefined
  readonly allNamespaces: boolean
  readonly release: string | undefined
  readonly dryRun: boolean
  readonly output: 'table' | 'json'
}

type Choose = (command: Command) => unknown

const CONVERT = '--platform-namespace cozy-system --definitions *.yaml --dry-run'
const IN_POD = "Without --kubeconfig or --context, it runs as the pod's ServiceAccount."
const SETTINGS = "It reads the server's environment variables: docs/settings.md."

/** Each command passes what it has parsed to `choose`. */
export function declareCommands(program: Parser, choose: Choose): void {
  program
    .description('Database passwords on Kubernetes, for people and applications. Each is shown once.')
    .version(`mintonce ${VERSION}`, '--version', 'show the version')
    .helpOption('-h, --help', 'show this help')
    .helpCommand(false)
    .configureHelp({ subcommandTerm: (each) => each.name() })
    .addHelpText('after', "\n'mintonce COMMAND --help' shows the flags, an example and the exit codes.")

  const exits = '0 all steps passed, 1 a step failed'
  add(program, 'demo', 'Walk through a mint and a revoke in a sandbox', '', exits)
    .option('--platform', "show the API with curl, and an application's accounts on a platform")
    .action(({ platform = false }) => void choose({ is: 'demo', platform }))
  const dev = `Serve on 127.0.0.1:8080: the sandbox, or a cluster with your rights\n${SETTINGS} PORT=0 takes any free port.`
  onCluster(add(program, 'dev', dev, '--context kind-kind', '130 or 143 after a signal, 1 it cannot start'))
    .addOption(new Option('--sandbox', 'use the sandbox (the default)').conflicts(['kubeconfig', 'context']))
    .action((flags) => void choose({ is: 'dev', cluster: clusterIfNamed(flags) }))

  declareUi(program, choose)

  const doctor = 'Check a cluster before and after an installation\nIt only reads. See docs/doctor.md.'
  onCluster(add(program, 'doctor', doctor, '-n shop', '0 no errors, 1 errors or no cluster'))
    .option('-n, --namespace <NAME>', 'check the accounts and Logins of this namespace only', label)
    .addOption(outputOption())
    .action(
      ({ namespace, output, ...flags }) =>
        void choose({ is: 'doctor', cluster: clusterOf(flags), namespace, output }),
    )
  declareCheck(program, choose)
  declareCheck(
    add(program, 'definition', 'With "check": the long name of "mintonce check"', 'check a.yaml'),
    choose,
  )
  declareDeliver(program, choose)
  declareOperator(program, choose)

  for (const [is, about] of [
    [
      'sweep',
      'Bring the account Secrets of all releases in step, once\nSee docs/platform/keeping-in-step.md.',
    ],
    ['expire', 'Revoke every overdue password, once\nSee docs/expiry.md.'],
  ] as const) {
    onCluster(add(program, is, `${about} ${IN_POD} ${SETTINGS}`, '--kubeconfig')).action(
      (flags) => void choose({ is, cluster: clusterIfNamed(flags) }),
    )
  }
  for (const [is, about] of [
    [
      'adopt',
      'Before a backup: mark account Secrets for adoption\nThe next release of the same name takes them over.',
    ],
    [
      'seed',
      'After an outage: create missing account Secrets\nTheir passwords are never shown. Restore a lost Secret first: a seed replaces its password.',
    ],
  ] as const) {
    withReport(
      onCluster(add(program, is, `${about} See docs/platform/restore.md.`, '-n tenant-acme --dry-run')),
    )
      .option('-n, --namespace <NAME>', "the namespace (default: the context's)", label)
      .addOption(new Option('-A, --all-namespaces', 'every namespace').conflicts('namespace'))
      .option('--release <NAME>', 'only the Secrets of this HelmRelease', label)
      .action(({ namespace, allNamespaces = false, release, dryRun = false, output, ...flags }) => {
        choose({ is, cluster: clusterOf(flags), namespace, allNamespaces, release, dryRun, output })
      })
  }
  const convert = add(
    program,
    'convert',
    'Convert existing passwords\nSee docs/platform/converting.md.',
    `hook ${CONVERT}`,
  )
  for (const part of ['hook', 'job'] as const) declareConvert(convert, part, choose)
  declareRotate(program, choose)
  declareImport(program, choose)
}

function declareImport(parent: Parser, choose: Choose): void {
  const about =
    'Write the manifests and steps for an existing database\nIt changes nothing in the database or the cluster. See docs/existing-database.md.'
  const example =
    '-n db --engine postgresql --admin-secret shop-postgresql --host shop-postgresql --database shop'
  const parser = onCluster(add(parent, 'import', about, example))
    .option('-n, --namespace <NAME>', "that of the admin Secret (default: the context's)", label)
    .option('--name <NAME>', "of the AccountSet (default: the database's)", label)
    .option('-o, --output <FOLDER>', "where to write (default: the AccountSet's name)")
  for (const option of serverOptions(integer(1, 65_535))) parser.addOption(option)
  parser.action(({ namespace, name, output, kubeconfig, context, ...flags }) => {
    const cluster = clusterOf({ kubeconfig, context })
    choose({ is: 'import', cluster, namespace, name, output, server: toServerSpec(flags) })
  })
}

function declareUi(parent: Parser, choose: Choose): void {
  const about =
    "Open the page in your browser, as your kubeconfig's user\nIt listens only on 127.0.0.1. See docs/page.md."
  const apiGroup = (text: string) => valid(text, isDnsSubdomain(text), 'Give an API group.')
  onCluster(add(parent, 'ui', about, '-n db', '130 or 143 after a signal, 1 it cannot start'))
    .option('-n, --namespace <NAME>', 'the namespace to open first (default: all)', label)
    .option('--port <PORT>', 'the port to listen on (default: any free one)', integer(0, 65_535))
    .option('--group <NAME>', 'the API group of Credentials', apiGroup, AGGREGATED_GROUP)
    .option('--no-browser', 'only print the address')
    .action(({ namespace, group, port = 0, browser, ...flags }) => {
      choose({ is: 'ui', cluster: clusterOf(flags), namespace, group, port, opensBrowser: browser })
    })
}

function declareRotate(parent: Parser, choose: Choose): void {
  const about = "Rotate an application's password now\nSee docs/logins.md, and after a leak docs/leak.md."
  const exits = '0 success, 1 failure or timeout, 3 rotated, but no engine confirms a revoke'
  const loginName = (text: string) =>
    valid(text, isDnsSubdomain(text), 'Give only the name of a Login, and its namespace with -n.')
  const parser = onCluster(add(parent, 'rotate', about, 'orders -n shop --wait', exits))
    .argument('<LOGIN>', 'the name of the Login', loginName)
    .option('-n, --namespace <NAME>', "the Login's namespace (default: the context's)", label)
    .option('--wait', 'print each step, and exit when the rotation has finished')
    .option('--leaked', 'first revoke all its accounts, which locks the application out; then wait')
    .option('--timeout <TIME>', 'for --wait and --leaked (default: 10m)', duration)
    .option('--force', "rotate even if the Login's Secret is the admin Secret of an AccountSet")
  parser.action((name, { namespace, wait = false, leaked = false, force = false, timeout, ...flags }) => {
    const waits = wait || leaked
    if (timeout !== undefined && !waits) parser.error('--timeout needs --wait or --leaked')
    const timeoutMs = waits ? (timeout ?? 600_000) : undefined
    choose({ is: 'rotate', cluster: clusterOf(flags), namespace, name, isLeaked: leaked, force, timeoutMs })
  })
}

function declareCheck(parent: Parser, choose: Choose): void {
  const about =
    'Check AccountSets, Logins, account Secrets and definitions in files\nIt needs no cluster. It exits with 2 if it can read nothing to check.'
  add(parent, 'check', about, 'postgres.yaml', '0 no problems, 1 problems')
    .argument('<FILE...>', 'YAML or JSON; - reads standard input')
    .option('--release <FILE>', 'also show the accounts of the HelmReleases in this file')
    .action((files, { release }) => void choose({ is: 'definition-check', files, release }))
}

const PARTS = {
  hook: 'Before the charts change: write the account Secrets\nThey get the passwords that the applications have.',
  job: 'After the charts have changed: remove the plaintext\nIt rotates what tenants could read, and fails while a release is left out.',
}

function declareConvert(parent: Parser, part: keyof typeof PARTS, choose: Choose): void {
  const purpose = part === 'hook' ? 'required' : 'for kinds whose definition in the cluster has no block'
  const parser = withReport(onCluster(add(parent, part, `${PARTS[part]} ${IN_POD} ${SETTINGS}`, CONVERT)))
    .argument('[FILE...]')
    .usage('[options]')
    .option('--platform-namespace <NAME>', 'where the record is kept (required)', label)
    .option('--definitions <FILE...>', `ApplicationDefinitions, ${purpose}`)
    .option('-n, --namespace <NAME>', 'only this namespace', label)
    .option('--concurrency <N>', 'how many releases to convert at once', integer(1, 64), 8)
  // The platform's default timeout for an upgrade is ten minutes.
  const deadline = 900
  if (part === 'job') parser.option('--deadline <SECONDS>', 'for each release', integer(1, 86_400), deadline)
  parser.action((files: string[], flags) => {
    const { definitions = [], platformNamespace, namespace, dryRun = false, output, concurrency } = flags
    if (platformNamespace === undefined) parser.error('--platform-namespace is required')
    if (part === 'hook' && definitions.length === 0) parser.error('--definitions is required')
    if (files.length > 0 && definitions.length === 0) parser.error(`unexpected argument '${files[0]}'`)
    const chosen = {
      part,
      platformNamespace,
      namespace,
      dryRun,
      output,
      concurrency,
      deadlineSeconds: flags.deadline ?? deadline,
    }
    choose({
      is: 'convert',
      cluster: clusterIfNamed(flags),
      definitions: [...definitions, ...files],
      ...chosen,
    })
  })
}

function namespacesOption(): Option {
  const option = new Option('-n, --namespace <NAME>', 'may be repeated (default: all namespaces)')
  option.variadic = true
  return option.argParser((name, before: string[] = []) => [...before, label(name)])
}

function declareOperator(parent: Parser, choose: Choose): void {
  const about = 'Keep the database users of AccountSets\nSee docs/account-sets.md.'
  onCluster(add(parent, 'operator', about, '-n db', '0 after a signal, 1 it cannot start'))
    .addOption(namespacesOption())
    .option('--resync <TIME>', 'how often to check every database and admin Secret (default: 30s)', duration)
    .option('--port <PORT>', 'serve /livez, /readyz and /metrics', integer(0, 65_535))
    .action(({ resync = 30_000, port, ...flags }) => {
      const namespaces = [...new Set<string>(flags.namespace)]
      choose({ is: 'operator', cluster: clusterOf(flags), namespaces, resyncMs: resync, port })
    })
}

function declareDeliver(parent: Parser, choose: Choose): void {
  const about = 'Deliver and rotate the passwords of Logins\nSee docs/logins.md.'
  const exits = '0 success, 1 failure (with --once: not all delivered)'
  const parser = onCluster(add(parent, 'deliver', about, '-n shop --once', exits))
    .addOption(namespacesOption())
    .addOption(
      new Option('--once', 'exit when each Login is ready or needs help').conflicts(['port', 'resync']),
    )
    .option('--timeout <TIME>', 'for --once (default: 10m)', duration)
    .option('--server <URL>', 'call mintonce at this address, not through the APIService')
    .option('--token-file <PATH>', 'the token for --server')
    .option('--ca-file <PATH>', 'the CA of --server')
    .option('--group <NAME>', 'default: credentials.cozystack.io, or core.cozystack.io with --server')
    .addOption(
      new Option('--consent <HOW>', 'with rbac, accounts need no annotation deliver-to')
        .choices(['annotation', 'rbac'])
        .default('annotation'),
    )
    .option('--resync <TIME>', 'how often to check every Login (default: 10m)', duration)
    .option('--port <PORT>', 'serve /livez, /readyz and /metrics', integer(0, 65_535))
  const need = (condition: unknown, message: string) => condition || parser.error(message)
  parser.action(
    ({ server: url, tokenFile, caFile, consent, once, timeout, resync = 600_000, port, ...flags }) => {
      const { group = url ? 'core.cozystack.io' : AGGREGATED_GROUP } = flags
      const namespaces = [...new Set<string>(flags.namespace)]
      // Checked here, because commander would quote a URL with a password in it.
      need(
        url === undefined || (/^https?:\/\/[^@?#]+$/.test(url) && URL.canParse(url)),
        '--server must have the form https://HOST[:PORT]',
      )
      need(url === undefined || tokenFile, '--server needs --token-file')
      need(
        url !== undefined || (tokenFile ?? caFile) === undefined,
        '--token-file and --ca-file need --server',
      )
      need(isDnsSubdomain(group), `"${group}" is not a valid API group`)
      need(
        consent === 'annotation' || namespaces.length === 1,
        '--consent rbac needs exactly one --namespace: every Login there can then take any account that the helper may mint',
      )
      need(once || timeout === undefined, '--timeout needs --once')
      const server = url && { url, tokenFile, caFile }
      const times = { timeoutMs: once && (timeout ?? 600_000), resyncMs: resync }
      choose({ is: 'deliver', cluster: clusterOf(flags), namespaces, server, group, consent, port, ...times })
    },
  )
}

/** The first line of `about` goes into the list of commands. */
function add(
  parent: Parser,
  name: string,
  about: string,
  example: string,
  exits = '0 success, 1 failure',
): Parser {
  const line = ['mintonce', parent.parent && parent.name(), name, example].filter(Boolean).join(' ')
  return parent
    .command(name)
    .summary(about.split('\n')[0] ?? '')
    .description(about.replace('\n', '.\n'))
    .addHelpText('after', `\nExample:\n  ${line}\n\nExit codes:\n  ${exits}, 2 invalid command line`)
}

const onCluster = (parser: Parser): Parser =>
  parser
    .option('--kubeconfig [PATH]', "the cluster; without PATH, kubectl's file")
    .option('--context <NAME>', 'a context other than the current one')

const outputOption = () =>
  new Option('-o, --output <FORMAT>', 'of the report').choices(['table', 'json']).default('table')

const withReport = (parser: Parser): Parser =>
  parser.option('--dry-run', 'check everything, store nothing').addOption(outputOption())

type ClusterFlags = { readonly kubeconfig?: string | true; readonly context?: string }

const clusterOf = ({ kubeconfig, context }: ClusterFlags): ClusterOptions => ({
  path: kubeconfig === true ? undefined : kubeconfig,
  context,
})

const clusterIfNamed = (flags: ClusterFlags): ClusterOptions | undefined =>
  (flags.kubeconfig ?? flags.context) === undefined ? undefined : clusterOf(flags)

function valid<T>(value: T, isValid: boolean, advice: string): T {
  if (!isValid) throw new InvalidArgumentError(advice)
  return value
}

const label = (text: string) =>
  valid(text, isDnsLabel(text), 'Give one name, of lower-case letters, digits and "-".')

const integer = (min: number, max: number) => (text: string) =>
  valid(
    Number(text),
    /^\d+$/.test(text) && Number(text) >= min && Number(text) <= max,
    `Give a number from ${min} to ${max}.`,
  )

function duration(text: string): number {
  const milliseconds = parseDuration(text)
  return valid(
    milliseconds,
    milliseconds >= 1000 && milliseconds <= 86_400_000,
    'Give a duration from 1s to 24h.',
  )
}
