/** Shortens repeated warnings, which could otherwise push a status over the size limit of an object in Kubernetes. */
import { fitMessage } from '../../core/fit-message.ts'

/**
 * The threshold for all warnings of `status.users` together, and separately for those of `status.teams`. etcd stores at
 * most 1.5 MiB for each object, and a status that cannot be written would block all new passwords.
 */
const MAX_WARNING_CHARACTERS = 200_000
const SHORTENED_BYTES = 200

interface Row {
  readonly credential: string
  readonly warnings?: readonly string[]
}

/**
 * If the total exceeds the threshold, each warning keeps its full text only in the first row that has it.
 * Warnings repeat because all users of an access level share them.
 */
export function shortenRepeatedWarnings<T extends Row>(rows: readonly T[]): readonly T[] {
  const all = rows.flatMap(({ warnings = [] }) => warnings)
  if (all.reduce((sum, warning) => sum + warning.length, 0) <= MAX_WARNING_CHARACTERS) return rows

  const firstRows = new Map<string, string>()
  function shorten(warning: string, credential: string): string {
    const first = firstRows.getOrInsert(warning, credential)
    return first === credential
      ? warning
      : fitMessage(warning, SHORTENED_BYTES, `… See the warnings of ${first}.`)
  }
  return rows.map((row) =>
    // A row that has kept its previous warnings may have one both shortened and in full. The Set removes the resulting
    // duplicate.
    row.warnings
      ? { ...row, warnings: [...new Set(row.warnings.map((warning) => shorten(warning, row.credential)))] }
      : row,
  )
}
