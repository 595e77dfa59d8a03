/**
 * Sends queries through a pooler that has dropped the session's settings. In transaction mode, each transaction may run in
 * another session of the server, which other clients use too. Nothing may therefore remain in a session:
 *
 * - Each query runs in its own transaction, which first applies the settings locally. The whole transaction takes one round
 *   trip, so a client that vanishes never leaves a write uncommitted.
 * - No statement is prepared under a name.
 * - While the client holds an advisory lock, each commit also begins the next transaction. The pooler then reserves the
 *   session for this client, and closes it if the client disconnects, which releases the lock.
 *
 * Statement mode allows no BEGIN: see `statement-mode.ts`.
 */
import type { Client } from 'pg'
import type { Answers, Transport } from '../query-queue.ts'
import { TRY_LOCK, UNLOCK } from './advisory-locks.ts'
import { createPipeline, fitsPipeline, NO_FRAME, type Transaction } from './pipeline.ts'

const textOf = (transaction: Transaction | undefined): string => transaction?.[0]?.text ?? ''

/** It cannot be part of a transaction. It calls no function, so it is safe with any search path. */
export const createsDatabase = ([first]: readonly Transaction[]): boolean =>
  /^CREATE DATABASE\b/.test(textOf(first))

const beginsTransaction = ([first]: readonly Transaction[]): boolean => /^BEGIN\b/.test(textOf(first))

const changesLocks = (transaction: Transaction | undefined): boolean =>
  [TRY_LOCK, UNLOCK].includes(textOf(transaction))

/** Returns the keys of the locks that the session holds after these queries, if each TRY_LOCK among them succeeds. */
function locksAfter(locks: readonly string[], queries: readonly Transaction[]): readonly string[] {
  const held = [...locks]
  for (const transaction of queries.filter(changesLocks)) {
    const key = transaction[0]?.values?.join() ?? ''
    if (textOf(transaction) === TRY_LOCK) held.push(key)
    else if (held.includes(key)) held.splice(held.indexOf(key), 1)
  }
  return held
}

/** `setUp` are the first statements of each transaction. `close` closes the client. */
export function sendBehindPooler(
  client: Client,
  close: () => void,
  setUp: readonly string[],
): Transport<Transaction> {
  const sendBatch = createPipeline(client)
  /** The key of each advisory lock that the session holds. */
  let locks: readonly string[] = []
  /** Whether the caller has sent BEGIN, and so decides when the transaction ends. */
  let isCallersTransaction = false

  /**
   * The statements that end a transaction and begin the next one. A separate BEGIN could be canceled, and the session would
   * then return to the pool with its locks.
   */
  const toChain = (command: 'COMMIT' | 'ROLLBACK'): readonly string[] => [`${command} AND CHAIN`, ...setUp]
  const toEnd = (command: 'COMMIT' | 'ROLLBACK', held: readonly string[]): readonly string[] =>
    held.length > 0 ? toChain(command) : [command]

  /** Runs each query in its own transaction. The last one ends as if every lock of the batch will be granted. */
  async function sendAndCommit(batch: readonly Transaction[], before: readonly string[]): Promise<Answers> {
    const expected = locksAfter(locks, batch)
    const frame = { before, between: toChain('COMMIT'), after: toEnd('COMMIT', expected) }
    const { results, error } = await sendBatch(batch, frame)
    const tookEffect = results.flatMap((rows, index) =>
      rows.length > 0 || textOf(batch[index]) === UNLOCK ? batch.slice(index, index + 1) : [],
    )
    locks = locksAfter(locks, tookEffect)

    // A failed statement may have taken or released its lock. Only closing the session is certain to leave none in it.
    if (changesLocks(batch[results.length])) close()
    // A failed rollback closes the client too, because it may have lost its session.
    else if (error !== undefined || (expected.length > 0 && locks.length === 0))
      await client.query(toEnd('ROLLBACK', locks).join('; ')).catch(close)
    return { results, error }
  }

  return {
    send(batch) {
      const isIdle = client.getTransactionStatus() === 'I'
      if (isIdle && createsDatabase(batch)) return sendBatch(batch, NO_FRAME)
      const before = isIdle ? ['BEGIN', ...setUp] : []
      // Within a transaction, BEGIN only applies its modes, such as READ ONLY.
      isCallersTransaction = (isCallersTransaction && !isIdle) || beginsTransaction(batch)
      return isCallersTransaction ? sendBatch(batch, { before, after: [] }) : sendAndCommit(batch, before)
    },
    mayFollow(previous, next) {
      // Ending the batch here returns the session to the pool for a moment, so that the pooler's other clients get a turn.
      const locksAgain = textOf(previous) === UNLOCK && textOf(next) === TRY_LOCK
      return !locksAgain && fitsPipeline(previous) && fitsPipeline(next)
    },
  }
}
