/**
 * Sends queries through a pooler that has dropped the session's settings. In transaction mode, each transaction may run in
 * another session of the server, which other clients use too. Nothing may therefore remain in a session:
 *
 * - Each query runs in its own transaction, which first applies the settings locally.
 * - No statement is prepared under a name.
 * - While the client holds an advisory lock, it begins the next transaction together with each commit. The pooler then
 *   reserves the session for this client, and closes it if the client disconnects, which releases the lock.
 *
 * Statement mode allows no BEGIN: see `statement-mode.ts`.
 */
import type { Client, QueryResult } from 'pg'
import { TRY_LOCK, UNLOCK } from './advisory-locks.ts'
import type { Statement } from './pipeline.ts'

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
  const begin = ['BEGIN', ...setUp].join('; ')
  let heldLocks = 0
  /** Whether the caller has sent BEGIN, and so decides when the transaction ends. */
  let isCallersTransaction = false

  /** Begins or ends a transaction. A failure closes the client, which may have lost its settings or its locks. */
  async function control(sql: string): Promise<void> {
    try {
      await client.query(sql)
    } catch (error) {
      close()
      throw error
    }
  }

  async function end(command: 'COMMIT' | 'ROLLBACK'): Promise<void> {
    if (!isCallersTransaction) await control(heldLocks > 0 ? `${command}; ${begin}` : command)
  }

  async function runInTransaction({ text, values }: Statement): ReturnType<Send> {
    if (client.getTransactionStatus() === 'I') {
      if (CREATES_DATABASE.test(text)) return client.query(text)
      isCallersTransaction = false
      await control(begin)
    }
    // Within a transaction, BEGIN only applies its modes, such as READ ONLY.
    isCallersTransaction ||= BEGINS_TRANSACTION.test(text)
    const result = await client.query(text, values).catch(async (error: unknown) => {
      // If the connection is lost, the first error has the cause.
      await end('ROLLBACK').catch(() => undefined)
      throw error
    })
    if (text === TRY_LOCK) heldLocks += result.rows.length
    if (text === UNLOCK) heldLocks -= result.rows.length
    await end('COMMIT')
    return result
  }

  return oneAtATime(runInTransaction)
}
