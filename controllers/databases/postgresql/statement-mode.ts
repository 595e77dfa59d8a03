/**
 * Sends queries through a pooler in statement mode, which disconnects a client whose transaction outlasts a round trip.
 * The settings therefore travel with each query, in the same implicit transaction.
 */
import type { Client } from 'pg'
import type { Transport } from '../query-queue.ts'
import { createsDatabase } from './behind-pooler.ts'
import { createPipeline, type Transaction } from './pipeline.ts'

/** Resolves if the client may keep a transaction open. Otherwise, the pooler disconnects it: see `isStatementModeError`. */
export async function tryTransaction(client: Client): Promise<void> {
  await client.query('BEGIN')
  await client.query('ROLLBACK')
}

export const isStatementModeError = (error: unknown): boolean =>
  error instanceof Error && error.message.includes('statement pooling')

/** `setUp` are the first statements of each transaction. */
export function sendInStatementMode(client: Client, setUp: readonly string[]): Transport<Transaction> {
  const sendBatch = createPipeline(client)
  return {
    send: (batch) => sendBatch(batch, { before: createsDatabase(batch) ? [] : setUp, after: [] }),
    mayFollow: () => false,
  }
}
