/** Checks whether a password or a session still works. */
import type { Client, DatabaseServer } from './server.ts'

/** MySQL hides that a user does not exist by picking any plug-in for it, also one that is not loaded. */
export const REJECTED =
  /authentication failed|not permitted to log in|Access denied|ccount is locked|Plugin '\w+' is not loaded/

export const isAlive = (client: Client): Promise<boolean> =>
  client.query('SELECT 1').then(
    () => true,
    () => false,
  )

export async function admits(
  server: DatabaseServer,
  ...login: Parameters<DatabaseServer['connect']>
): Promise<boolean> {
  try {
    ;(await server.connect(...login)).close()
    return true
  } catch (error) {
    if (REJECTED.test(String(error))) return false
    throw error
  }
}
