/** Recognizes a password that a rotation has retired and a restore has brought back, and on which no pod depends. */
import type { Secret } from '../../../k8s/objects.ts'
import { findManagers } from '../../../k8s/secret-writers.ts'
import { holds, type LoginAccount } from '../accounts.ts'
import { type Consumer, isPod } from '../consumers/consumers.ts'
import { findUnrecorded } from '../secret/record.ts'
import { type Delivery, readDelivery } from '../secret/secret.ts'
import type { ObservedState } from './step.ts'

/** Kubernetes rounds both times down to seconds, and they come from different clocks. */
const MARGIN_MS = 2000

/** A restore writes one Secret at a time, so the Login's Secret may or may not have this password yet. */
export function hasUnusedRestoredPassword(
  observed: ObservedState,
  last: Delivery | undefined,
  account: LoginAccount,
): boolean {
  const { login, secret, finishedId } = observed
  const inSecret = readDelivery(secret)
  if (!last || !inSecret || account.origin !== 'Minted') return false
  // If the account is restored first, the controller begins to retire its password for a second time.
  const retiring = finishedId === last.id ? [] : last.retiring
  const mayBeInUse = [last, ...retiring, ...findUnrecorded(login, last)]
  if (mayBeInUse.some((password) => holds(account, password))) return false

  if (account.id === inSecret.id) return !mayHaveReadRestoredSecret(observed)
  // The last delivery would have retired any password that was live at that time.
  return (account.history[0]?.at ?? last.at) < last.at
}

function mayHaveReadRestoredSecret({ login, secret, consumers }: ObservedState): boolean {
  const restoredAt = secret && findRestoreTime(secret)
  // Without restarts, the application reads the Secret in a way that its pods may not show.
  if (restoredAt === undefined || !consumers || login.spec.restart === false) return true
  return consumers
    .filter((consumer) => isPod(consumer) && consumer.hasStarted)
    .some((pod) => mayHaveReadSince(pod, restoredAt - MARGIN_MS))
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
