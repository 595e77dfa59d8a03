/** The input that `outages.ts`, `warnings.ts` and `advice.ts` share when `health.ts` judges a Login's consumers. */
import type { WorkloadRestart } from '../../../src/k8s/crds/login.ts'
import type { ObservedState } from '../plan/step.ts'
import type { Delivery } from '../secret/secret.ts'
import type { State } from '../status.ts'
import type { Lockouts } from './lockouts.ts'
import type { PodGroup } from './pods.ts'

/** The facts from which the outages and the warnings are derived. */
export interface Situation {
  readonly observed: ObservedState
  /** The latest delivery. */
  readonly last: Delivery
  /** The state of the Ready condition. */
  readonly state: State
  /** The pods by workload. */
  readonly groups: ReadonlyMap<string, PodGroup>
  /** The next `status.restarts`: the workloads that have yet to serve with the new password. */
  readonly restarts: readonly WorkloadRestart[]
  readonly lockouts: Lockouts
}
