/** `mintonce adopt`: marks account Secrets for the next release of the same name. */

import type { Kube } from '../../src/k8s/kube.ts'
import { formatColumns } from '../shared/columns.ts'
import { type AdoptRow, adopt, type ReleaseFilter } from './adopt-secrets.ts'
import { describeFailure, type JobOutput } from './output.ts'
import type { SeedRow } from './seed-missing.ts'

export interface AdoptCommandOptions extends ReleaseFilter, JobOutput {
  readonly dryRun: boolean
  readonly output: 'table' | 'json'
}

/** Marks account Secrets and prints the result for each. Returns whether nothing failed. */
export async function runAdopt(
  kube: Kube,
  { dryRun, output, print, printError, ...target }: AdoptCommandOptions,
): Promise<boolean> {
  const problem = await namespaceProblem(kube, target)
  if (problem !== undefined) {
    printError(problem)
    return false
  }
  const rows = await adopt(kube, target, { dryRun })
  if (!rows.ok) {
    printError(`the Secrets cannot be listed: ${describeFailure(rows.failure)}`)
    return false
  }
  print(output === 'json' ? JSON.stringify(rows.value, null, 2) : resultTable(rows.value))
  const failed = rows.value.filter(({ result }) => result === 'failed').length
  const marked = rows.value.filter(({ result }) => result === 'marked').length
  printError(
    `${rows.value.length} account Secrets: ${marked} ${dryRun ? 'would be marked (dry run)' : 'marked'}, ${failed} failed`,
  )
  if (rows.value.length > 0 || target.release === undefined) return failed === 0
  printError(`there is no account Secret of a release ${target.release}`)
  return false
}

/**
 * Returns a message if the chosen namespace is missing or cannot be read. Listing a missing namespace succeeds with no
 * items, so a typo would look like success.
 */
export async function namespaceProblem(
  { getNamespace }: Pick<Kube, 'getNamespace'>,
  { namespace }: ReleaseFilter,
): Promise<string | undefined> {
  if (namespace === undefined) return undefined
  const found = await getNamespace(namespace)
  if (!found.ok) return `namespace ${namespace} cannot be read: ${describeFailure(found.failure)}`
  return found.value === undefined ? `there is no namespace ${namespace}` : undefined
}

export const resultTable = (rows: readonly (AdoptRow | SeedRow)[]): string =>
  formatColumns([
    ['NAMESPACE', 'SECRET', 'RESULT'],
    ...rows.map(({ namespace, secret, result, failure }) => [
      namespace,
      secret,
      failure === undefined ? result : `${result}: ${failure}`,
    ]),
  ])
