/** Chooses the owners and the entries for a PostgreSQL database. New users act as the role of the old user. */

import { roleNameOf } from '../../../controllers/databases/level-role-names.ts'
import { readDatabaseMarker } from '../../../controllers/databases/ownership-marker.ts'
import { OLD_USER_PREFIX } from '../../../src/core/imported.ts'
import type { PrivilegeSpec } from '../../../src/k8s/crds/account-set.ts'
import { ImportError } from '../findings.ts'
import { createNamer, groupClients, type Namer, toLabel } from '../names.ts'
import {
  type Application,
  deliveryOf,
  type Entry,
  type Handover,
  type Plan,
  type Request,
  type Retirement,
  titlesOf,
} from '../plan.ts'
import { runAll } from '../stops.ts'
import { distinct, listOf } from '../wording.ts'
import { writeHandover } from './handover.ts'
import type { PostgresqlFindings, Role } from './inspect.ts'
import { findPreparations } from './preparations.ts'
import { quoteName } from './quote.ts'
import { selectClients } from './selection.ts'
import { chooseStrategies, type Predict } from './strategy.ts'
import { writeWarnings } from './warnings.ts'

/** The maximum number of owners that the CRD allows. */
const MAX_OWNERS = 16

type Roles = ReadonlyMap<string, Role>

/** Who owns the application's objects once all steps have run. */
interface Ownership {
  readonly owners: readonly string[]
  /** The first ordinary role among them. Undefined stands for the role that the operator creates. */
  readonly ownerRole: string | undefined
  readonly handover: Handover | undefined
}

export async function decideForPostgresql(
  found: PostgresqlFindings,
  request: Request,
  predict: Predict,
): Promise<Plan> {
  const roles: Roles = new Map(found.roles.map((role) => [role.name, role]))
  const roleOf = (name: string) => roles.get(name) as Role
  const { clients, exclusions } = selectClients(found, request)
  const users = distinct(clients.map(({ username }) => username)).map(roleOf)
  const ordinary = users.filter(({ managesUsers }) => !managesUsers)

  // The CRD treats the name of an entry as its username, even with two users. It must not match an adopted user.
  const nameEntry = createNamer([
    ...ordinary.map(({ name }) => name),
    ...found.takenNames.filter((name) => /-[ab]$/.test(name)),
  ])
  const choices = [...groupClients(clients, request, nameEntry)].map(
    ([username, groups]) =>
      () =>
        chooseStrategies(roleOf(username), groups, { found, request, predict }),
  )
  const applications = (await runAll(choices)).flat()

  const { owners, ownerRole, handover } = planOwnership(found, request, roles, users)
  const newRoleOf = (user: Role) => findNewRole(user, roles) ?? ownerRole
  const ownerLevelRole = findRecordedOwnerRole(roles, request) ?? ownerRole
  const entries = applications.map((application) =>
    application.strategy === 'keep'
      ? toKeptEntry(application)
      : toEntry(application, newRoleOf(roleOf(application.username)), ownerLevelRole),
  )

  const retirements = ordinary.map(({ name }) => planRetirement(name, applications, request, nameEntry))
  const adopted = retirements.filter(({ by }) => by !== 'source').map(({ username }) => roleOf(username))
  const replaced = distinct(
    applications.filter(({ strategy }) => strategy === 'alternate').map(({ username }) => roleOf(username)),
  )
  const moves = replaced.map((user) => ({ user, role: roles.get(newRoleOf(user) ?? '') }))
  requirePrintable([...owners, ...moves.flatMap(({ role }) => role?.name ?? [])])

  return {
    owners: owners.slice(0, MAX_OWNERS),
    entries: [...entries, ...retirements.flatMap((retirement) => toAdoption(retirement, request))],
    applications,
    exclusions,
    handover,
    retirements,
    preparations: findPreparations(found, request, { owners, adopted, moves, handover }),
    warnings: writeWarnings(found, request, { owners, handover, applications }, replaced),
  }
}

/** Throws if the name of a role has a control character, because the operator would reject the AccountSet. */
function requirePrintable(roleNames: readonly string[]): void {
  const name = roleNames.find((each) => /\p{Cc}/u.test(each))
  if (name !== undefined)
    throw new ImportError(
      `nothing was written, because the operator cannot use a role with a control character in its name. Rename it, and then correct each setting "role" that names it: ALTER ROLE ${quoteName(name)} RENAME TO new_name`,
    )
}

function planRetirement(
  username: string,
  applications: readonly Application[],
  request: Request,
  nameEntry: Namer,
): Retirement {
  if (applications.some((each) => each.username === username && each.strategy === 'keep'))
    return { username, by: 'rotation' }
  const advice = request.passwordManagers.get(username)?.advice
  if (advice !== undefined) return { username, by: 'source', advice }
  return { username, by: 'revoke', entry: nameEntry(OLD_USER_PREFIX + toLabel(username, 'user')) }
}

function planOwnership(
  found: PostgresqlFindings,
  request: Request,
  roles: Roles,
  users: readonly Role[],
): Ownership {
  const current = findOwners(found, request, roles)
  const handover = planHandover(found, request, current, users)
  let owners: readonly string[] = current.map(({ name }) => name)
  if (handover?.isStep)
    owners = distinct([handover.owner, ...owners.filter((name) => name !== handover.administrator)])
  const ownerRole = owners.find((name) => !roles.get(name)?.isAdministrator)
  return { owners, ownerRole, handover }
}

