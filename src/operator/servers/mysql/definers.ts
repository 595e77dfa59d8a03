/** Whose rights the database's stored code runs with. It keeps its definer when the operator locks that user. */
import type { Definer } from '../connection.ts'
import { identifier } from './client.ts'
import type { Server } from './server.ts'

export interface DefinerRow {
  /** NAME@HOST */
  readonly definer: string | null
  readonly canSetPassword: number
  /** The kind of code, a colon, and its name. */
  readonly example: string
}

const select = (kind: string, name: string, canSetPassword: 0 | 1) => `
  SELECT CAST(CONVERT(definer USING utf8mb4) AS BINARY) AS definer, ${canSetPassword} AS canSetPassword,
    CAST(CONVERT(CONCAT(${kind}, ':', ${name}) USING utf8mb4) AS BINARY) AS example`

/** The login sees only the code on which it has a privilege. */
const IN_DATABASE = [
  `${select("'VIEW'", 'TABLE_NAME', 0)} FROM information_schema.VIEWS WHERE TABLE_SCHEMA = ?`,
  `${select("'TRIGGER'", 'TRIGGER_NAME', 0)} FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = ?`,
  `${select('ROUTINE_TYPE', 'ROUTINE_NAME', 0)} FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = ?`,
  `${select("'EVENT'", 'EVENT_NAME', 0)} FROM information_schema.EVENTS WHERE EVENT_SCHEMA = ?`,
]

/** A query for `DefinerRow`s, with one example for each user and each danger. EVENT is the first kind in the alphabet. */
export function queryDefiners({ dialect }: Server, database: string) {
  const risky = dialect.storedCode ? [`${select('kind', 'name', 1)} FROM (${dialect.storedCode}) risky`] : []
  const sql = `
    SELECT CONVERT(definer USING utf8mb4) AS definer, canSetPassword, CONVERT(MIN(example) USING utf8mb4) AS example
    FROM (${[...IN_DATABASE, ...risky].join(' UNION ALL ')}) code
    GROUP BY code.definer, canSetPassword`
  return { sql, values: IN_DATABASE.map(() => database) }
}

export function readDefiners(rows: readonly DefinerRow[]): readonly Definer[] {
  return rows.flatMap(({ definer, canSetPassword, example }) => {
    if (definer === null) return []
    const [kind = '', ...name] = example.split(':')
    const code = `the ${kind.toLowerCase()} ${identifier(name.join(':'))}`
    return [
      { username: definer.slice(0, definer.lastIndexOf('@')), code, canSetPassword: Boolean(canSetPassword) },
    ]
  })
}
