/** The SQL that an administrator must run before the operator can serve the proposed AccountSet. */
import { toSafeStatements } from '../../../controllers/databases/postgresql/printed-sql.ts'
import { adviseOnIam } from '../../../controllers/databases/postgresql/rds-iam.ts'
import { splitList } from '../../../controllers/databases/postgresql/settings.ts'
import { ImportError } from '../findings.ts'
import type { Handover, Request } from '../plan.ts'
import { distinct } from '../wording.ts'
import type { PostgresqlFindings, Role } from './inspect.ts'
import { quoteName, quoteText } from './quote.ts'

/** An old user, and the role that its successors act as, if that exists already. */
interface Move {
  readonly user: Role
  readonly role: Role | undefined
}

interface Needs {
  readonly owners: readonly string[]
  readonly adopted: readonly Role[]
  readonly moves: readonly Move[]
  readonly handover: Handover | undefined
}

export function findPreparations(
  found: PostgresqlFindings,
  request: Request,
  needs: Needs,
): readonly string[] {
  const { name, canTerminateSessions, seesSessions, needsAdmin } = found.admin
  const admin = quoteName(name)
  const mustTerminateSessions = !canTerminateSessions && !request.server.allowOpenSessions
  // handover.sql gives its new owner the administrator's settings.
  const moves = needs.moves.filter(({ user }) => user.name !== needs.handover?.administrator)
  const statements = distinct([
    ...(mustTerminateSessions ? [`GRANT pg_signal_backend TO ${admin};`] : []),
    ...(seesSessions ? [] : [`GRANT pg_monitor TO ${admin};`]),
    ...(needsAdmin ? grantRoles(found, needs) : []),
    ...moves.flatMap((move) => copySearchPath(move, request.databases[0])),
  ])
  return statements.length > 0 ? toSafeStatements(statements) : []
}

/**
 * Returns the GRANT statements for the role options that the admin user lacks. It needs ADMIN to grant a role or lock a
 * user, and SET to grant on an owner's objects.
 */
function grantRoles({ admin, roles, databaseOwners }: PostgresqlFindings, { owners, adopted, moves }: Needs) {
  const handedOut = moves.flatMap(({ role }) => role ?? [])
  const sources = [...owners, ...databaseOwners]
  return roles.flatMap((role) => {
    const isHandedOut = handedOut.includes(role)
    const lacksAdmin = !role.adminHasAdminOption && (isHandedOut || adopted.includes(role))
    const lacksSet = !role.adminMaySet && (isHandedOut || sources.includes(role.name))
    if ((role.isAdministrator && !adopted.includes(role)) || !(lacksAdmin || lacksSet)) return []
    if (role.locksOutAdmin) throw new ImportError(`${adviseOnIam(role.name)} Then run import again.`)
    // An application may log in as this admin user, so it keeps what it has.
    const options = [
      ...(lacksAdmin ? ['ADMIN TRUE'] : []),
      `INHERIT ${role.adminInherits ? 'TRUE' : 'FALSE'}`,
      `SET ${lacksSet || role.adminMaySet ? 'TRUE' : 'FALSE'}`,
    ]
    return `GRANT ${quoteName(role.name)} TO ${quoteName(admin.name)} WITH ${options.join(', ')};`
  })
}

/**
 * Returns the old user's `search_path` if it should be copied to the role. A new user gets the settings of its role,
 * and not those of the user that it replaces.
 */
export function findSearchPathToCopy({ user, role }: Move): string | undefined {
  // A role that can log in has its own sessions, whose settings must not change.
  if (!role || role.searchPath !== null || role.canLogIn) return undefined
  return user.searchPath ?? undefined
}

function copySearchPath(move: Move, database: string): readonly string[] {
  const searchPath = findSearchPathToCopy(move)
  if (searchPath === undefined || !move.role) return []
  const list = splitList(searchPath).map(quoteText).join(', ') || "''"
  return [
    `ALTER ROLE ${quoteName(move.role.name)} IN DATABASE ${quoteName(database)} SET search_path = ${list};`,
  ]
}
