/** Keeps a copy of the AccountSet in a second cluster from locking out the operator of the first. */

import { judgeClaim, toClaim, toTakeOver } from '../../controllers/databases/holder.ts'
import { listOwnMarkers } from '../../controllers/databases/ownership-marker.ts'
import { adviseOnOtherCluster } from '../../controllers/k8s/take-over.ts'
import { ownerOf } from '../../controllers/operator/reconcile/desired-state.ts'
import type { AdminCluster } from './cluster.ts'
import { RotationError } from './error.ts'
import type { Session } from './servers/session.ts'
import type { Target } from './target.ts'

/** Throws if another cluster holds the users of any AccountSet that has this admin Secret. */
export async function requireHolder(
  cluster: AdminCluster,
  { readers, endpoint }: Target,
  session: Session,
): Promise<void> {
  const ownId = await cluster.getId()
  for (const set of readers) {
    const id = ownId ?? set.status?.cluster?.id
    const owner = ownerOf(set)
    const markers = listOwnMarkers(owner, await session.findMarkers(owner))
    // The command may not read the account Secrets, so it knows none of their passwords.
    const claim = toClaim(set, id, () => false)
    const { is, holders } = judgeClaim(claim, endpoint, [...markers.values()])
    if (is === 'holds') continue
    const advice = adviseOnOtherCluster(set.metadata, id && toTakeOver(holders))
    throw new RotationError(
      `another cluster holds the users of AccountSet "${set.metadata.name}", and a new admin password would lock out its operator. Run the command in that cluster. ${advice}`,
    )
  }
}
