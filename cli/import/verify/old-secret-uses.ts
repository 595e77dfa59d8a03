/** Finds the settings of a workload that name a Secret with an old password. */
import type { Name } from '../../../src/k8s/crds/login.ts'
import type { Lookup } from '../../shared/k8s/pod-variables.ts'
import type { Container } from '../cluster/inputs.ts'
import { titleOf, type Workload } from '../cluster/workloads.ts'
import { listNamedSecrets, type NamedSecret } from '../evidence/settings.ts'

export interface OldSecret extends Name {
  readonly username: string
  /** The keys whose values stop working with the revocation. */
  readonly keys: readonly string[]
}

export interface Use extends NamedSecret {
  readonly workload: Workload
}

export function listOldUses(
  { workload, containers }: { readonly workload: Workload; readonly containers: readonly Container[] },
  lookup: Lookup,
  secrets: readonly OldSecret[],
): readonly Use[] {
  const own = secrets.filter(({ namespace }) => namespace === workload.namespace)
  if (own.length === 0) return []
  return listNamedSecrets(containers, lookup)
    .filter(({ name, key }) => own.some((each) => each.name === name && (!key || each.keys.includes(key))))
    .map((secret) => ({ ...secret, workload }))
}

/** The object to change. */
export const subjectOf = ({ workload, setting: { source } }: Use): string =>
  titleOf(source ? { ...source, namespace: workload.namespace } : workload)