/** The ordinary role that the user acts as today. Undefined if it acts as an admin user. */
function findNewRole({ name, actsAs }: Role, roles: Roles): string | undefined {
  const role = roles.get(actsAs ?? name)
  return role && !role.isAdministrator ? role.name : undefined
}

/**
 * Returns the role that the operator has recorded for `access: owner`, if any. It keeps the role that it has once
 * chosen.
 */
function findRecordedOwnerRole(roles: Roles, { databases: [database] }: Request): string | undefined {
  const markerRole = roles.get(roleNameOf(database, 'markerRole'))
  return readDatabaseMarker(markerRole?.comment)?.ownerRole
}

function toEntry(
  application: Application,
  role: string | undefined,
  ownerLevelRole: string | undefined,
): Entry {
  const privileges: PrivilegeSpec =
    role === undefined || role === ownerLevelRole ? { access: 'owner' } : { role }
  return {
    account: { name: application.name, ...privileges, deliverTo: deliveryOf(application) },
    comments: [`For ${listOf(titlesOf(application))}. Its two users act as ${role ?? 'the owner'}.`],
  }
}

/**
 * Returns the entry for an application that keeps its user. It has neither `access` nor `role`, so the operator leaves
 * the user's privileges and settings alone.
 */
const toKeptEntry = (application: Application): Entry => ({
  account: {
    name: application.name,
    username: application.username,
    adopt: true,
    users: 1,
    deliverTo: deliveryOf(application),
  },
  comments: [`For ${listOf(titlesOf(application))}. It keeps its user. Removing this entry locks that user.`],
})

function toAdoption(retirement: Retirement, { outsideAddresses }: Request): readonly Entry[] {
  if (retirement.by !== 'revoke') return []
  const { entry, username } = retirement
  const account = { name: entry, username, adopt: true }
  const addresses = outsideAddresses.get(username)
  if (!addresses) {
    const comment =
      'The current user. Its password works until "import finish". Removing this entry locks it too.'
    return [{ account, comments: [comment] }]
  }
  const comment = `${username} also has sessions from ${listOf(addresses)}. Uncomment this entry once those clients have moved.`
  return [{ account, comments: [comment], isCommentedOut: true }]
}

/**
 * Returns the roles in `--owners`, or else the owners of the objects, or else the ordinary owners of the databases. Of
 * the roles that it finds itself, ordinary ones come first, because `owner` acts as the first of them.
 */
function findOwners(found: PostgresqlFindings, { server }: Request, roles: Roles) {
  const toRoles = (names: readonly string[]) => names.flatMap((name) => roles.get(name) ?? [])
  if (server.owners) return toRoles(server.owners)
  const isLevel = ({ comment }: Role) => ['read', 'write'].includes(readDatabaseMarker(comment)?.is ?? '')
  const ofObjects = toRoles(found.owners.map(({ name }) => name)).filter((role) => !isLevel(role))
  const ofDatabases = toRoles(distinct(found.databaseOwners)).filter(
    ({ isAdministrator }) => !isAdministrator,
  )
  const all = ofObjects.length > 0 ? ofObjects : ofDatabases
  return all.toSorted((a, b) => Number(a.isAdministrator) - Number(b.isAdministrator))
}

function planHandover(
  found: PostgresqlFindings,
  { databases }: Request,
  owners: readonly Role[],
  users: readonly Role[],
): Handover | undefined {
  const ordinary = owners.filter(({ isAdministrator }) => !isAdministrator)
  const inUse = users.filter(
    ({ managesUsers, actsAs }) => managesUsers && !ordinary.some(({ name }) => name === actsAs),
  )
  const owningUser = inUse.find((user) => owners.includes(user))
  const administrator = owningUser ?? (ordinary.length === 0 ? (owners[0] ?? inUse[0]) : undefined)
  if (!administrator) return undefined

  const owner = roleNameOf(databases[0], 'owner')
  const existing = found.roles.find(({ name }) => name === owner)
  if (existing && readDatabaseMarker(existing.comment)?.is !== 'owner')
    throw new ImportError(
      `the objects of ${quoteName(administrator.name)} need the new owner ${quoteName(owner)}, but a role of that name exists that the operator did not create. Rename that role, or name the owners in --owners`,
    )
  // The handover would make the admin user a member of that role, so a comparison would show no gain afterwards.
  if (inUse.length > 0 && !administrator.inheritsNewOwner && found.owners.some(({ name }) => name === owner))
    throw new ImportError(
      `nothing was written, because ${quoteName(owner)} already owns the objects of another admin user, and a handover would let each application change the other's tables. Make ${quoteName(administrator.name)} an ordinary user first: remove SUPERUSER and CREATEROLE, and revoke the roles that have those`,
    )
  const { name: admin } = found.admin
  const otherOwners = ordinary.map(({ name }) => name).filter((name) => name !== owner)
  return {
    administrator: administrator.name,
    owner,
    sql: writeHandover({ databases, oldOwner: administrator.name, operatorUser: admin, otherOwners }),
    runsAs: administrator.adminInherits ? admin : administrator.name,
    isStep: inUse.length > 0,
  }
}
