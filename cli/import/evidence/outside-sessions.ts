/** Finds the sessions that none of a user's known clients accounts for. A revocation would lock such a client out. */
import { isLocalhost } from '../../../src/core/loopback.ts'
import type { Workload } from '../cluster/workloads.ts'
import type { Sessions } from '../findings.ts'
import type { Suspect } from './clients.ts'
import { isOperator, isPooler, type Topology } from './topology.ts'

/** Whether the sessions come from a pooler. They then belong to its clients, and outlast them for a while. */
export const isFromPooler = ({ address }: Sessions, topology: Topology): boolean =>
  topology.workloadAt(address)?.containers.some(isPooler) === true

export function isFromOperator({ address }: Sessions, topology: Topology): boolean {
  const workload = topology.workloadAt(address)
  return workload !== undefined && isOperator(workload)
}

/**
 * Whether these are local sessions of a sidecar of the server, which is already reported as a suspect. Once the sidecar
 * has another user, any local session that remains counts again.
 */
export function isFromSidecar(
  { username, address }: Sessions,
  suspects: readonly Suspect[],
  { isOpaque }: Topology,
): boolean {
  const runsThisServer = ({ pods }: Workload) => pods.some(({ addresses }) => addresses.some(isOpaque))
  return (
    isLocalhost(address ?? '') &&
    suspects.some(
      (each) => each.kind === 'sidecar' && each.username === username && runsThisServer(each.workload),
    )
  )
}

/**
 * Returns the sessions that neither the clients, a pooler nor the operator accounts for. `sessions` are those of one
 * user.
 */
export function findOutsideSessions(
  sessions: readonly Sessions[],
  clients: readonly Workload[],
  topology: Topology,
): readonly Sessions[] {
  const pods = clients.flatMap((workload) => workload.pods)
  // A server outside the cluster often sees the node's address in place of the pod's.
  const own = new Set([
    ...pods.flatMap(({ addresses, nodeAddresses }) => [...addresses, ...nodeAddresses]),
    ...clients.flatMap(({ pastAddresses = [] }) => pastAddresses),
  ])
  const isDirect = ({ address }: Sessions) => own.has(address ?? '')
  // If no session shows a client's address, a service mesh or a proxy may be hiding them all.
  const mayBeHidden = !sessions.some(isDirect)
  return sessions.filter((each) => {
    if (isDirect(each) || isFromPooler(each, topology) || isFromOperator(each, topology)) return false
    return !(mayBeHidden && topology.isOpaque(each.address))
  })
}

export const addressOf = ({ address }: Sessions): string => address ?? 'an unknown address'
