/** The conditions Rotatable and Degraded: what the readers say about the next rotation, and about the last one. */
import { listedAccounts } from '../accounts.ts'
import { isBatch, isPod, type Reader } from '../consumers/consumers.ts'
import { kubectlIn } from '../consumers/remedies.ts'
import { accountNames, findCondition, fullName, secretName } from '../login.ts'
import type { Seen } from '../plan/step.ts'
import { type Delivery, findStaleKeys, isUnfinished } from '../secret/secret.ts'
import type { Finding } from '../status.ts'
import { findObstacles, type Obstacle } from './obstacles.ts'
import { findTrackRecord } from './track-record.ts'

export function findLoginObstacles(seen: Seen, readers: readonly Reader[]): readonly Obstacle[] {
  const { login, secret, accounts } = seen
  return findObstacles({
    namespace: login.metadata.namespace,
    secretName: secretName(login),
    spec: login.spec,
    accounts: accountNames(login).map((name) => {
      const account = accounts.get(fullName(name))
      return account?.consents ? account : { username: name.name }
    }),
    readers,
    staleKeys: findStaleKeys(secret),
    trackRecord: findTrackRecord(seen, readers),
  })
}

export const describeBlock = ({ message }: Obstacle): string =>
  `${message}. To rotate anyway, set spec.rotation.skipChecks: true`

export function review(seen: Seen, last: Delivery, readers: readonly Reader[]): readonly Finding[] {
  const findings = [judgeNextRotation(seen, last, readers), judgeLastRotation(seen, last, readers)]
  return findings.filter((finding) => finding !== undefined)
}

function judgeNextRotation(seen: Seen, last: Delivery, readers: readonly Reader[]): Finding | undefined {
  if (seen.login.spec.rotation?.skipChecks) return undefined
  const type = 'Rotatable'
  const [worst, ...others] = findLoginObstacles(seen, readers)
  if (!worst)
    return {
      type,
      status: 'True',
      reason: 'NoObstacle',
      message: 'the helper sees no obstacle to a rotation',
    }
  const more = others.length > 0 ? `. "mintonce doctor" lists ${others.length} more` : ''
  const { reason, blocks, message } = worst
  // No workload has come through a rotation that is still under way. The warning that let it start stays until it ends.
  const earlier = findCondition(seen.login, type)
  const staysWarning = isUnfinished(last) && earlier?.status === 'Unknown' && earlier.reason === reason
  return blocks && !staysWarning
    ? { type, status: 'False', reason, message: `${describeBlock(worst)}${more}` }
    : { type, status: 'Unknown', reason, message: `${message}${more}` }
}

/** A new pod may need this long to become ready. */
const STARTUP_MS = 30_000
/** A pod that becomes unready later than this after the rotation probably has another reason. */
const BLAME_MS = 3_600_000

/** An application that has saved its password passes every check, and fails only when that password ends. */
function judgeLastRotation(seen: Seen, last: Delivery, readers: readonly Reader[]): Finding | undefined {
  if (last.revision < 2) return undefined
  const from = Date.parse(last.at)
  const to = findEndOfOldPassword(seen, last) + BLAME_MS

  function hasFailedAfterRotation({ hasStarted, unreadySince: since }: Reader): boolean {
    if (!hasStarted || since === undefined) return false
    const hadTimeToStart = seen.now - since >= STARTUP_MS
    return hadTimeToStart && since >= from && since <= to
  }

  const pods = readers.filter((reader) => isPod(reader) && !isBatch(reader) && !reader.isTerminating)
  const failing: string[] = []
  for (const [name, ownPods] of Map.groupBy(pods, (pod) => pod.controller ?? `pod/${pod.name}`)) {
    const isNoneReady = ownPods.every(({ unreadySince }) => unreadySince !== undefined)
    if (isNoneReady && ownPods.some(hasFailedAfterRotation)) failing.push(name)
  }
  const [workload, ...others] = failing
  if (!workload) return undefined

  const more = others.length > 0 ? ` (and ${others.length} more)` : ''
  const logs = `${kubectlIn(seen.login.metadata.namespace)} logs ${workload}`
  return {
    type: 'Degraded',
    status: 'True',
    reason: 'UnreadyAfterRotation',
    message: `${workload}${more} has had no ready pod since the rotation: see "${logs}". If it cannot log in, restart it. If it has saved the old user name or password, first replace them with those in Secret ${secretName(seen.login)}`,
  }
}

/** The revoke of the old account, or else the delivery. */
export function findEndOfOldPassword({ login, accounts }: Seen, last: Delivery): number {
  const revokes = listedAccounts(login, accounts)
    .filter(({ origin }) => origin === 'Revoked')
    .map(({ history }) => Date.parse(history[0]?.at ?? '') || 0)
  return Math.max(Date.parse(last.at), ...revokes)
}
