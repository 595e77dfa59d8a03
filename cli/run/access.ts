/** `mintonce access`: connects `cli/access` to a cluster. */

import type { Fetch } from '../../src/core/deps.ts'
import { toSentence } from '../../src/core/finding.ts'
import { visible } from '../../src/core/text.ts'
import { reviewAccess } from '../access/access.ts'
import { toCsv, toJson } from '../access/export.ts'
import { toTable } from '../access/table.ts'
import type { AccessCommand } from '../flags/access.ts'
import { ServerError } from '../kubectl/server/error.ts'
import { openCluster, toKubectlFlags } from '../shared/cluster/connect.ts'
import { openMintService, readServer } from './mint-service.ts'
import { printError } from './process.ts'

/** Prints the report, and returns the exit code. */
export async function runAccess(command: AccessCommand): Promise<number> {
  const server = readServer(command.server, { isRequired: true })
  const cluster = await openCluster(command.cluster)
  const fetch: Fetch = (request) => cluster.fetch(request)
  const mintService = await openMintService(server, { ...command.cluster, fetch }).catch((error: unknown) => {
    throw error instanceof ServerError ? new Error(`${error.message}. Nothing was read`) : error
  })
  const namespace = command.isAllNamespaces ? undefined : (command.namespace ?? cluster.namespace)
  const report = await reviewAccess(
    { fetch, mintService, now: () => Date.now() },
    { namespace, person: command.person, kubectlFlags: toKubectlFlags(command.cluster) },
  ).finally(mintService.close)

  // A row stays on one line in a pipe, where a program may search it.
  const width = process.stdout.columns || undefined
  const format = { table: () => toTable(report, width), json: () => toJson(report), csv: () => toCsv(report) }
  process.stdout.write(format[command.output]())
  if (command.output === 'json') process.stdout.write('\n')
  for (const gap of report.gaps) printError(visible(`the report is incomplete: ${toSentence(gap)}`))
  await mintService.advise()
  return report.isComplete ? 0 : 1
}
