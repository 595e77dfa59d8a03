/** MySQL and MariaDB accept a grant on any database name. A typo must not move a user's privileges there. */

import type { FoundUser } from '../../../databases/connection.ts'
import type { DesiredUser } from '../../../databases/database.ts'
import { Rejection } from '../../../databases/errors.ts'
import type { Sweep } from './context.ts'
import { findReplacementDatabases } from './privileges.ts'

/** Returns a function that sets `missingDatabases`. It queries the server only if a user's privileges are about to move. */
export function createDatabaseCheck({ server, primary }: Sweep) {
  const known = new Map<string, boolean>()

  async function exists(name: string): Promise<boolean> {
    const answer = known.get(name) ?? (await primary.hasDatabase(name).catch(treatAsMissing))
    known.set(name, answer)
    return answer
  }

  return async (user: DesiredUser, found: FoundUser | undefined): Promise<DesiredUser> => {
    const { missingDatabases: _fromLastSweep, ...desired } = user
    if (found?.marker === undefined) return desired
    const missingDatabases: string[] = []
    for (const name of findReplacementDatabases(server, desired, found.marker))
      if (!(await exists(name))) missingDatabases.push(name)
    return missingDatabases.length > 0 ? { ...desired, missingDatabases } : desired
  }
}

/** The revocations in the same sweep must proceed. */
function treatAsMissing(error: unknown): false {
  if (error instanceof Rejection) return false
  throw error
}
