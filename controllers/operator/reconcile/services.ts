/** The dependencies of a reconciliation. */
import type { Deps } from '../../../src/core/deps.ts'
import type { ServerSpec } from '../../../src/k8s/crds/account-set.ts'
import type { Database } from '../../databases/database.ts'
import type { Endpoint } from '../../databases/endpoint.ts'
import type { OperatorCluster } from '../kubernetes/cluster.ts'

export interface OperatorServices extends Pick<Deps, 'now' | 'log'> {
  readonly cluster: OperatorCluster
  readonly openDatabase: (endpoint: Endpoint) => Database
  /** Returns why the server would reject or truncate this username, as a phrase that follows the name in a message. */
  readonly findUsernameProblem: (engine: ServerSpec['engine'], username: string) => string | undefined
  /** The offset from `now` to the API server's clock, which dates the passwords and revocations. */
  readonly clockOffsetMs?: () => number
  /** Identifies this operator process in the Events that it creates. */
  readonly instance: string
  /** The longest time between two reconciliations of an AccountSet, and between two reads of its admin Secret. */
  readonly resyncMs: number
}

/** The current time by the API server's clock. */
export const clusterNow = ({ now, clockOffsetMs }: Pick<OperatorServices, 'now' | 'clockOffsetMs'>): number =>
  now() + (clockOffsetMs?.() ?? 0)
