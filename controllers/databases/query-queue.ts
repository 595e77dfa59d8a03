/**
 * Runs the queries of one connection in order. Queries that wait at the same time are sent as a batch, in one round trip.
 * Each still succeeds or fails alone: the server stops at an error, and the rest of the batch is sent again.
 */
import { setImmediate } from 'node:timers/promises'
import { QUERY_MS } from './driver.ts'
import type { HostAndPort } from './endpoint.ts'
import { isUnreachable, type Outage, type Rejection, withTimeout } from './errors.ts'

/** The most queries in a batch. Their callers get the results together. */
const MAX_BATCH = 25

export type Rows = readonly unknown[]

/** The rows of each query that has succeeded. With an `error`, the next query has failed, and the others have not run. */
export interface Answers {
  readonly results: readonly Rows[]
  readonly error?: unknown
}

/** Sends queries of type `Q` to one kind of server. */
export interface Transport<Q> {
  /**
   * Calls `onAnswer` whenever the server has answered a statement, so that a slow server is not mistaken for a silent one.
   * A rejection counts as the failure of the first query.
   */
  readonly send: (batch: readonly Q[], onAnswer: () => void) => Promise<Answers>
  /** Whether `next` may be in the same batch as `previous`. */
  readonly mayFollow: (previous: Q, next: Q) => boolean
}

interface Waiting<Q> extends PromiseWithResolvers<Rows> {
  readonly query: Q
}

/** `explain` must redact the secrets of the whole batch, because a server may quote the text that follows an error. */
export function createQueryQueue<Q>(
  host: HostAndPort,
  { send, mayFollow }: Transport<Q>,
  explain: (error: unknown, batch: readonly Q[]) => Outage | Rejection,
) {
  const waiting: Waiting<Q>[] = []
  let isSending = false
  /** Set once the connection is lost or has timed out. */
  let outage: unknown
  let preemption: AbortSignal | undefined

  function nextBatch(): readonly Q[] {
    const queries = waiting.slice(0, MAX_BATCH).map(({ query }) => query)
    const end = queries.findIndex((query, index) => index > 0 && !mayFollow(queries[index - 1] as Q, query))
    return end < 0 ? queries : queries.slice(0, end)
  }

  function rejectAll(reason: unknown): void {
    for (const { reject } of waiting.splice(0)) reject(reason)
  }

  async function sendBatch(batch: readonly Q[]): Promise<void> {
    const { results, error } = await withTimeout(host, QUERY_MS, (onAnswer) => send(batch, onAnswer)).catch(
      (error: unknown): Answers => ({ results: [], error }),
    )
    const failure = error === undefined ? undefined : explain(error, batch)
    if (isUnreachable(failure)) {
      outage = failure
      return rejectAll(outage)
    }
    for (const rows of results) waiting.shift()?.resolve(rows)
    if (results.length === batch.length) return
    waiting.shift()?.reject(failure)
    if (preemption?.aborted) rejectAll(preemption.reason)
  }

  async function sendAll(): Promise<void> {
    isSending = true
    do {
      // The callers that have just got an answer can add their next queries to this batch.
      await setImmediate()
      await sendBatch(nextBatch())
    } while (waiting.length > 0)
    isSending = false
  }

  return {
    async run(query: Q): Promise<Rows> {
      if (outage !== undefined) throw outage
      const answer = Promise.withResolvers<Rows>()
      waiting.push({ ...answer, query })
      if (!isSending) void sendAll()
      return answer.promise
    },
    /** Implements `AdminClient.giveWayOn`. */
    giveWayOn(signal: AbortSignal): void {
      preemption = signal
    },
  }
}
