/**
 * Waits until the replicas accept the new password. The operator also logs in to replicas, and stops trying the old
 * password once the new one is promoted.
 */

import { ExplainedError } from '../../controllers/core/message.ts'
import type { Endpoint, HostAndPort } from '../../controllers/databases/endpoint.ts'
import { nameOf } from '../../controllers/databases/errors.ts'
import { isRejectedLogin } from '../../controllers/databases/passwords.ts'
import { describeError } from '../../controllers/k8s/call-error.ts'
import { resolveHost } from '../../controllers/operator/connections/replicas.ts'
import type { ServerSpec } from '../../src/k8s/crds/account-set.ts'
import { RotationError } from './error.ts'
import type { RotateAdminServices } from './services.ts'

const WAIT_MS = 60_000
/** The time between login attempts. Each one that fails appears in the replica's log. */
const POLL_MS = 2000

/**
 * Waits until each replica accepts the new password, which is in `endpoint`. One that cannot be reached causes only a
 * warning.
 */
export async function waitForReplicas(
  services: RotateAdminServices,
  spec: ServerSpec,
  endpoint: Endpoint,
): Promise<void> {
  // `spec.server.tunnel` leads only to the primary.
  const { tunnel: _tunnel, ...server } = spec
  const deadline = services.now() + WAIT_MS

  async function waitFor(host: HostAndPort): Promise<void> {
    for (;;) {
      try {
        return (await services.openSession(endpoint, host)).close()
      } catch (error) {
        if (!isRejectedLogin(error)) throw error
        if (services.now() >= deadline)
          throw new RotationError(
            `the replica ${nameOf(host)} still rejects the new password after ${WAIT_MS / 1000} seconds. Check its replication`,
          )
      }
      await services.sleep(POLL_MS)
    }
  }

  const warnOfUnchecked = (host: HostAndPort) => (error: unknown) => {
    if (error instanceof RotationError) throw error
    const why = error instanceof ExplainedError ? error.message : describeError(error)
    services.printError(`warning: cannot check the new password on the replica ${nameOf(host)}: ${why}`)
  }

  async function waitForEachAddress(host: HostAndPort): Promise<void> {
    for (const address of host.address ? [host.address] : await resolveHost(host.host))
      await waitFor({ ...host, address }).catch(warnOfUnchecked({ ...host, address }))
  }

  for (const replica of new Map(endpoint.replicas.map((each) => [nameOf(each), each])).values())
    await services
      .withRoute({ ...endpoint, ...replica }, server, waitForEachAddress)
      .catch(warnOfUnchecked(replica))
}
