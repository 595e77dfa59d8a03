/** Warnings about a PostgreSQL database that the user should see before the first step. */
import { shellWord } from '../../../src/core/text.ts'
import type { Plan, Request } from '../plan.ts'
import { listOf } from '../wording.ts'
import type { PostgresqlFindings, Role, SpecialObject } from './inspect.ts'

/** Returns the warnings, as sentences. `users` are those that new users replace. */
export function writeWarnings(
  found: PostgresqlFindings,
  request: Request,
  { owners = [], handover, applications }: Pick<Plan, 'owners' | 'handover' | 'applications'>,
  users: readonly Role[],
): readonly string[] {
  const namesOf = (kinds: readonly SpecialObject['kind'][], owner: string) =>
    found.specialObjects
      .filter((each) => kinds.includes(each.kind) && each.owner === owner)
      .map(({ name }) => name)
  const [first, ...others] = owners
  const isFirstOrdinary = !found.roles.some(({ name, isAdministrator }) => name === first && isAdministrator)
  const blockers = handover?.isStep ? namesOf(['routine', 'event trigger'], handover.administrator) : []
  const forced = handover?.isStep ? namesOf(['forced row security'], handover.administrator) : []
  const md5Users = found.md5Users.filter((name) => applications.some(({ username }) => username === name))

  return [
    md5Users.length > 0 &&
      `The password of ${listOf(md5Users)} is stored as md5, but mintonce stores every new password as SCRAM-SHA-256. Check that the application's driver supports SCRAM, or it cannot log in with a new password.`,
    !found.admin.seesSessions &&
      'The admin user may not see where sessions come from, so a client may be missing here. Step 1 grants that, and "import verify" then reports such clients.',
    others.length > 0 &&
      isFirstOrdinary &&
      !handover?.isStep &&
      `An account with access: owner acts as ${first}. It cannot alter the tables of ${listOf(others)}, unless ${first} is a member of that role.`,
    handover?.isStep === false &&
      `${handover.administrator} is an administrator, so its later tables become readable only at the operator's next resync. Run handover.sql before you give any account access: owner.`,
    blockers.length > 0 &&
      `handover.sql will stop at ${listOf(blockers)}, which would let the new owner run code as an administrator. Its error message explains what to do.`,
    forced.length > 0 &&
      `Row security is forced on ${listOf(forced)}. Its policies will apply to the application, which may bypass them today. "import verify" reports that.`,
    ...users.map((user) =>
      describeUser(user, owners.includes(user.name) ? [] : namesOf(['routine'], user.name)),
    ),
    ...users.map((user) => describeOtherDatabases(user, request)),
    describePublicPrivileges(found, owners),
  ].filter((warning) => typeof warning === 'string')
}

/**
 * Returns a warning if the replaced user is an administrator or has `definers`. Those are the functions that would make
 * revoking the user fail, which the functions of a role in `owners` do not.
 */
function describeUser({ name, isAdministrator }: Role, definers: readonly string[]): string | undefined {
  if (isAdministrator)
    return `${name} is an administrator, so no step revokes its password. Change it afterwards, because the application has known it. As owner, the application cannot create roles or most extensions.`
  if (definers.length === 0) return undefined
  return `${name} owns the SECURITY DEFINER code ${listOf(definers)}. "import finish" locks ${name}, but its Credential reports Failed until that code has another owner: see docs/reference/revocation.md#stored-code.`
}

function describeOtherDatabases({ name, isAdministrator, otherDatabases }: Role, { server }: Request) {
  const [example] = otherDatabases
  if (isAdministrator || example === undefined || server.additionalDatabases) return undefined
  return `${name} also has ${listOf(otherDatabases)}. The application keeps its privileges there. To grant read access there too, add flags such as --additional-databases ${shellWord(example)}.`
}

/**
 * Returns a warning about the privileges of PUBLIC that undermine the access levels. The fix cannot be one of the
 * steps, because the operator's SQL refers to the access level roles, which do not exist yet.
 */
function describePublicPrivileges(
  { publicPrivileges, roles }: PostgresqlFindings,
  owners: readonly string[],
): string | undefined {
  const withTemp = publicPrivileges.filter(({ hasTemp }) => hasTemp)
  const [openFunction] = withTemp.flatMap(({ openFunctions }) => openFunctions)
  const administrator = roles.find(({ name, isAdministrator }) => isAdministrator && owners.includes(name))
  const findings = [
    publicPrivileges.some(({ isPublicOpen }) => isPublicOpen) &&
      'Every user may create objects in the schema public, and so leave a function there for an owner to run.',
    openFunction !== undefined &&
      `Every user may create temporary tables, and so run code with an owner's privileges through ${openFunction}.`,
    administrator !== undefined &&
      withTemp.length > 0 &&
      `While it may create temporary tables, write can only read the tables of ${administrator.name}. The same holds while a trigger on them has an unsafe search_path.`,
  ].filter((finding) => typeof finding === 'string')
  if (findings.length === 0) return undefined
  return `${findings.join(' ')} If you add read or write, the status then prints SQL that prevents this. Run it before you give people access.`
}
