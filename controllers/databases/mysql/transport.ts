/** Sends a batch of statements as one text, which the server runs up to the first error. */
import type { Connection, Query } from 'mysql2'
import { Outage } from '../errors.ts'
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

/** Fails the connection if these private fields have changed, because statements that have run would be sent again. */
function readCompleteResults(query: object): readonly Rows[] {
  const { _rows, _resultIndex }: Partial<Progress> = query
  if (Array.isArray(_rows) && typeof _resultIndex === 'number') return _rows.slice(0, _resultIndex)
  throw new Outage(
    'Unreachable',
    'A statement has failed, and the installed version of mysql2 does not show which. Install the version that mintonce depends on.',
  )
}

/** A procedure can return any number of results, which could not be told from those of the other statements. */
const hasOneResult = ({ sql }: Statement): boolean => !sql.startsWith('CALL ')

/** `sendsBatches` requires a connection with `multipleStatements`. */
export function createTransport(connection: Connection, sendsBatches: boolean): Transport<Statement> {
  // Without values, a question mark in a quoted name stays text.
  const format = ({ sql, values }: Statement) =>
    values.length === 0 ? sql : connection.format(sql, [...values])
  return {
    async send(batch, onAnswer) {
      const { promise, resolve } = Promise.withResolvers<[error: unknown, results: unknown]>()
      // On a closed connection, there is no query.
      const query: Query | undefined = connection.query(batch.map(format).join(';\n'), (error, results) =>
        resolve([error, results]),
      )
      // Each result emits this event, even one without rows.
      query?.on('fields', onAnswer)
      const [error, results] = await promise
      if (batch.length === 1) return error ? { results: [], error } : { results: [results as Rows] }
      if (!error) return { results: results as Rows[] }
      return { results: query ? readCompleteResults(query) : [], error }
    },
    mayFollow: (previous, next) => sendsBatches && hasOneResult(previous) && hasOneResult(next),
  }
}
