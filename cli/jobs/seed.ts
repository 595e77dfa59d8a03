/** `mintonce seed`: creates missing account Secrets. */
import type { PlatformServices } from '../../src/platform/services.ts'
import { syncServicesWith } from '../../src/platform/services.ts'
import { type AdoptCommandOptions, namespaceProblem, resultTable } from './adopt.ts'
import { describeFailure } from './output.ts'
import { type SeedRow, seedMissing } from './seed-missing.ts'

/** Seeds missing account Secrets and prints the result for each. Returns whether nothing failed. */
export async function runSeed(
  services: PlatformServices,
  { dryRun, output, print, printError, ...target }: AdoptCommandOptions,
): Promise<boolean> {
  const failed = (why: string) => {
    printError(why)
    return false
  }
  const problem = await namespaceProblem(services.kube, target)
  if (problem !== undefined) return failed(problem)
  const self = await services.self()
  if (!self.ok) return failed(`cannot identify the caller: ${describeFailure(self.failure)}`)
  const releases = await seedMissing(
    syncServicesWith(services, () => undefined),
    target,
    { by: self.value, dryRun },
  )
  if (!releases.ok) return failed(`cannot list HelmReleases: ${describeFailure(releases.failure)}`)
  if (releases.value.length === 0 && target.release !== undefined) {
    return failed(`there is no release ${target.release} with minted credentials`)
  }
  const rows = releases.value.flat()
  const named = rows.map((row) => ({ ...row, secret: row.secret || `${row.release}.*` }))
  print(output === 'json' ? JSON.stringify(rows, null, 2) : resultTable(named))
  const count = (wanted: SeedRow['result']) => rows.filter(({ result }) => result === wanted).length
  printError(
    `${count('seeded')} ${dryRun ? 'would be seeded (dry run)' : 'seeded'}, ${count('skipped')} skipped, ${count('failed')} failed`,
  )
  return count('failed') === 0
}
