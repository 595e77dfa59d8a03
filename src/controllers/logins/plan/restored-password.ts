/** Finds out whether any pod may depend on a password that a restore has put back into the Secret. */
import type { Secret } from '../../../k8s/objects.ts'
import { findManagers } from '../../../k8s/secret-writers.ts'
import { type Consumer, isPod } from '../consumers/consumers.ts'
import { findUnrecorded } from '../secret/record.ts'
import { type Delivery, type PasswordRef, readDelivery, recordedPasswords } from '../secret/secret.ts'
import type { ObservedState } from './step.ts'

/** Kubernetes rounds both times down to seconds, and they come from different clocks. */
const MARGIN_MS = 2000

/** The password in the Secret, if a later rotation has retired it and no pod can have read it since the restore. */
export function findUnusedRestoredPassword(
  { login, secret, consumers }: ObservedState,
  last: Delivery | undefined,
): PasswordRef | undefined {
  const restored = readDelivery(secret)
  // Without restarts, the application reads the Secret in a way that its pods may not show.
  if (!secret || !restored || !last || !consumers || login.spec.restart === false) return undefined
  const inUse = [...recordedPasswords(last), ...findUnrecorded(login, last)]
  if (inUse.some(({ id }) => id === restored.id)) return undefined

  const restoredAt = findRestoreTime(secret)
  if (restoredAt === undefined) return undefined
  const pods = consumers.filter((consumer) => isPod(consumer) && consumer.hasStarted)
  return pods.some((pod) => mayHaveReadSince(pod, restoredAt - MARGIN_MS)) ? undefined : restored
}

/** By the API server's clock. A backup tool that recreates the Secret may also restore its earlier managed fields. */
function findRestoreTime(secret: Secret): number | undefined {
  const writes = findManagers(secret, 'data', 'password').map(({ time }) => time)
  const times = [secret.metadata.creationTimestamp, ...writes].flatMap((time) =>
    time ? Date.parse(time) : [],
  )
  return times.length > 0 ? Math.max(...times) : undefined
}

/** The kubelet updates a mounted file, and a container that is waiting may start at any moment. */
const mayHaveReadSince = ({ uses, readSecretAt }: Consumer, time: number): boolean =>
  uses.files.length > 0 || readSecretAt === undefined || readSecretAt >= time
