/**
 * Detects the changes to a release that the printed `helm upgrade` command would revert. That command matches the
 * release at the time of the import.
 */
import { isSameJson } from '../../../src/core/json.ts'
import { readAppliedPatches } from './applied-patches.ts'
import type { FullRelease } from './releases.ts'

/** What has changed and what to do, as sentences. `planned` is undefined if Helm has pruned that revision. */
export function describeReleaseChange(
  planned: FullRelease | undefined,
  current: FullRelease,
): string | undefined {
  const title = `Helm release ${current.namespace}/${current.name}`
  const again = 'Abandon this import as its README describes, without the rollback, and import again.'
  if (!planned) return `The ${title} has been upgraded many times since this import. ${again}`
  if (!isSameJson(readAppliedPatches(planned), readAppliedPatches(current)))
    return `Another import has changed the post-renderer of the ${title}, and the printed upgrade would undo that. ${again}`
  if (planned.chart.version === current.chart.version) return undefined
  return `The ${title} now has version ${current.chart.version} of its chart, and the printed upgrade would return to ${planned.chart.version}. ${again}`
}
