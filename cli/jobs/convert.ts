/** `mintonce convert hook` and `mintonce convert job`. */
import type { Failure } from '../../src/core/failure.ts'
import { kindsToConvert } from '../conversion/definitions.ts'
import { hook } from '../conversion/hook.ts'
import { type JobOptions, runConversionJob } from '../conversion/job.ts'
import { NOT_STARTED, type ReleaseReport, type RunFailure, type RunResult } from '../conversion/run.ts'
import type { JobServices } from '../conversion/services.ts'
import type { ConvertOutput } from './convert-output.ts'
import { hookReport, jobReport } from './convert-reports.ts'
import { describeFailure } from './output.ts'

/** Runs a subcommand and prints its report. Returns why it failed, or undefined on success. */
type Subcommand = (
  services: JobServices,
  output: ConvertOutput,
  options: JobOptions,
) => Promise<string | undefined>

/** Runs `mintonce convert hook`. Skipped releases do not fail the hook, so that they do not block the others. */
export const convertHook: Subcommand = async (services, output, options) => {
  const { signal, dryRun } = options
  const inCluster = await services.kube.listDefinitions({ signal })
  if (!inCluster.ok && signal.aborted) return describeInterruption(NOT_STARTED)
  if (!inCluster.ok) return `the definitions of the cluster cannot be listed: ${describe(inCluster.failure)}`
  const kinds = kindsToConvert(options.files, inCluster.value, options.hosts)
  if (!kinds.ok) return describe(kinds.failure)
  const result = await hook(services, { ...options, kinds: kinds.value })
  if (!('releases' in result)) return describeRunFailure(result, services)
  const { is, releases, total } = result
  output.log('info', 'conversion_end', { part: 'hook', is, dryRun, done: releases.length, total })
  output.report(hookReport(result, options))
  return is === 'interrupted' ? describeInterruption(result) : undefined
}

/**
 * Runs `mintonce convert job`. It succeeds only when the record has no skips or, in a dry run, when nothing would be
 * skipped.
 */
export const convertJob: Subcommand = async (services, output, options) => {
  const { namespace, release, dryRun } = options
  const result = await runConversionJob(services, options)
  if (!('releases' in result)) return describeRunFailure(result, services)
  const { is, releases, total, doneBefore, skipped } = result
  const counts = { done: releases.length, total, left: skipped.length }
  output.log('info', 'conversion_end', { part: 'job', is, dryRun, ...counts })
  output.report(jobReport(result, options))
  if (is === 'interrupted') return describeInterruption(result)
  // A mistyped name would look like success. Only warn, because a platform may have nothing to convert.
  if (total + doneBefore === 0) {
    const chosen = release === undefined ? `namespace ${namespace}` : `release ${namespace}/${release}`
    const nothing = namespace === undefined ? 'nothing' : `nothing of ${chosen}`
    output.printError(
      `${nothing} is recorded in namespace ${services.platformNamespace}: has the hook run there?`,
    )
  }
  const { size } = new Set(skipped.map((each) => `${each.namespace}/${each.release}`))
  if (size === 0) return undefined
  const count = size === 1 ? '1 release' : `${size} releases`
  if (dryRun) return `${count} would be left out`
  return `${count} left out, as a whole or in part: fix the problems in the table, and run the job again`
}

const describeInterruption = ({ releases, total }: RunResult<ReleaseReport>): string =>
  total === 0
    ? 'interrupted before any release was looked at: run it again'
    : `interrupted after ${releases.length} of ${total} releases: run it again, and it goes on from there`

function describeRunFailure(run: RunFailure, { platformNamespace }: JobServices): string {
  if (run.is === 'unreadable') {
    return `the record was edited and cannot be read: ${run.keys.join(', ')} in namespace ${platformNamespace}; fix or delete these keys, and run it again`
  }
  const problem = `could not ${run.what}: ${describe(run.failure)}`
  switch (run.failure.reason) {
    case 'kube_absent':
      return `${problem}: is there a namespace ${platformNamespace}?`
    case 'value_altered':
      return `${problem}: something (a mutating admission webhook?) changes the values of account Secrets, so that no password matches; exempt them, delete Secret ${run.failure.secret} and any other that the log names, and run it again`
    default:
      return `${problem}; what was written stays, and another run goes on from there`
  }
}

function describe(failure: Failure): string {
  switch (failure.reason) {
    case 'definition_wrong':
      return `ApplicationDefinition ${failure.definition}: ${failure.field}: ${failure.problem}`
    case 'definitions_ambiguous':
      return `kind ${failure.kind} has more than one definition: ${failure.definitions.join(', ')}`
    default:
      return describeFailure(failure)
  }
}
