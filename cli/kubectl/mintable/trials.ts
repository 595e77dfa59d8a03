/** With `--server`, finds what the token can mint. Kubernetes lists permissions only for the user of a kubeconfig. */
import { randomUUID } from 'node:crypto'
import { forEachLimited } from '../../../src/core/concurrency.ts'
import type { Called } from '../calls.ts'
import { EXIT, KubectlError } from '../exit-codes.ts'
import type { Permissions } from './permissions.ts'

/** Sends a dry run of a mint request. */
type Trial = (name: string) => Promise<Called<unknown>>

/** The maximum number of names to try. Each costs one request. */
const MOST_TRIALS = 200
const AT_ONCE = 10

/**
 * Finds the names that the token may mint, by sending dry runs. `findCandidates` may return any names, because each is
 * confirmed with a dry run.
 */
export async function tryPermissions(
  trial: Trial,
  findCandidates: () => Promise<{ readonly names: readonly string[]; readonly isComplete: boolean }>,
): Promise<Permissions> {
  // The mint service checks the permission first. Only a rule without names covers one that does not exist.
  if (await isAllowed(trial, `permission-check.${randomUUID().slice(0, 8)}`)) return { to: 'all' }
  const { names, isComplete } = await findCandidates()
  const allowed: string[] = []
  await forEachLimited(names.slice(0, MOST_TRIALS), AT_ONCE, async (name) => {
    if (await isAllowed(trial, name)) allowed.push(name)
  })
  return { to: 'names', names: allowed.sort(), isComplete: isComplete && names.length <= MOST_TRIALS }
}

async function isAllowed(trial: Trial, name: string): Promise<boolean> {
  const answer = await trial(name)
  // A block is checked after the permission.
  if (answer.ok || answer.failureCode === 'PersonBlocked') return true
  if (answer.status === 403) return false
  // These responses are about the account, and come only after the permission was granted.
  if (answer.code === EXIT.notFound || answer.code === EXIT.conflict || answer.status === 422) return true
  throw new KubectlError(answer.code, answer.lines.join('\n'))
}
