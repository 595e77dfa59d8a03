/**
 * Checks that a database exists before a user's privileges move to it. MySQL and MariaDB accept a grant on any database
 * name, so a typo would otherwise cost the user its privileges.
 */

import type { DesiredUser } from '../../databases/desired-user.ts'
import { Rejection } from '../../databases/errors.ts'
import type { FoundUser } from '../../databases/found-user.ts'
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

/** Treats a rejected query as a missing database, so that the revocations in the same sweep can proceed. */
function treatAsMissing(error: unknown): false {
  if (error instanceof Rejection) return false
  throw error
}
