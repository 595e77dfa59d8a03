/**
 * Plans the deletion of a release's Jobs. Helm updates a Job in the manifest like any other object, but Kubernetes
 * rejects a change of its pod template.
 */
import { resourceOf, titleOf, type Workload } from '../cluster/workloads.ts'
import type { HelmDeployment } from '../deployment/deployments.ts'
import { commandsFor, type ImportStep, shellStep } from '../output/commands.ts'
import type { Proposal } from '../proposal.ts'
import { listOf } from '../wording.ts'

/**
 * Returns the changed Jobs of the release that keep their name. One with the revision in its name is a new object after
 * each upgrade.
 */
const listFixedJobs = ({ release, workloads }: HelmDeployment): readonly Workload[] =>
  workloads.filter(
    ({ isReleaseJob, name }) => isReleaseJob && !name.split('-').includes(String(release.revision)),
  )

/**
 * Returns the step that deletes the Jobs from `listFixedJobs`, if there are any. It must precede each operation that
 * changes the credentials of the release. The command ignores a missing Job, because a TTL may have deleted it already.
 */
export function toJobDeletionSteps(proposal: Proposal, deployment: HelmDeployment): readonly ImportStep[] {
  const jobs = listFixedJobs(deployment)
  const { kubectl } = commandsFor(proposal)
  return shellStep(
    `Delete ${listOf(jobs.map(titleOf))} once finished, because Kubernetes cannot change an existing Job. Helm will run ${jobs.length > 1 ? 'them' : 'it'} again in the next step, so check that this is safe.`,
    jobs.map((job) => kubectl('-n', job.namespace, 'delete', '--ignore-not-found', resourceOf(job))),
  )
}
