/**
 * One reconciliation's view of the consumers of the Secret: lists them, tries their restarts as dry runs, and restarts
 * them.
 */

import { forEachLimited } from '../../../src/core/concurrency.ts'
import { type Login, secretOf } from '../../../src/k8s/crds/login.ts'
import { CallError, isConflict, unless } from '../../k8s/call-error.ts'
import type { LoginCluster } from '../cluster.ts'
import {
  type Consumer,
  isArgoRollout,
  isRestartable,
  kubectlName,
  restartAnnotation,
} from '../consumers/consumers.ts'
import type { LoginStep, ObservedState } from '../plan/step.ts'
import { lastDelivery } from '../secret/last-delivery.ts'
import { findRolloutConsumers, lacksRestart } from './rollout-watch.ts'
import type { LoginServices, Memory } from './services.ts'

/** The maximum age of a list for a review, which can therefore reuse one that another Login has just requested. */
const RECENT_MS = 3000
const PATCHES_AT_ONCE = 4
/** The dummy password id and `spec.restartAt` for the dry run of a restart. */
const TRIAL_ID = '0'.repeat(16)
const TRIAL_TIME = 0
/** The status codes with which admission policies and webhooks reject a request. */
const REJECTION_STATUSES: readonly (number | undefined)[] = [400, 403, 422]

type Restart = Omit<Extract<LoginStep, { do: 'restart' }>, 'do' | 'restarts'>

export type ConsumerView = ReturnType<typeof createConsumerView>

/** Creates the view for one reconciliation. Rejected restarts are forgotten with it, so the next one retries them. */
export function createConsumerView({ cluster }: LoginServices, memory: Memory) {
  /**
   * The last list of consumers, and the id of the delivery that was current before it began. It is valid only for that id.
   */
  let listed: { readonly id: string | undefined; readonly consumers: readonly Consumer[] } | undefined
  /** By workload: why its real restart has failed. */
  const failed = new Map<string, string>()
  /** By workload: why the dry run of its restart was rejected. */
  const rejected = new Map<string, string>()
  let hasTriedAll = false
  let isListDenied = false

  const list = (login: Login, maxAgeMs: number) => cluster.findConsumers(secretOf(login), maxAgeMs)
  /**
   * Reads the consumers from the watches, or returns undefined without watches. Their lag is acceptable for the obstacle
   * checks and reviews, because even a fresh list can be outdated a moment later.
   */
  const watched = async (login: Login) => (await cluster.findWatchedConsumers(secretOf(login)))?.consumers

  async function listOnce({ login, secret }: ObservedState): Promise<readonly Consumer[]> {
    const id = lastDelivery(login, secret)?.id
    if (!listed || listed.id !== id) listed = { id, consumers: await list(login, 0) }
    return listed.consumers
  }

  /** Treats a forbidden list as empty if `spec.restart` is false, because such a Login works without that permission. */
  async function ifPermitted({ login }: ObservedState, listing: Promise<readonly Consumer[]>) {
    if (login.spec.restart !== false) return listing
    const consumers = await listing.catch(unless(403))
    isListDenied = !consumers
    return consumers ?? []
  }

  /** Adds the outcome of this process's restarts: failed, or undone by a controller. */
  function withRestarts(observed: ObservedState, consumers: readonly Consumer[]) {
    return consumers.map((consumer): Consumer => {
      const restartBlocker = lacksRestart(consumer, observed, memory) ? 'undone' : consumer.restartBlocker
      return { ...consumer, restartRejection: failed.get(kubectlName(consumer)), restartBlocker }
    })
  }

  /** Tries the restarts that have not been tried yet as dry runs, and adds the rejections to the consumers. */
  async function withTrials(
    { login }: ObservedState,
    consumers: readonly Consumer[],
  ): Promise<readonly Consumer[]> {
    if (login.spec.restart === false || login.spec.rotation?.skipChecks) return consumers
    const workloads = consumers.filter(isRestartable)
    const isUntried = (name: string) => !memory.restartable?.has(name) && !rejected.has(name)
    const untried = workloads.filter((workload) => isUntried(kubectlName(workload)))
    for (const [name, error] of await patchAll(cluster, login, { workloads: untried, id: TRIAL_ID }, true)) {
      const isRejection = error instanceof CallError && REJECTION_STATUSES.includes(error.status)
      if (!isRejection) throw error
      rejected.set(name, describeRejection(error))
    }
    memory.restartable = new Set(workloads.map(kubectlName).filter((name) => !rejected.has(name)))
    return consumers.map((consumer) => ({
      ...consumer,
      restartRejection: rejected.get(kubectlName(consumer)),
    }))
  }

  return {
    /** Returns the consumers for the planner, from the watches if `findRolloutConsumers` allows it, or else from a list. */
    async current(observed: ObservedState): Promise<readonly Consumer[]> {
      const id = lastDelivery(observed.login, observed.secret)?.id
      // Restarts for an earlier password do not count for this one.
      if (memory.restarted?.id !== id) {
        delete memory.restarted
        failed.clear()
      }
      const hasListed = listed !== undefined && listed.id === id
      const fromWatches = hasListed ? undefined : await findRolloutConsumers(cluster, observed, memory)
      return withRestarts(observed, fromWatches ?? (await ifPermitted(observed, listOnce(observed))))
    },

    /** Returns the consumers for the checks before a rotation. Repeats the restart dry runs that passed earlier. */
    async beforeRotation(observed: ObservedState): Promise<readonly Consumer[]> {
      const listing = watched(observed.login).then((found) => found ?? listOnce(observed))
      const consumers = await ifPermitted(observed, listing)
      if (!hasTriedAll) memory.restartable = new Set()
      hasTriedAll = true
      return withTrials(observed, consumers)
    },

    /** Returns the consumers for the status conditions, for which slightly outdated data is enough. */
    async forReview({ login }: ObservedState): Promise<readonly Consumer[]> {
      return (await watched(login)) ?? listed?.consumers ?? list(login, RECENT_MS)
    },
    withRestarts,
    withTrials,
    isListDenied: (): boolean => isListDenied,

    /** Restarts the workloads, and names those that succeeded. Rejections appear in the next result of `current`. */
    async restart(login: Login, restart: Restart): Promise<readonly string[]> {
      const errors = await patchAll(cluster, login, restart, false)
      const done = restart.workloads.map(kubectlName).filter((name) => !errors.has(name))
      rememberRestarts(memory, restart, done)
      if (done.length > 0) listed = undefined
      for (const [name, error] of errors) {
        if (!(error instanceof CallError) || error.status === undefined) throw error
        // A conflict on an Argo Rollout means only that it has changed since the list. The next step lists it again.
        if (restart.times?.has(name) && isConflict(error)) listed = undefined
        else failed.set(name, describeRejection(error))
        memory.restartable = new Set()
      }
      return done
    },
  }
}

