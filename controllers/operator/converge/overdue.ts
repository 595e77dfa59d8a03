/**
 * Ends expired passwords while another cluster holds the users. That cluster may be gone, and MySQL and MariaDB do not
 * expire a password themselves. The holder would do the same, so this is the one write that any operator may make.
 */

import { earlierOf, hasPassed } from '../../../src/credentials/secret/expiry-time.ts'
import { settleAll } from '../../core/settle.ts'
import { isOverdueId, toOverdueId } from '../../databases/end-date.ts'
import { rejectionOf } from '../../databases/errors.ts'
import { type OwnershipMarker, passwordIdsOf } from '../../databases/ownership-marker.ts'
import { beginSweep, type Sweep, type SweepInput } from './context.ts'
import { changeDespiteSessions } from './lock.ts'
import { type Mutex, withMutex } from './mutex.ts'
import { plan } from './plan.ts'
import { finishRevoke } from './revoke.ts'
import { withSharedReads } from './together.ts'

/** How many users one sweep revokes. The AccountSet is retried within seconds, which does the rest. */
const BATCH = 20

/** `markers` only selects the candidates. `input.primary` must leave the holders in a marker as they are. */
export async function endOverduePasswords(
  input: SweepInput,
  markers: ReadonlyMap<string, OwnershipMarker>,
): Promise<void> {
  const sweep = beginSweep({ ...input, primary: withSharedReads(input.primary) })
  const usernames = [...markers]
    .filter(([, marker]) => findDueId(marker, sweep.now()) !== undefined)
    // A revocation that cannot be finished must not keep the other users from being locked.
    .sort(
      ([, a], [, b]) => Number(isOverdueId(a.unfinishedRevokeId)) - Number(isOverdueId(b.unfinishedRevokeId)),
    )
    .slice(0, BATCH)
    .map(([username]) => username)
  if (usernames.length === 0) return
  // A user that is blocked is tried at each retry, and must give way to the revocations of other AccountSets.
  input.onLocked(false)
  await settleAll(
    usernames.map((name) => rejectionOf(withMutex(sweep, name, (mutex) => revoke(sweep, mutex, name)))),
  )
}

/** Returns the id of the revocation to begin or to continue, if there is one. */
function findDueId(marker: OwnershipMarker, now: number): string | undefined {
  const { expiresAt, notAfter, unfinishedRevokeId } = marker
  if (hasPassed(earlierOf(expiresAt, notAfter), now)) return toOverdueId(passwordIdsOf(marker))
  return isOverdueId(unfinishedRevokeId) ? unfinishedRevokeId : undefined
}

/** Decides again under the user's mutex, because the holder may have set a newer password. */
async function revoke(sweep: Sweep, mutex: Mutex, username: string): Promise<void> {
  const { server, owner } = sweep
  const [found, now] = [await mutex.found, sweep.now()]
  const marker = found?.marker
  const id = marker?.owner === owner ? findDueId(marker, now) : undefined
  if (found === undefined || marker === undefined || id === undefined) return

  const { identity, passwords } = marker
  // It has no `revocation`, whose date would make a password stale that the holder has yet to apply.
  const password = { is: 'revoked', id } as const
  const { steps } = plan({
    server,
    owner,
    desired: { username, ...(identity && { identity }), password, isRemoved: true },
    // Both passwords of a dual password end, because the marker has the later expiry time.
    found: { ...found, marker: { ...marker, passwords: passwords && [] } },
    hasSessions: true,
    now,
  })
  for (const step of steps) {
    if (step.do === 'finishRevoke') await finishRevoke(sweep, mutex, username, step)
    else await changeDespiteSessions(sweep, username, step)
  }
}
