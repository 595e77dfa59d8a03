/** Asks the mint service what minting would do. Everyone who may mint can, even without permission to read. */
import type { Issued } from '../../src/client/client.ts'
import type { Calls } from './calls.ts'
import type { Issue } from './command-line.ts'
import { KubectlError } from './exit-codes.ts'

/** Mints in a dry run. Throws a KubectlError if minting would fail. */
export async function tryMinting(
  { force, parallel, expirationSeconds, timeoutMs }: Issue,
  calls: Calls,
): Promise<Issued['status']> {
  const trial = await calls.issue('mint', { dryRun: true, force, parallel, expirationSeconds }, timeoutMs)
  if (!trial.ok) throw new KubectlError(trial.code, trial.lines.join('\n'))
  return trial.value.status
}
