/** Finds the definers of the database's stored code. The code keeps its definer when the operator locks that user. */
import type { Definer } from '../connection.ts'
import { identifier } from './client.ts'
import { bytes } from './names.ts'
import type { Server } from './server.ts'

export interface DefinerRow {
  /** NAME@HOST */
  readonly definer: string | null
  readonly canSetPassword: number
  /** The kind of code, a colon, and its name. */
  readonly example: string
  /** Its database. Empty for code that could set a password, which the query finds in any database. */
  readonly place: string
}

const select = (kind: string, name: string, canSetPassword: 0 | 1, database = "''") => `
  SELECT ${bytes('definer')} AS definer, ${canSetPassword} AS canSetPassword,
    ${bytes(`CONCAT(${kind}, ':', ${name})`)} AS example, ${bytes(database)} AS place`

/** The admin user sees only the code on which it has a privilege. The server opens fewer tables for = than for IN. */
const IN_DATABASE = [
  `${select("'VIEW'", 'TABLE_NAME', 0, 'TABLE_SCHEMA')} FROM information_schema.VIEWS WHERE TABLE_SCHEMA = ?`,
  `${select("'TRIGGER'", 'TRIGGER_NAME', 0, 'EVENT_OBJECT_SCHEMA')} FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = ?`,
  `${select('ROUTINE_TYPE', 'ROUTINE_NAME', 0, 'ROUTINE_SCHEMA')} FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = ?`,
  `${select("'EVENT'", 'EVENT_NAME', 0, 'EVENT_SCHEMA')} FROM information_schema.EVENTS WHERE EVENT_SCHEMA = ?`,
]

/** A query for `DefinerRow`s, with one example for each user, database and danger. EVENT is the first kind in the alphabet. */
export function queryDefiners({ dialect }: Server, databases: readonly string[]) {
  const risky = dialect.storedCode ? [`${select('kind', 'name', 1)} FROM (${dialect.storedCode}) risky`] : []
  const sql = `
    SELECT CONVERT(definer USING utf8mb4) AS definer, canSetPassword, CONVERT(MIN(example) USING utf8mb4) AS example,
      CONVERT(place USING utf8mb4) AS place
    FROM (${[...databases.flatMap(() => IN_DATABASE), ...risky].join(' UNION ALL ')}) code
    GROUP BY code.definer, canSetPassword, code.place`
  return { sql, values: databases.flatMap((database) => IN_DATABASE.map(() => database)) }
}

/** Code in any other database than `main` is named with its database. */
export function readDefiners(rows: readonly DefinerRow[], main: string): readonly Definer[] {
  // A join with other rows repeats each one.
  const distinct = new Map(
    rows.map((row) => [JSON.stringify([row.definer, row.canSetPassword, row.place]), row]),
  )
  return [...distinct.values()].flatMap(({ definer, canSetPassword, example, place }) => {
    if (definer === null) return []
    const [kind = '', ...name] = example.split(':')
    const qualifier = place === '' || place === main ? '' : `${identifier(place)}.`
    const code = `the ${kind.toLowerCase()} ${qualifier}${identifier(name.join(':'))}`
    return [
      { username: definer.slice(0, definer.lastIndexOf('@')), code, canSetPassword: Boolean(canSetPassword) },
    ]
  })
}
