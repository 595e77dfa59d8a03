/** Finds the workloads whose restart stops the last pod before its replacement is ready. */
import { at, type Json, textAt } from '../../../src/core/json.ts'

/** The setting that causes the downtime. */
export type DowntimeCause = 'Recreate' | 'maxUnavailable' | 'oneReplica'

/** The setting that makes a restart cause downtime, if any. `replicas` is undefined if unknown, as for a DaemonSet. */
export function findDowntimeCause(
  kind: string,
  object: Json,
  replicas: number | undefined,
): DowntimeCause | undefined {
  if (replicas === 0) return undefined
  const field = kind === 'deployment' ? 'strategy' : 'updateStrategy'
  if (kind === 'deployment' && textAt(object, 'spec', field, 'type') === 'Recreate') return 'Recreate'
  if (kind === 'statefulset' && replicas === 1) return 'oneReplica'
  const maxUnavailable = at(object, 'spec', field, 'rollingUpdate', 'maxUnavailable')
  // Deployments and StatefulSets round this percentage down, so only 100% covers all of their pods.
  const coversAll =
    typeof maxUnavailable === 'number'
      ? replicas !== undefined && maxUnavailable >= replicas
      : maxUnavailable === '100%'
  if (coversAll) return 'maxUnavailable'
  // A Deployment that may not surge always takes one pod down, even if its percentage rounds down to zero.
  const maxSurge = at(object, 'spec', field, 'rollingUpdate', 'maxSurge')
  const mayNotSurge = kind === 'deployment' && (maxSurge === 0 || maxSurge === '0%')
  return mayNotSurge && replicas === 1 ? 'maxUnavailable' : undefined
}
