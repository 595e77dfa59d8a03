/**
 * Notices when the outage of a revoked Login ends without a rotation, as when its workload is scaled to zero. Only the
 * consumers are polled: a reconciliation reads the Credentials too, which would keep a mint service on Knative from
 * scaling to zero.
 */
import { hash } from 'node:crypto'
import { forEachLimited } from '../../../src/core/concurrency.ts'
import { fullName, type Login, readyCondition, secretOf } from '../../../src/k8s/crds/login.ts'
import type { LoginCluster } from '../cluster.ts'
import { type Consumer, kubectlName } from '../consumers/consumers.ts'
import { hasOutage } from './health.ts'

/** The polling interval. Noticing a scale to zero can take two polls: one for the workload, and one for its pods. */
const POLL_MS = 20_000
/** The lists of all namespaces share one memory budget. */
const NAMESPACES_AT_ONCE = 4

interface Options {
  readonly cluster: Pick<LoginCluster, 'findConsumers'>
  readonly logins: () => readonly Login[]
  readonly wake: (key: string) => void
  readonly signal: AbortSignal
}

/** Whether the Login reports an outage while the password in its Secret is revoked and awaits a rotation request. */
const isRevokedOutage = (login: Login): boolean =>
  readyCondition(login)?.reason === 'Revoked' && hasOutage(login)

/**
 * Hashes the facts about the consumers that can end the outage. Leaves out readiness and restarts, which keep changing
 * while the pods are locked out. A finished container can end the pod's use of the password: see `isDoneWithPassword`.
 */
function digestUsage(consumers: readonly Consumer[]): string {
  const facts = consumers.map((each) => [
    kubectlName(each),
    each.uses,
    each.desiredPods,
    each.isTerminating,
    each.hasFinishedContainer && each.reads,
  ])
  return hash('sha256', JSON.stringify(facts))
}

/**
 * Polls the consumers of each revoked Login that reports an outage, and wakes the Login when they change. Runs until
 * `signal` fires, and makes no request while there is no such Login.
 */
export function pollRevokedOutages({ cluster, logins, wake, signal }: Options): void {
  /**
   * The last digest for each Login. The first poll always wakes a Login, because its consumers may have changed since its
   * last review.
   */
  let digests = new Map<string, string | undefined>()
  let isPolling = false

  async function check(login: Login): Promise<void> {
    const key = fullName(login.metadata)
    // A failed list is ignored here. The resync reports it if it keeps failing.
    const digest = await cluster.findConsumers(secretOf(login)).then(digestUsage, () => undefined)
    if (digest === undefined || digest === digests.get(key)) return
    digests.set(key, digest)
    wake(key)
  }

  /** Checks the Logins of one namespace concurrently, so that they share one round of lists. */
  async function checkNamespace(revoked: readonly Login[]): Promise<void> {
    await Promise.all(revoked.map(check))
  }

  async function poll(): Promise<void> {
    if (isPolling) return
    isPolling = true
    const revoked = logins().filter(isRevokedOutage)
    digests = new Map(revoked.map(({ metadata }) => [fullName(metadata), digests.get(fullName(metadata))]))
    const namespaces = Map.groupBy(revoked, ({ metadata }) => metadata.namespace)
    await forEachLimited([...namespaces.values()], NAMESPACES_AT_ONCE, checkNamespace, signal)
    isPolling = false
  }

  const timer = setInterval(() => void poll(), POLL_MS)
  signal.addEventListener('abort', () => clearInterval(timer))
}
