/** Sends a batch of statements as one text, which the server runs up to the first error. */
import type { Connection } from 'mysql2'
import type { Rows, Transport } from '../query-queue.ts'

export interface Statement {
  readonly sql: string
  readonly values: readonly unknown[]
  readonly verifiers: readonly string[]
}

/** What mysql2 has read for a query. Its callback omits the results that precede an error. */
interface Progress {
  readonly _rows: readonly Rows[]
  /** The number of complete results. */
  readonly _resultIndex: number
}

/** A procedure can return any number of results, which could not be told from those of the other statements. */
const hasOneResult = ({ sql }: Statement): boolean => !sql.startsWith('CALL ')

/** `sendsBatches` requires a connection with `multipleStatements`. */
export function createTransport(connection: Connection, sendsBatches: boolean): Transport<Statement> {
  // Without values, a question mark in a quoted name stays text.
  const format = ({ sql, values }: Statement) =>
    values.length === 0 ? sql : connection.format(sql, [...values])
  return {
    async send(batch) {
      const { promise, resolve } = Promise.withResolvers<[error: unknown, results: unknown]>()
      const query: unknown = connection.query(batch.map(format).join(';\n'), (error, results) =>
        resolve([error, results]),
      )
      const [error, results] = await promise
      if (batch.length === 1) return error ? { results: [], error } : { results: [results as Rows] }
      if (!error) return { results: results as Rows[] }
      // On a closed connection, there is no query.
      const { _rows = [], _resultIndex } = (query ?? {}) as Partial<Progress>
      return { results: _rows.slice(0, _resultIndex), error }
    },
    mayFollow: (previous, next) => sendsBatches && hasOneResult(previous) && hasOneResult(next),
  }
}
