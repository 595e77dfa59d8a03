/** Sends several statements in one round trip, even if they have parameters, and stops at the first error. */
import type { Client, Connection, QueryResult } from 'pg'
import type { Answers, Rows } from '../query-queue.ts'

interface Statement {
  readonly text: string
  readonly values?: readonly unknown[]
}

/** The statements of one call of `Query`, which run in one transaction. Only a lone statement can have parameters. */
export type Transaction = readonly Statement[]

export const toTransaction = (
  sql: string | readonly string[],
  values: readonly unknown[] = [],
): Transaction => [sql].flat().map((text) => ({ text, values }))

const hasParameters = ({ values = [] }: Statement): boolean => values.length > 0

/** Changes of users have no parameters. The far more numerous reads do, and sending each answer alone would slow them down. */
const mayCommitWrite = ({ text }: Statement, previous: Statement | undefined): boolean =>
  text.startsWith('COMMIT') && previous !== undefined && !hasParameters(previous)

/** Whether each text is certainly a single statement, as a pipeline requires. */
export const fitsPipeline = (transaction: Transaction): boolean =>
  transaction.every((statement) => hasParameters(statement) || !statement.text.includes(';'))

/** The statements that surround the transactions of a batch. `between` starts with a COMMIT, and so does a non-empty `after`. */
export interface Frame {
  readonly before: readonly string[]
  readonly between?: readonly string[]
  readonly after: readonly string[]
}

export const NO_FRAME: Frame = { before: [], after: [] }

type SendBatch = (batch: readonly Transaction[], frame: Frame) => Promise<Answers>

/** The part of pg that converts a parameter for the server. Its type declarations omit it. */
interface Driver {
  readonly utils: { readonly prepareValue: (value: unknown) => string | Buffer | null }
}

const toStatements = (texts: readonly string[]): readonly Statement[] => texts.map((text) => ({ text }))

/**
 * Returns a function that sends a batch in one round trip, and never rejects. With `keepsPlans`, each statement that has
 * parameters is prepared under a name.
 */
export function createPipeline(client: Client, keepsPlans = false): SendBatch {
  /** The names of the prepared statements, by text. */
  const names = new Map<string, string>()
  const prepared = new Set<string>()

  /** Prepares the statement if necessary, and returns its name. */
  function prepare(connection: Connection, statement: Statement): string {
    const { text } = statement
    const name = keepsPlans && hasParameters(statement) ? (names.get(text) ?? `mintonce_${names.size}`) : ''
    if (prepared.has(name)) return name
    if (name !== '') {
      names.set(text, name)
      prepared.add(name)
      // A pipeline that has failed may have left a statement with this name.
      connection.close({ type: 'S', name }, true)
    }
    connection.parse({ name, text, types: [] }, true)
    return name
  }

  /**
   * The statements precede a single Sync message, so that a pooler keeps them in one session, and the server skips those
   * that follow an error. The driver's own pipelines have a Sync for each statement.
   */
  async function sendTogether(statements: readonly Statement[]): Promise<Answers> {
    const { default: pg } = await import('pg')
    const { prepareValue } = (pg as typeof pg & Driver).utils
    const parameters = statements.map(({ values = [] }) => values.map((value) => prepareValue(value)))
    const results: Rows[] = []
    const rows: unknown[] = []
    const endStatement = () => results.push(rows.splice(0))
    const preparedBefore = prepared.size

    const error = await new Promise((resolve) => {
      const query = new pg.Query('', (error) => resolve(error ?? undefined))
      query.on('row', (row) => rows.push(row))
      query.submit = (connection) => {
        connection.on('commandComplete', endStatement)
        connection.stream.cork()
        for (const [index, statement] of statements.entries()) {
          connection.bind({ statement: prepare(connection, statement), values: parameters[index] }, true)
          connection.describe({ type: 'P' }, true)
          connection.execute({}, true)
          // The server would otherwise hold its answers back until the last commit, and seem silent if its disk is slow.
          if (index < statements.length - 1 && mayCommitWrite(statement, statements[index - 1]))
            connection.flush()
        }
        connection.sync()
        connection.stream.uncork()
      }
      client.query(query)
    })
    client.connection.off('commandComplete', endStatement)
    if (error !== undefined) for (const name of [...prepared].slice(preparedBefore)) prepared.delete(name)
    return { results, error }
  }

  /** A text without parameters may consist of several statements, and may end in a comment. */
  async function sendAsText(transaction: Transaction, { before, after }: Frame): Promise<Answers> {
    try {
      const sql = [...before, transaction.map(({ text }) => text).join('; '), ...after].join('\n;')
      const all: QueryResult[] = [await client.query(sql)].flat()
      return { results: [all.slice(before.length, all.length - after.length).at(-1)?.rows ?? []] }
    } catch (error) {
      return { results: [], error }
    }
  }

  return async (batch, frame) => {
    const [first = []] = batch
    if (batch.length === 1 && !first.some(hasParameters)) return sendAsText(first, frame)

    const statements = [...toStatements(frame.before)]
    const lastIndexes = batch.map((transaction, index) => {
      const lastIndex = statements.push(...transaction) - 1
      statements.push(...toStatements(index < batch.length - 1 ? (frame.between ?? []) : frame.after))
      return lastIndex
    })
    const { results, error } = await sendTogether(statements)
    // After an error, a transaction has succeeded only if the COMMIT that follows it has.
    const succeeded = lastIndexes.filter((index) => error === undefined || index + 1 < results.length)
    return { results: succeeded.map((index) => results[index] ?? []), error }
  }
}
