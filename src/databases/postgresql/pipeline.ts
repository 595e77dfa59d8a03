/** Sends several statements in one round trip, even if they have parameters. The driver has no method for that. */
import type { Client, QueryResult } from 'pg'

export interface Statement {
  readonly text: string
  readonly values: unknown[]
}

/** The part of pg that converts a parameter for the server. Its type declarations omit it. */
interface Driver {
  readonly utils: { readonly prepareValue: (value: unknown) => string | Buffer | null }
}

/**
 * Resolves to the result of each statement. They precede a single Sync message, so they share a transaction
 * and a pooler's session, and the server skips those that follow an error.
 */
export async function sendTogether(
  client: Client,
  statements: readonly (string | Statement)[],
): Promise<QueryResult[]> {
  const { default: pg } = await import('pg')
  const { prepareValue } = (pg as typeof pg & Driver).utils
  const converted = statements.map((statement) =>
    typeof statement === 'string'
      ? { text: statement, values: [] }
      : { text: statement.text, values: statement.values.map((value) => prepareValue(value)) },
  )
  return new Promise((resolve, reject) => {
    const query = new pg.Query('', (error, results) => (error ? reject(error) : resolve([results].flat())))
    query.submit = (connection) => {
      connection.stream.cork()
      for (const { text, values } of converted) {
        connection.parse({ name: '', text, types: [] }, true)
        connection.bind({ values }, true)
        connection.describe({ type: 'P' }, true)
        connection.execute({}, true)
      }
      connection.sync()
      connection.stream.uncork()
    }
    client.query(query)
  })
}

/**
 * Sends a query in one round trip with the single statements `before` and `after`, and resolves to the query's own results.
 * The server skips everything that follows an error.
 */
export async function sendBetween(
  client: Client,
  before: readonly string[],
  { text, values }: Statement,
  after: readonly string[],
): Promise<QueryResult[]> {
  // A text with parameters must be a single statement. Any other may consist of several, and may end in a comment.
  const results =
    values.length > 0
      ? await sendTogether(client, [...before, { text, values }, ...after])
      : [await client.query([...before, text, ...after].join('\n;'))].flat()
  return results.slice(before.length, results.length - after.length)
}
