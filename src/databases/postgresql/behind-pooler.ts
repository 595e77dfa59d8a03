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
import type { Client, QueryResult } from 'pg'
import { TRY_LOCK, UNLOCK } from './advisory-locks.ts'
import { type Statement, sendBetween } from './pipeline.ts'

/** Resolves to several results if the text has several statements. */
export type Send = (statement: Statement) => Promise<QueryResult | QueryResult[]>

/** It cannot be part of a transaction. It calls no function, so it is safe with any search path. */
export const CREATES_DATABASE = /^CREATE DATABASE\b/
const BEGINS_TRANSACTION = /^BEGIN\b/

/** Makes each query wait for the previous one. Callers may overlap their queries, which must run in order and apart. */
export function oneAtATime(send: Send): Send {
  let lastInLine: Promise<unknown> = Promise.resolve()
  return (statement) => {
    const result = lastInLine.then(() => send(statement))
    lastInLine = result.catch(() => undefined)
    return result
  }
}

/** `setUp` are the first statements of each transaction. `close` closes the client. */
export function sendBehindPooler(client: Client, close: () => void, setUp: readonly string[]): Send {
  /** The key of each advisory lock that the session holds. */
  let locks: readonly string[] = []
  /** Whether the caller has sent BEGIN, and so decides when the transaction ends. */
  let isCallersTransaction = false

  /**
   * The statements that end a transaction, and begin the next one if there are locks. A separate BEGIN could be canceled,
   * and the session would then return to the pool with its locks.
   */
  const toEnd = (command: 'COMMIT' | 'ROLLBACK', held = locks): readonly string[] =>
    held.length > 0 ? [`${command} AND CHAIN`, ...setUp] : [command]

  /** A failure closes the client, which may have lost its session. */
  async function rollBack(): Promise<void> {
    await client.query(toEnd('ROLLBACK').join('; ')).catch(close)
  }

  /** Takes or releases a lock. The transaction ends as if that will succeed. */
  async function changeLocks(begin: readonly string[], statement: Statement): ReturnType<Send> {
    const key = statement.values.join()
    const index = locks.indexOf(key)
    const expected = statement.text === TRY_LOCK ? [...locks, key] : locks.filter((_, each) => each !== index)
    const results = await sendBetween(client, begin, statement, toEnd('COMMIT', expected)).catch((error) => {
      // The statement may have taken effect. Only closing the session is certain to leave no lock in it.
      close()
      throw error
    })
    if (statement.text === UNLOCK || results.some(({ rows }) => rows.length > 0)) locks = expected
    else if (locks.length === 0) await rollBack()
    return results
  }

  async function runInTransaction(statement: Statement): ReturnType<Send> {
    const { text } = statement
    const isIdle = client.getTransactionStatus() === 'I'
    if (isIdle && CREATES_DATABASE.test(text)) return client.query(text)
    const begin = isIdle ? ['BEGIN', ...setUp] : []
    // Within a transaction, BEGIN only applies its modes, such as READ ONLY.
    isCallersTransaction = (isCallersTransaction && !isIdle) || BEGINS_TRANSACTION.test(text)
    if (isCallersTransaction) return sendBetween(client, begin, statement, [])
    if (text === TRY_LOCK || text === UNLOCK) return changeLocks(begin, statement)
    try {
      return await sendBetween(client, begin, statement, toEnd('COMMIT'))
    } catch (error) {
      await rollBack()
      throw error
    }
  }

  return oneAtATime(runInTransaction)
}
