/**
 * When a rollout may be judged from watches, and needs no new lists. A watch can be behind. That does no harm while it
 * shows an old pod, because the rotation then waits. But a revoke needs proof that no old pod is missing.
 */
import { sleep } from '../../core/time-limit.ts'
import type { Cluster } from '../cluster.ts'
import { isPod, kubectlName, type Reader, restartAnnotation } from '../consumers/consumers.ts'
import type { WatchedReaders } from '../consumers/list-cache.ts'
import { findOldReaders } from '../consumers/old-pods.ts'
import { hasReached } from '../consumers/watches.ts'
import { type Login, secretOf } from '../login.ts'
import type { Seen } from '../plan/step.ts'
import { lastDelivery } from '../secret/record.ts'
import type { Memory } from './services.ts'

/** How long a watch gets to show the helper's own restarts. */
const CATCH_UP = { tries: 20, pauseMs: 50 }

/** Undefined if only new lists can tell. */
export async function findRolloutReaders(
  cluster: Cluster,
  seen: Seen,
  memory: Memory,
): Promise<readonly Reader[] | undefined> {
  const { login, secret, now } = seen
  const last = lastDelivery(login, secret)
  if (!secret || !last?.isRolling) return undefined
  const watched = await awaitOwnRestarts(cluster, seen, memory)
  if (!watched) return undefined

  // This comes before the restarts, so the end of an old pod takes the watch past this version.
  if (memory.podsAfterDelivery?.id !== last.id)
    memory.podsAfterDelivery = {
      id: last.id,
      version: await cluster.readPodsVersion(login.metadata.namespace),
    }

  const { readers, podsVersion } = watched
  const showsOldPod = findOldReaders(readers, { login, secret, last, now }).some(isPod)
  const showsEveryOldPod =
    hasReached(podsVersion, memory.podsAfterDelivery.version) && !readers.some(isStarting)
  return showsOldPod || showsEveryOldPod ? readers : undefined
}

/** It may have read the old password, which only a later status would show. */
const isStarting = ({ isScheduled, hasStarted }: Reader): boolean => isScheduled === true && !hasStarted

/** This process has restarted the workload, but the workload does not show it. */
export function lacksRestart(reader: Reader, login: Login, { restarted }: Memory): boolean {
  if (!restarted?.names.has(kubectlName(reader))) return false
  return reader.annotations[restartAnnotation(login)] !== restarted.id
}

/** A restart that the watch has not shown yet would look like one that a controller has undone. */
async function awaitOwnRestarts(
  cluster: Cluster,
  { login }: Seen,
  memory: Memory,
): Promise<WatchedReaders | undefined> {
  for (let tries = 0; tries < CATCH_UP.tries; tries += 1) {
    const watched = await cluster.findWatchedReaders(secretOf(login))
    if (!watched?.readers.some((reader) => lacksRestart(reader, login, memory))) return watched
    await sleep(CATCH_UP.pauseMs)
  }
  return undefined
}
