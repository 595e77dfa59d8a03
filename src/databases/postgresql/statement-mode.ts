/**
 * Sends queries through a pooler in statement mode, which disconnects a client whose transaction outlasts a round trip.
 * The settings therefore travel with each query, in the same implicit transaction.
 */
import type { Client } from 'pg'
import { CREATES_DATABASE, oneAtATime, type Send } from './behind-pooler.ts'
import { sendTogether } from './pipeline.ts'

/** Resolves if the client may keep a transaction open. Otherwise, the pooler disconnects it: see `isStatementModeError`. */
export async function tryTransaction(client: Client): Promise<void> {
  await client.query('BEGIN')
  await client.query('ROLLBACK')
}

export const isStatementModeError = (error: unknown): boolean =>
  error instanceof Error && error.message.includes('statement pooling')

/** `setUp` are the first statements of each transaction. */
export const sendInStatementMode = (client: Client, setUp: readonly string[]): Send =>
  oneAtATime(({ text, values }) => {
    if (CREATES_DATABASE.test(text)) return client.query(text)
    // A text with parameters must be a single statement, but any other may consist of several.
    return values.length > 0
      ? sendTogether(client, [...setUp, { text, values }])
      : client.query([...setUp, text].join('; '))
  })
