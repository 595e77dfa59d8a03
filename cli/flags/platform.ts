/** The flags and help of the jobs that a platform runs: `sweep`, `adopt`, `seed` and `convert`. */
import { Option, type Command as Parser } from 'commander'
import type { ClusterOptions } from '../shared/cluster/connect.ts'
import {
  addClusterCommand,
  addCommand,
  clusterIfNamed,
  clusterOf,
  integer,
  label,
  type OnParsed,
  outputOption,
  READS_SETTINGS,
  RUNS_IN_POD,
} from './shared.ts'

export interface SweepCommand {
  readonly is: 'sweep'
  /** The kubeconfig and context to use. Undefined selects the pod's ServiceAccount. */
  readonly cluster: ClusterOptions | undefined
}

export interface AdoptOrSeedCommand {
  readonly is: 'adopt' | 'seed'
  readonly cluster: ClusterOptions
  /** The namespace to process. Defaults to the context's namespace. */
  readonly namespace: string | undefined
  readonly allNamespaces: boolean
  readonly release: string | undefined
  readonly dryRun: boolean
  readonly output: 'table' | 'json'
}

export interface ConvertCommand {
  readonly is: 'convert'
  readonly part: 'hook' | 'job'
  /** The kubeconfig and context to use. Undefined selects the pod's ServiceAccount. */
  readonly cluster: ClusterOptions | undefined
  /** Files with ApplicationDefinitions. Required for the hook, optional for the job. */
  readonly definitions: readonly string[]
  /** The namespace in which the conversion record is stored. */
  readonly platformNamespace: string
  /** The namespace whose releases are converted. Undefined selects all namespaces. */
  readonly namespace: string | undefined
  /** The only release for the job. It is converted even if its deployed chart cannot be checked. */
  readonly release: string | undefined
  readonly dryRun: boolean
  readonly output: 'table' | 'json'
  /** How many releases are converted at once. */
  readonly concurrency: number
  /** How long the job waits for each release. */
  readonly deadlineSeconds: number
}

const dryRunOption = (): Option => new Option('--dry-run', 'run all checks without changing anything')

export function declareSweep(program: Parser, onParsed: OnParsed<SweepCommand>): void {
  addClusterCommand(program, 'sweep', {
    summary: 'Sync the account Secrets of all releases and exit',
    details: `See docs/mint-service/gitops-and-webhooks.md for how Secrets are kept in sync.\n\n${RUNS_IN_POD} ${READS_SETTINGS}`,
    example: '--kubeconfig',
  }).action((flags) => onParsed({ is: 'sweep', cluster: clusterIfNamed(flags) }))
}

const ADOPT_OR_SEED = {
  adopt: {
    summary: 'Mark account Secrets for adoption before a backup',
    details: 'The next release with the same name adopts the marked Secrets.',
  },
  seed: {
    summary: 'Create missing account Secrets after an outage',
    details:
      'The generated passwords are never displayed. Restore any lost Secrets first, because seeding replaces their passwords.',
  },
}

export function declareAdoptAndSeed(program: Parser, onParsed: OnParsed<AdoptOrSeedCommand>): void {
  for (const is of ['adopt', 'seed'] as const) {
    const { summary, details } = ADOPT_OR_SEED[is]
    addClusterCommand(program, is, {
      summary,
      details: `${details} See docs/platform/installing-on-a-platform.md.`,
      example: '-n tenant-acme --dry-run',
    })
      .addOption(dryRunOption())
      .addOption(outputOption())
      .option('-n, --namespace <NAME>', 'namespace to process (default: from the current context)', label)
      .addOption(new Option('-A, --all-namespaces', 'process all namespaces').conflicts('namespace'))
      .option('--release <NAME>', 'process only the Secrets of this HelmRelease', label)
      .action((flags) => {
        const { namespace, allNamespaces = false, release, dryRun = false, output } = flags
        onParsed({ is, cluster: clusterOf(flags), namespace, allNamespaces, release, dryRun, output })
      })
  }
}

const CONVERT_EXAMPLE = '--platform-namespace mintonce --definitions *.yaml --dry-run'

/** How long the job waits for each release by default. The platform's default timeout for an upgrade is ten minutes. */
const DEFAULT_DEADLINE_SECONDS = 900

const CONVERT_PARTS = {
  hook: {
    summary: 'Create account Secrets before the charts are upgraded',
    details: 'The Secrets are created from the passwords that the applications currently use.',
    definitions: 'required',
  },
  job: {
    summary: 'Remove plaintext passwords after the charts are upgraded',
    details:
      'The job rotates the passwords that tenants could read. It fails as long as any release is skipped.',
    definitions: 'for kinds whose definition in the cluster has no credentials block',
  },
}

export function declareConvert(program: Parser, onParsed: OnParsed<ConvertCommand>): void {
  const convert = addCommand(program, 'convert', {
    summary: 'Convert the existing passwords of a platform',
    details: 'See docs/platform/converting-applications.md.',
    example: `hook ${CONVERT_EXAMPLE}`,
  })
  declareConvertPart(convert, 'hook', onParsed)
  declareConvertPart(convert, 'job', onParsed)
}

function declareConvertPart(convert: Parser, part: 'hook' | 'job', onParsed: OnParsed<ConvertCommand>): void {
  const help = CONVERT_PARTS[part]
  const parser = addClusterCommand(convert, part, {
    summary: help.summary,
    details: `${help.details}\n\n${RUNS_IN_POD} ${READS_SETTINGS}`,
    example: CONVERT_EXAMPLE,
  })
    .addOption(dryRunOption())
    .addOption(outputOption())
    .option(
      '--platform-namespace <NAME>',
      'namespace in which to store the conversion record (required)',
      label,
    )
    .option('--definitions <FILE...>', `files that contain ApplicationDefinitions (${help.definitions})`)
    .option('-n, --namespace <NAME>', 'convert only the releases in this namespace', label)
    .option('--concurrency <N>', 'number of releases to convert in parallel', integer(1, 64), 8)
  if (part === 'job')
    parser
      .option(
        '--release <NAME>',
        'convert only this HelmRelease, even if its deployed chart cannot be checked (requires --namespace)',
        label,
      )
      .option(
        '--deadline <SECONDS>',
        'how long to wait for each release',
        integer(1, 86_400),
        DEFAULT_DEADLINE_SECONDS,
      )

  parser.action((flags) => {
    const {
      definitions = [],
      platformNamespace,
      namespace,
      release,
      dryRun = false,
      output,
      concurrency,
    } = flags
    if (platformNamespace === undefined) parser.error('--platform-namespace is required')
    if (part === 'hook' && definitions.length === 0) parser.error('--definitions is required')
    if (release !== undefined && namespace === undefined) parser.error('--release requires --namespace')
    onParsed({
      is: 'convert',
      part,
      cluster: clusterIfNamed(flags),
      definitions,
      platformNamespace,
      namespace,
      release,
      dryRun,
      output,
      concurrency,
      deadlineSeconds: flags.deadline ?? DEFAULT_DEADLINE_SECONDS,
    })
  })
}
