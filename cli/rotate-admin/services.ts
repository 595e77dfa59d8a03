/** The process dependencies of `mintonce rotate-admin`. */

import type { Endpoint, HostAndPort } from '../../controllers/databases/endpoint.ts'
import type { Deps } from '../../src/core/deps.ts'
import type { ServerSpec } from '../../src/k8s/crds/account-set.ts'
import type { AdminCluster } from './cluster.ts'
import type { OpenSession } from './servers/session.ts'

export interface RotateAdminServices extends Pick<Deps, 'now' | 'randomBytes'> {
  readonly cluster: AdminCluster
  /** Runs `work` with the address at which this machine reaches the endpoint, which may be that of a tunnel. */
  readonly withRoute: (
    endpoint: Endpoint,
    server: ServerSpec,
    work: (host: HostAndPort) => Promise<void>,
  ) => Promise<void>
  readonly openSession: OpenSession
  readonly print: (line: string) => void
  readonly printError: (line: string) => void
  readonly sleep: (milliseconds: number) => Promise<void>
}
