/** Finds a Helm release whose last operation did not succeed. Helm keeps each revision in a Secret, with labels. */

import { shellWord } from '../../src/core/text.ts'
import { age, type ClusterReader } from '../shared/cluster/reader.ts'
import { type CheckResult, PATIENCE_MS, warning } from './finding.ts'
import { NAMESPACE } from './installation.ts'

interface Revision {
  readonly release: string
  readonly version: number
  readonly status: string
  readonly createdAt: string | undefined
}

/**
 * Checks the last revision of a release. Without `release`, it checks all in mintonce's namespace, because a failed
 * installation may have left no Deployment.
 */
export async function checkHelm(
  reader: ClusterReader,
  release: string | undefined,
): Promise<readonly CheckResult[]> {
  const options = { isMetadataOnly: true, labelSelector: 'owner=helm' }
  const revisions = await reader.collect('v1/secrets', NAMESPACE, options, ({ metadata }): Revision => {
    const { name = '', version, status = '' } = metadata.labels ?? {}
    return { release: name, version: Number(version), status, createdAt: metadata.creationTimestamp }
  })
  const ours = revisions.filter((revision) => (release ?? revision.release) === revision.release)
  return [...Map.groupBy(ours, (revision) => revision.release).values()].flatMap(checkHistory)
}

function checkHistory(history: readonly Revision[]): readonly CheckResult[] {
  const [last, ...earlier] = history.toSorted((one, other) => other.version - one.version)
  if (!last) return []
  const { release, version, status, createdAt } = last
  const isStuck = status.startsWith('pending-') && age(createdAt) > PATIENCE_MS
  if (status !== 'failed' && !isStuck) return []

  const problem = isStuck
    ? `revision ${version} has been ${status} since ${createdAt}, and Helm rejects other upgrades in the meantime`
    : `revision ${version} failed, so the cluster may have only a part of it`
  const good = earlier.find((each) => each.status === 'deployed')
  const again = isStuck
    ? `delete its record, the Secret sh.helm.release.v1.${release}.v${version}, and install it again`
    : 'run "helm upgrade --install" again'
  const remedy = good
    ? `helm rollback ${shellWord(release)} ${good.version} -n ${NAMESPACE} # then fix the cause and upgrade again`
    : `fix the cause that "helm history" shows, then ${again}`
  return [warning('ReleaseUnfinished', `Helm release ${release}`, problem, remedy)]
}
