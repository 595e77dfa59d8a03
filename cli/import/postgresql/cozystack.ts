/** Warns if a plan depends on a role that Cozystack's Postgres chart may drop. */
import type { Plan, Request } from '../plan.ts'
import { quoteName } from './quote.ts'

export function describeChartRoles(
  { owners = [], entries }: Plan,
  { passwordManagers, databases: [database] }: Request,
): readonly string[] {
  const roles = new Set([...owners, ...entries.map(({ account }) => account.role)])
  return [...passwordManagers].flatMap(([username, { title, chartAdminOf }]) => {
    if (!chartAdminOf || !roles.has(username)) return []
    const warning = `This plan depends on the role ${username}. Keep it in "users" of ${title}, because Cozystack 1.7 drops a user that is removed there, and the application then loses access to its tables.`
    // Any other user is not a member of the new owner, and would lose its tables.
    if (!chartAdminOf.includes(database)) return warning
    const [user, admin] = [username, `${database}_admin`].map(quoteName)
    const sql = `REASSIGN OWNED BY ${user} TO ${admin}; ALTER ROLE ${user} IN DATABASE ${quoteName(database)} SET role TO ${admin};`
    return `${warning} To avoid that dependency, delete the folder, and import again after an administrator has run this SQL in the database ${database}: ${sql}`
  })
}
