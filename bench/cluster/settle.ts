/** Starts components in a seeded cluster, and waits until they have looked at everything once. */
import { setTimeout as sleep } from 'node:timers/promises'
import { accountSetsPath, loginsPath } from '../../controllers/k8s/paths.ts'
import { readyCondition as readyOfSet } from '../../controllers/operator/reconcile/status.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import { type Login, readyCondition } from '../../src/k8s/crds/login.ts'
import { say } from '../measure.ts'
import { describeRequests, type Tally } from './audit.ts'
import type { Build } from './components.ts'
import { LOGINS_PER_SET, MEMBERS_PER_SET, namespacesOf } from './layout.ts'
import { type Cluster, type CpuTimes, describeCpu, subtract } from './setup.ts'

export interface Settling {
  readonly ms: number
  readonly cpuMs: CpuTimes
  /** What was missing at the time limit. */
  readonly problem: string | undefined
}

/** Undefined if nothing is missing. */
type Check = (tally: Tally) => Promise<string | undefined>

const PROGRESS_MS = 30_000
const QUIET_MS = 3000

export function isSetSettled({ status }: AccountSet, members: number): boolean {
  const applied = status?.teams?.[0]?.appliedVersions?.split(' ') ?? []
  return readyOfSet(status)?.status === 'True' && applied.length === members
}

async function settle(
  cluster: Cluster,
  what: string,
  limitMs: number,
  start: () => Promise<void>,
  check: Check,
) {
  const readTally = await cluster.startTally()
  const [before, startedAt] = [cluster.readCpuMs(), performance.now()]
  await start()
  const elapsed = () => performance.now() - startedAt
  let reportedAt = 0
  let problem: string | undefined
  do {
    // A check can take a large list, so checks become rarer.
    await sleep(Math.max(elapsed() / 20, 500))
    problem = await check(await readTally())
    if (problem && elapsed() - reportedAt > PROGRESS_MS) {
      reportedAt = elapsed()
      say(`${cluster.label}: ${problem}`)
    }
  } while (problem && elapsed() < limitMs)

  const settling: Settling = { ms: elapsed(), cpuMs: subtract(cluster.readCpuMs(), before), problem }
  const outcome = `${problem ? 'not settled' : 'settled'} after ${(settling.ms / 1000).toFixed(0)} s`
  say(`${cluster.label}: ${what} ${outcome}; ${describeCpu(settling.cpuMs)}`)
  say(`${cluster.label}: requests meanwhile: ${describeRequests(await readTally())}`)
  return settling
}

export function settleOperator(cluster: Cluster, from: Build, limitMs: number): Promise<Settling> {
  const start = () => cluster.start('operator', from)
  return settle(cluster, 'the operator has', limitMs, start, async ({ driftChecks }) => {
    if (!(await cluster.components.get('operator')?.isWatching())) return 'the operator is not watching'
    if (driftChecks < cluster.sets.length)
      return `${cluster.sets.length - driftChecks} AccountSets are not checked`
    for (const namespace of namespacesOf(cluster.sets)) {
      const sets: readonly AccountSet[] = (await cluster.admin.get(accountSetsPath(namespace))).items
      const waiting = sets.filter((set) => !isSetSettled(set, MEMBERS_PER_SET))
      if (waiting.length > 0) return `${waiting.length} AccountSets in ${namespace} are not ready`
    }
    return undefined
  })
}

/** The seeded Logins are ready already, so only the requests of the Login controller show how far it is. */
export function settleLogins(cluster: Cluster, from: Build, limitMs: number): Promise<Settling> {
  async function start(): Promise<void> {
    await cluster.start('mint', from)
    await cluster.start('logins', from)
  }
  const isAtRest = (login: Login) => readyCondition(login)?.reason === 'Delivered'
  return settle(
    cluster,
    'the Login controller has',
    limitMs,
    start,
    async ({ logins: { secrets, lastCallAt } }) => {
      const unread = cluster.sets.length * LOGINS_PER_SET - secrets.size
      if (unread > 0) return `${unread} Logins are not reconciled`
      // The first list of Credentials can start another round.
      if (Date.now() - lastCallAt < QUIET_MS) return 'the Login controller is still busy'
      for (const namespace of namespacesOf(cluster.sets)) {
        const logins: readonly Login[] = (await cluster.admin.get(loginsPath(namespace))).items
        const waiting = logins.filter((login) => !isAtRest(login))
        if (waiting.length > 0) return `${waiting.length} Logins in ${namespace} are not ready`
      }
      return undefined
    },
  )
}