/** Restarts the workloads, or tries to as a dry run. A failure does not stop the others. Returns the errors by workload. */
async function patchAll(
  cluster: LoginCluster,
  login: Login,
  { workloads, id, times }: Restart,
  isDryRun: boolean,
) {
  const { namespace } = login.metadata
  const errors = new Map<string, unknown>()
  await forEachLimited(workloads, PATCHES_AT_ONCE, (workload) => {
    const name = kubectlName(workload)
    const patch = isArgoRollout(workload)
      ? cluster.setRestartAt(namespace, workload, times?.get(name) ?? TRIAL_TIME, { isDryRun })
      : cluster.annotatePods(namespace, workload, { [restartAnnotation(login)]: id }, { isDryRun })
    return patch.catch((error) => void errors.set(name, error))
  })
  return errors
}

function rememberRestarts(memory: Memory, { id, times = new Map() }: Restart, done: readonly string[]): void {
  const earlier = memory.restarted
  memory.restarted = {
    id,
    names: new Set([...(earlier?.names ?? []), ...done]),
    times: new Map([...(earlier?.times ?? []), ...[...times].filter(([name]) => done.includes(name))]),
  }
}

/** Limits the API server's explanation of a rejection, so that the remedy still fits into the message. */
const MAX_REJECTION_LENGTH = 400
/** mintonce's own admission policies, which let the controller change nothing in a workload but the restart field. */
const OWN_POLICIES = ['mintonce-logins-workloads', 'mintonce-logins-rollouts']

function describeRejection({ message }: CallError): string {
  const reason = message.replace(/^could not restart \S+ \((\d+)\)/, '$1').slice(0, MAX_REJECTION_LENGTH)
  const ownPolicy = OWN_POLICIES.find((name) => message.includes(name))
  return ownPolicy
    ? `a mutating webhook or policy changes it too, which the policy ${ownPolicy} forbids`
    : reason
}
