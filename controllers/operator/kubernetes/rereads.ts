/** Reads Secrets again for a sweep, which may ask for a hundred at once. */
import { SECRET_SUFFIX } from '../../../src/credentials/naming.ts'
import type { Name } from '../../../src/k8s/crds/login.ts'
import { type AccountSecret, summarizeSecret } from './account-secret.ts'
import type { OperatorCluster } from './cluster.ts'

/** Reads the Secret of a Credential from the API server. Undefined if it is gone or belongs to another AccountSet. */
export type Reread = (credential: string) => Promise<AccountSecret | undefined>

/** The most requests at a time. Each further one would need a new connection, which costs more than the read. */
const MAX_REQUESTS = 8
/** One list replaces the waiting reads if they are at least this many, and this share of the Secrets that it returns. */
const FOR_LIST = { reads: 25, share: 0.25 }

/** The Secrets of an AccountSet's accounts, or those of its teams. */
interface Group {
  readonly list: OperatorCluster['listSecrets']
  /** About how many Secrets the list returns. */
  readonly size: number
}

/**
 * Creates a `Reread` for one group of Secrets. Callers share a request only if they were waiting before it was sent, so
 * that no answer is older than its question. That is what makes a read under a user's mutex safe.
 */
export function createReread(cluster: OperatorCluster, set: Name, group: Group): Reread {
  const waiting = new Map<string, PromiseWithResolvers<AccountSecret | undefined>>()
  let requests = 0
  let mayList = true

  async function get(credential: string): Promise<AccountSecret | undefined> {
    const stored = await cluster.getSecret({
      namespace: set.namespace,
      name: `${credential}${SECRET_SUFFIX}`,
    })
    const secret = stored && summarizeSecret(stored)
    return secret?.set === set.name ? secret : undefined
  }

  /** Answers all waiting reads. If the list fails, they wait again, because one Secret can be the cause. */
  async function listWaiting(): Promise<void> {
    const answers = [...waiting]
    waiting.clear()
    const all = await group.list(set).catch(() => undefined)
    mayList &&= all !== undefined
    const listed = new Map(all?.map((secret) => [secret.credential, secret]))
    for (const [credential, { resolve }] of answers)
      resolve(all ? listed.get(credential) : reread(credential))
  }

  async function getFirstWaiting(): Promise<void> {
    const [first] = waiting
    if (first === undefined) return
    const [credential, { resolve, reject }] = first
    waiting.delete(credential)
    await get(credential).then(resolve, reject)
  }

  async function sendNext(): Promise<void> {
    while (requests < MAX_REQUESTS && waiting.size > 0) {
      const isMany = waiting.size >= Math.max(FOR_LIST.reads, group.size * FOR_LIST.share)
      requests += 1
      await (mayList && isMany ? listWaiting() : getFirstWaiting())
      requests -= 1
    }
  }

  const reread: Reread = (credential) => {
    const answer = waiting.getOrInsertComputed(credential, () => Promise.withResolvers())
    // The delay lets the users of a batch gather.
    queueMicrotask(sendNext)
    return answer.promise
  }
  return reread
}
