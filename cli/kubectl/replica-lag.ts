/**
 * Decides whether a command should pause because its tunnel may lead to a replica. A password counts as applied once
 * the primary has it, and nothing reports when it reaches a replica. Trial logins would show that, but each failure
 * counts toward a lockout.
 */

import type { Route } from '../shared/k8s/node-route.ts'
import { findRoute } from './address.ts'
import type { Kubectl } from './kubectl.ts'
import type { Obtained } from './sharing/borrow.ts'
import { findPod } from './tunnel/find-pod.ts'

/** How the common operators and charts name the Services and pods of replicas. */
const REPLICA_NAME = /-(r|ro|read|readonly|repl|replicas?|secondary|standby)(-\d+)?$/
/** The age at which a borrowed password is assumed to have reached the replicas. */
const REPLICATED_AFTER_MS = 10_000

/** Whether the server at the end of the route might not have the password yet. */
export async function mayLagBehind(
  route: Route | undefined,
  { status, borrowed }: Obtained,
  kubectl: Pick<Kubectl, 'exchange'>,
  signal: AbortSignal,
): Promise<boolean> {
  if (!route || (borrowed?.ageMs ?? 0) >= REPLICATED_AFTER_MS) return false
  if (REPLICA_NAME.test(route.forward.resource)) return true
  const usual = route.isInferred ? route : await findRoute(status, route.namespace, kubectl)
  if (!usual || usual.forward.resource === route.forward.resource) return false

  const podOf = ({ namespace, forward }: Route) =>
    findPod(kubectl, namespace, forward, signal).catch(() => undefined)
  const [chosen, primary] = await Promise.all([podOf(route), podOf(usual)])
  return chosen === undefined || chosen.name !== primary?.name
}
