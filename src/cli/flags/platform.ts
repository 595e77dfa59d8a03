/** The flags and help of the jobs that a platform runs: `sweep`, `adopt`, `seed` and `convert`. */
import { Option, type Command as Parser } from 'commander'
import type { ClusterOptions } from '../../cluster/connect.ts'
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
  /** Undefined selects the pod's ServiceAccount. */
  readonly cluster: ClusterOptions | undefined
}

export interface AdoptOrSeedCommand {
  readonly is: 'adopt' | 'seed'
  readonly cluster: ClusterOptions
  /** Defaults to the context's namespace. */
  readonly namespace: string | undefined
  readonly allNamespaces: boolean
  readonly release: string | undefined
  readonly dryRun: boolean
  readonly output: 'table' | 'json'
}

export interface ConvertCommand {
  readonly is: 'convert'
  readonly part: 'hook' | 'job'
  /** Undefined selects the pod's ServiceAccount. */
  readonly cluster: ClusterOptions | undefined
  /** Files with ApplicationDefinitions. Required for the hook, optional for the job. */
  readonly definitions: readonly string[]
  /** Where the record is kept. */
  readonly platformNamespace: string
  /** Undefined selects all namespaces. */
  readonly namespace: string | undefined
  readonly dryRun: boolean
  readonly output: 'table' | 'json'
  /** How many releases are converted at once. */
  readonly concurrency: number
  /** How long the job waits for each release. */
  readonly deadlineSeconds: number
}

const dryRunOption = (): Option => new Option('--dry-run', 'check everything, store nothing')

export function declareSweep(program: Parser, onParsed: OnParsed<SweepCommand>): void {
  addClusterCommand(program, 'sweep', {
    summary: 'Sync the account Secrets of all releases, once',
    details: `See docs/platform/keeping-in-step.md. ${RUNS_IN_POD} ${READS_SETTINGS}`,
    example: '--kubeconfig',
  }).action((flags) => onParsed({ is: 'sweep', cluster: clusterIfNamed(flags) }))
}

const ADOPT_OR_SEED = {
  adopt: {
    summary: 'Before a backup: mark account Secrets for adoption',
    details: 'The next release of the same name takes them over.',
  },
  seed: {
    summary: 'After an outage: create missing account Secrets',
    details: 'Their passwords are never shown. Restore a lost Secret first: a seed replaces its password.',
  },
}

export function declareAdoptAndSeed(program: Parser, onParsed: OnParsed<AdoptOrSeedCommand>): void {
  for (const is of ['adopt', 'seed'] as const) {
    const { summary, details } = ADOPT_OR_SEED[is]
    addClusterCommand(program, is, {
      summary,
      details: `${details} See docs/platform/restore.md.`,
      example: '-n tenant-acme --dry-run',
    })
      .addOption(dryRunOption())
      .addOption(outputOption())
      .option('-n, --namespace <NAME>', "the namespace (default: the context's)", label)
      .addOption(new Option('-A, --all-namespaces', 'every namespace').conflicts('namespace'))
      .option('--release <NAME>', 'only the Secrets of this HelmRelease', label)
      .action((flags) => {
        const { namespace, allNamespaces = false, release, dryRun = false, output } = flags
        onParsed({ is, cluster: clusterOf(flags), namespace, allNamespaces, release, dryRun, output })
      })
  }
}

const CONVERT_EXAMPLE = '--platform-namespace cozy-system --definitions *.yaml --dry-run'

/** The platform's default timeout for an upgrade is ten minutes. */
const DEFAULT_DEADLINE_SECONDS = 900

const CONVERT_PARTS = {
  hook: {
    summary: 'Before the charts change: write the account Secrets',
    details: 'They get the passwords that the applications have.',
    definitions: 'required',
  },
  job: {
    summary: 'After the charts have changed: remove the plaintext',
    details: 'It rotates what tenants could read, and fails while a release is left out.',
    definitions: 'for kinds whose definition in the cluster has no block',
  },
}

export function declareConvert(program: Parser, onParsed: OnParsed<ConvertCommand>): void {
  const convert = addCommand(program, 'convert', {
    summary: 'Convert existing passwords',
    details: 'See docs/platform/converting.md.',
    example: `hook ${CONVERT_EXAMPLE}`,
  })
  declareConvertPart(convert, 'hook', onParsed)
  declareConvertPart(convert, 'job', onParsed)
}

function declareConvertPart(convert: Parser, part: 'hook' | 'job', onParsed: OnParsed<ConvertCommand>): void {
  const help = CONVERT_PARTS[part]
  const parser = addClusterCommand(convert, part, {
    summary: help.summary,
    details: `${help.details} ${RUNS_IN_POD} ${READS_SETTINGS}`,
    example: CONVERT_EXAMPLE,
  })
    .addOption(dryRunOption())
    .addOption(outputOption())
    .argument('[FILE...]')
    .usage('[options]')
    .option('--platform-namespace <NAME>', 'where the record is kept (required)', label)
    .option('--definitions <FILE...>', `ApplicationDefinitions, ${help.definitions}`)
    .option('-n, --namespace <NAME>', 'only this namespace', label)
    .option('--concurrency <N>', 'how many releases to convert at once', integer(1, 64), 8)
  if (part === 'job')
    parser.option('--deadline <SECONDS>', 'for each release', integer(1, 86_400), DEFAULT_DEADLINE_SECONDS)

  parser.action((files: string[], flags) => {
    const { definitions = [], platformNamespace, namespace, dryRun = false, output, concurrency } = flags
    if (platformNamespace === undefined) parser.error('--platform-namespace is required')
    if (part === 'hook' && definitions.length === 0) parser.error('--definitions is required')
    if (files.length > 0 && definitions.length === 0) parser.error(`unexpected argument '${files[0]}'`)
    onParsed({
      is: 'convert',
      part,
      cluster: clusterIfNamed(flags),
      definitions: [...definitions, ...files],
      platformNamespace,
      namespace,
      dryRun,
      output,
      concurrency,
      deadlineSeconds: flags.deadline ?? DEFAULT_DEADLINE_SECONDS,
    })
  })
}
