/** A pass's view of the pods and workloads that read the Secret: it lists them, tries their restarts, and restarts them. */

import { CallError, unless } from '../../controller/call-error.ts'
import { forEachLimited } from '../../core/concurrency.ts'
import { isRestartable, kubectlName, type Reader, restartAnnotation } from '../consumers/consumers.ts'
import { type Login, secretOf } from '../login.ts'
import type { Seen } from '../plan/step.ts'
import { lastDelivery } from '../secret/record.ts'
import { findRolloutReaders, lacksRestart } from './rollout-watch.ts'
import type { LoginServices, Memory } from './services.ts'

/** For the conditions of a Login at rest, a list that another Login has just asked for is recent enough. */
const RECENT_MS = 3000
const PATCHES_AT_ONCE = 4
const TRIAL_ID = '0'.repeat(16)
/** How admission policies and webhooks say no. */
const REFUSALS: readonly (number | undefined)[] = [400, 403, 422]

export type Readers = ReturnType<typeof createReaders>

/** Lives for one pass, so a refused restart is tried again in the next. */
export function createReaders({ cluster }: LoginServices, memory: Memory) {
  /** A list that was begun after the pass had seen this delivery. */
  let listed: { readonly id: string | undefined; readonly readers: readonly Reader[] } | undefined
  /** By workload: why its restart has failed, or has failed as a dry run. */
  const failed = new Map<string, string>()
  const refused = new Map<string, string>()
  let hasTriedAll = false

  const list = (login: Login, maxAgeMs: number) => cluster.findReaders(secretOf(login), maxAgeMs)
  /** For the checks, a watch is recent enough: a workload may also change just after a list. */
  const watched = async (login: Login) => (await cluster.findWatchedReaders(secretOf(login)))?.readers

  async function listOnce({ login, secret }: Seen): Promise<readonly Reader[]> {
    const id = lastDelivery(login, secret)?.id
    if (!listed || listed.id !== id) listed = { id, readers: await list(login, 0) }
    return listed.readers
  }

  /** Adds the outcome of this process's restarts: failed, or undone by a controller. */
  function withRestarts({ login }: Seen, readers: readonly Reader[]) {
    return readers.map((reader): Reader => {
      const hindrance = lacksRestart(reader, login, memory) ? 'undone' : reader.hindrance
      return { ...reader, refusal: failed.get(kubectlName(reader)), hindrance }
    })
  }

  /** Annotates each workload's pod template. One that fails does not hold up the others. Returns the errors. */
  async function annotate(login: Login, workloads: readonly Reader[], id: string, isDryRun: boolean) {
    const errors = new Map<string, unknown>()
    await forEachLimited(workloads, PATCHES_AT_ONCE, (workload) =>
      cluster
        .annotatePods(login.metadata.namespace, workload, { [restartAnnotation(login)]: id }, { isDryRun })
        .catch((error) => void errors.set(kubectlName(workload), error)),
    )
    return errors
  }

  /** Tries the restarts that have not been tried yet, and adds the refusals. */
  async function withTrials({ login }: Seen, readers: readonly Reader[]): Promise<readonly Reader[]> {
    if (login.spec.restart === false || login.spec.rotation?.skipChecks) return readers
    const workloads = readers.filter(isRestartable)
    const isUntried = (name: string) => !memory.restartable?.has(name) && !refused.has(name)
    const untried = workloads.filter((workload) => isUntried(kubectlName(workload)))
    for (const [name, error] of await annotate(login, untried, TRIAL_ID, true)) {
      const isRefusal = error instanceof CallError && REFUSALS.includes(error.status)
      if (!isRefusal) throw error
      refused.set(name, describeRefusal(error))
    }
    memory.restartable = new Set(workloads.map(kubectlName).filter((name) => !refused.has(name)))
    return readers.map((reader) => ({ ...reader, refusal: refused.get(kubectlName(reader)) }))
  }

  return {
    async current(seen: Seen): Promise<readonly Reader[]> {
      const id = lastDelivery(seen.login, seen.secret)?.id
      // What was done for an earlier password says nothing about this one.
      if (memory.restarted?.id !== id) {
        delete memory.restarted
        failed.clear()
      }
      const hasListed = listed !== undefined && listed.id === id
      const fromWatches = hasListed ? undefined : await findRolloutReaders(cluster, seen, memory)
      return withRestarts(seen, fromWatches ?? (await listOnce(seen)))
    },

    async beforeRotation(seen: Seen): Promise<readonly Reader[]> {
      const listing = watched(seen.login).then((found) => found ?? listOnce(seen))
      // Without restarts, only the check needs the right to list workloads.
      const mayBeForbidden = seen.login.spec.restart === false
      const readers = await (mayBeForbidden ? listing.catch(unless(403)) : listing)
      if (!hasTriedAll) memory.restartable = new Set()
      hasTriedAll = true
      return withTrials(seen, readers ?? [])
    },

    async forReview(seen: Seen): Promise<readonly Reader[]> {
      const readers = (await watched(seen.login)) ?? listed?.readers ?? (await list(seen.login, RECENT_MS))
      return withTrials(seen, readers)
    },

    /** Returns the workloads that were restarted. The API server's refusals show in the next list. */
    async restart(login: Login, workloads: readonly Reader[], id: string): Promise<readonly string[]> {
      const errors = await annotate(login, workloads, id, false)
      const done = workloads.map(kubectlName).filter((name) => !errors.has(name))
      memory.restarted = { id, names: new Set([...(memory.restarted?.names ?? []), ...done]) }
      if (done.length > 0) listed = undefined
      for (const [name, error] of errors) {
        if (!(error instanceof CallError) || error.status === undefined) throw error
        failed.set(name, describeRefusal(error))
        memory.restartable = new Set()
      }
      return done
    },
  }
}

/** The remedy must still fit into the message. */
const MAX_REFUSAL_LENGTH = 400

function describeRefusal({ message }: CallError): string {
  const reason = message.replace(/^could not restart \S+ \((\d+)\)/, '$1').slice(0, MAX_REFUSAL_LENGTH)
  const isOwnPolicy = message.includes('mintonce-logins-workloads')
  return isOwnPolicy
    ? 'a mutating webhook or policy changes it too, which the policy mintonce-logins-workloads forbids'
    : reason
}
