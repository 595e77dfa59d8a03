/** Sends queries to a session that has its settings, and belongs to this client alone. */
import type { Client } from 'pg'
import type { Transport } from '../query-queue.ts'
import { createPipeline, type Frame, fitsPipeline, NO_FRAME, type Transaction } from './pipeline.ts'

/** Even reads get separate transactions, because the server takes one snapshot of its sessions for each transaction. */
const SEPARATE: Frame = { before: ['BEGIN'], between: ['COMMIT AND CHAIN'], after: ['COMMIT'] }

/** `close` closes the client. */
export function sendDirectly(
  client: Client,
  close: () => void,
  keepsPlans?: boolean,
): Transport<Transaction> {
  const sendBatch = createPipeline(client, keepsPlans)
  return {
    async send(batch) {
      if (batch.length === 1) return sendBatch(batch, NO_FRAME)
      const answers = await sendBatch(batch, SEPARATE)
      if (answers.error !== undefined) await client.query('ROLLBACK').catch(close)
      return answers
    },
    mayFollow: (previous, next) => fitsPipeline(previous) && fitsPipeline(next),
  }
}
