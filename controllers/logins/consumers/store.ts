/**
 * A `ConsumerStore` holds the consumers of one namespace in memory, grouped by Login Secret, with a memory limit for
 * each Secret. `lists.ts` fills it, and the watches of `list-cache.ts` can keep it up to date.
 */
import { type Json, textAt } from '../../../src/core/json.ts'
import { nextTurn } from '../../../src/core/time-limit.ts'
import { linkRollouts } from './argo-rollouts.ts'
import { ALL_ROLLOUTS, type Consumer, kubectlName, toConsumers } from './consumers.ts'
import { createPodIndex } from './pod-index.ts'

const MIB = 2 ** 20
/** The memory limits for the consumers of one Secret, and for all stores together. A consumer takes about 500 bytes. */
export const MAX_MIB = { ofSecret: 6, ofAll: 16 }
const SMALL_BYTES = 64 * 1024

/** The consumers of one Secret. They are stored as JSON, which is compact and has a known size. */
interface SecretConsumers {
  /** The JSON of each consumer, by kind and name. */
  readonly texts: Map<string, string>
  bytes: number
  /** The consumers were discarded because they did not fit into the memory budget. */
  isDropped: boolean
}

const createEmpty = (): SecretConsumers => ({ texts: new Map(), bytes: 0, isDropped: false })

const parseAll = ({ texts }: SecretConsumers): readonly Consumer[] =>
  [...texts.values()].map((text) => JSON.parse(text))

export type ConsumerStore = ReturnType<typeof createConsumerStore>

export function createConsumerStore() {
  /** Every Argo Rollout in the namespace. One with `workloadRef` can use a Secret without naming it. */
  const rollouts = createEmpty()
  /** The consumers of each Secret that was registered with `want`, by Secret name. Those of other Secrets are discarded. */
  const bySecret = new Map<string, SecretConsumers>([[ALL_ROLLOUTS, rollouts]])
  /** For each object, by kind and name: the entries of `bySecret` that contain it. */
  const places = new Map<string, readonly SecretConsumers[]>()
  const podIndex = createPodIndex()
  let bytes = 0

  const keyOf = (kind: string, object: Json) => `${kind}/${textAt(object, 'metadata', 'name')}`

  function count(found: SecretConsumers, moreBytes: number): void {
    found.bytes += moreBytes
    bytes += moreBytes
  }

  function drop(found: SecretConsumers): void {
    for (const key of found.texts.keys()) {
      const others = places.get(key)?.filter((other) => other !== found) ?? []
      if (others.length > 0) places.set(key, others)
      else places.delete(key)
    }
    count(found, -found.bytes)
    found.texts.clear()
    found.isDropped = true
  }

  /** Removes the object from the consumers of every Secret except those in `kept`. */
  function removeExcept(key: string, kept: ReadonlyMap<SecretConsumers, Consumer>): void {
    for (const found of places.get(key) ?? []) {
      if (kept.has(found)) continue
      count(found, -(found.texts.get(key)?.length ?? 0))
      found.texts.delete(key)
    }
    if (kept.size > 0) places.set(key, [...kept.keys()])
    else places.delete(key)
  }

  /**
   * Stores a consumer of one Secret. A changed object keeps its position, so that a status names the same pods each time.
   */
  function keep(found: SecretConsumers, key: string, consumer: Consumer): void {
    const text = JSON.stringify(consumer)
    count(found, text.length - (found.texts.get(key)?.length ?? 0))
    found.texts.set(key, text)
    if (found.bytes > MAX_MIB.ofSecret * MIB) drop(found)
  }

  /** Adds a workload's pods that do not reference the Secret, such as those from before its template switched to it. */
  function addPodsWithoutSecret(consumer: Consumer, { texts }: SecretConsumers): Consumer {
    const pods = podIndex.podsOf(kubectlName(consumer)).filter(({ name }) => !texts.has(`Pod/${name}`))
    return pods.length > 0 ? { ...consumer, podsWithoutSecret: pods } : consumer
  }

  return {
    bytes: () => bytes + podIndex.bytes(),
    wants: (secret: string) => bySecret.has(secret),
    /** Registers a Secret, so that later calls of `put` keep its consumers. */
    want(secret: string): void {
      if (!bySecret.has(secret)) bySecret.set(secret, createEmpty())
    },

    /**
     * Adds the object, or replaces its earlier version. `onKept` runs after each addition, so that the caller can enforce
     * the memory budget even if one object references many Secrets.
     */
    put(kind: string, object: Json, onKept: () => void): void {
      if (kind === 'Pod') {
        podIndex.put(object)
        onKept()
      }
      const kept = new Map<SecretConsumers, Consumer>()
      for (const [secret, consumer] of toConsumers(kind, object)) {
        const found = bySecret.get(secret)
        if (found && !found.isDropped) kept.set(found, consumer)
      }
      const key = keyOf(kind, object)
      removeExcept(key, kept)
      for (const [found, consumer] of kept) {
        if (found.isDropped) continue
        keep(found, key, consumer)
        onKept()
      }
    },
    remove(kind: string, object: Json): void {
      if (kind === 'Pod') podIndex.remove(object)
      removeExcept(keyOf(kind, object), new Map())
    },

    /** Frees memory by discarding the consumers of one Secret or the pod index, whichever is largest. */
    dropLargestPart(): void {
      const found = largest(bySecret.values(), (each) => each.bytes)
      if (podIndex.bytes() > found.bytes) podIndex.drop()
      else drop(found)
    },

    /** Returns the consumers of a Secret. Undefined if the store does not cover the Secret, or had no room for them. */
    async consumersOf(secret: string): Promise<readonly Consumer[] | undefined> {
      const found = bySecret.get(secret)
      // All callers resume together. A large result yields to the event loop, so that they do not all parse theirs at once.
      if (found && found.bytes + rollouts.bytes > SMALL_BYTES) await nextTurn()
      if (!found || found.isDropped || rollouts.isDropped || podIndex.isDropped()) return undefined
      return linkRollouts(parseAll(found), parseAll(rollouts)).map((each) =>
        addPodsWithoutSecret(each, found),
      )
    },
  }
}

/** Whether the stores together fit into the shared memory budget. */
export const fitsAll = (stores: readonly ConsumerStore[]): boolean =>
  stores.reduce((sum, { bytes }) => sum + bytes(), 0) <= MAX_MIB.ofAll * MIB

export const largest = <T>(all: Iterable<T>, sizeOf: (each: T) => number): T =>
  [...all].reduce((most, other) => (sizeOf(other) > sizeOf(most) ? other : most))
