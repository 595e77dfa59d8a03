/** Chooses the owners and the entries for a PostgreSQL database. New users act as the role that the old one was. */
import type { PrivilegeSpec } from '../../operator/account-set.ts'
import { findUsernameProblem } from '../../operator/servers/index.ts'
import { readDatabaseMarker, readMarker } from '../../operator/servers/ownership-marker.ts'
import { roleNameOf } from '../../operator/servers/postgresql/level-roles.ts'
import type { Client } from '../cluster/clients.ts'
import { ImportError } from '../findings.ts'
import {
  type Application,
  createNamer,
  deliveryOf,
  type Entry,
  type Handover,
  type Plan,
  type Request,
  type Retirement,
  titlesOf,
  toApplications,
  toLabel,
} from '../plan.ts'
import { distinct, listOf } from '../wording.ts'
import { writeHandover } from './handover.ts'
import type { PostgresqlFindings, Role } from './inspect.ts'
import { findPreparations } from './preparations.ts'
import { quoteName } from './quote.ts'
import { writeWarnings } from './warnings.ts'

/** The CRD allows no more. */
const MAX_OWNERS = 16

type Roles = ReadonlyMap<string, Role>

/** Who owns the application's objects once all steps have run. */
interface Ownership {
  readonly owners: readonly string[]
  /** The first ordinary role among them. Undefined stands for the role that the operator creates. */
  readonly ownerRole: string | undefined
  readonly handover: Handover | undefined
}

export function decideForPostgresql(found: PostgresqlFindings, request: Request): Plan {
  const roles: Roles = new Map(found.roles.map((role) => [role.name, role]))
  const roleOf = (name: string) => roles.get(name) as Role

  const movable = request.clients.filter((client) =>
    isMovable(client, roleOf(client.username), found, request),
  )
  // The CRD treats the name of an entry as its username, even with two users. It must not match an adopted user.
  const adoptedNames = movable.map(({ username }) => username).filter((name) => !roleOf(name).isAdministrator)
  const nameEntry = createNamer([...adoptedNames, ...found.takenNames.filter((name) => /-[ab]$/.test(name))])
  const applications = toApplications(movable, nameEntry)
  const users = distinct(applications.map(({ username }) => username)).map(roleOf)
  const { owners, ownerRole, handover } = planOwnership(found, request, roles, users)

  const newRoleOf = (user: Role) => findNewRole(user, roles) ?? ownerRole
  const ownerLevelRole = findRecordedOwnerRole(roles, request) ?? ownerRole
  const entries = applications.map((application) =>
    toEntry(application, newRoleOf(roleOf(application.username)), ownerLevelRole),
  )

  const adopted = users.filter(({ isAdministrator }) => !isAdministrator)
  const retirements = adopted.map(({ name }) => ({
    by: 'revoke' as const,
    username: name,
    entry: nameEntry(`old-${toLabel(name, 'user')}`),
    waits: !failsRevoke(name, found, owners),
  }))
  const moves = users.map((user) => ({ user, role: roles.get(newRoleOf(user) ?? '') }))

  return {
    owners: owners.slice(0, MAX_OWNERS),
    entries: [...entries, ...retirements.map(toAdoption)],
    applications,
    handover,
    retirements,
    preparations: findPreparations(found, request, { owners, adopted, moves, handover }),
    warnings: writeWarnings(found, request, { owners, handover }, users),
  }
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

/** The operator keeps the role that it has once chosen for `access: owner`. */
function findRecordedOwnerRole(roles: Roles, { databases: [database] }: Request): string | undefined {
  const markerRole = roles.get(roleNameOf(database, 'notes'))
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

/** The revoke reports Failed while the user owns SECURITY DEFINER code, unless it is one of the owners. */
const failsRevoke = (name: string, { obstacles }: PostgresqlFindings, owners: readonly string[]): boolean =>
  !owners.includes(name) && obstacles.some(({ kind, owner }) => kind === 'routine' && owner === name)

const toAdoption = ({ entry, username }: Extract<Retirement, { by: 'revoke' }>): Entry => ({
  account: { name: entry, username, adopt: true },
  comments: [
    'The present user. Its password works until you revoke it. The role then stays, and cannot log in.',
  ],
})

/** An administrator also makes backups and collects metrics, which `owner` could not do. */
function isMovable(
  { usesDatabase }: Client,
  role: Role,
  found: PostgresqlFindings,
  { server }: Request,
): boolean {
  if (readMarker(role.comment)) return false
  const { reads = 0, writes = 0, owns = 0 } = found.tableAccess.find(({ name }) => name === role.name) ?? {}
  if (!role.isAdministrator) {
    // Every user may connect by default, also that of another database's application.
    const owners = [...found.databaseOwners, ...found.owners.map(({ name }) => name)]
    const belongsHere = usesDatabase || reads > 0 || writes > 0 || owners.includes(role.name)
    return belongsHere && findUsernameProblem('postgresql', role.name) === undefined
  }
  const isOwner = owns > 0 || role.isSuperuser || found.databaseOwners.includes(role.name)
  return usesDatabase && isOwner && !server.owners?.includes(role.name)
}

/** Ordinary roles come first, because `owner` acts as the first of them. */
function findOwners(found: PostgresqlFindings, { server }: Request, roles: Roles) {
  const unknown = server.owners?.find((name) => !roles.has(name))
  if (unknown !== undefined)
    throw new ImportError(`the server has no role ${quoteName(unknown)}: correct --owners`)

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
  const inUse = users.filter(({ isAdministrator }) => isAdministrator)
  const owningUser = inUse.find((user) => owners.includes(user))
  const administrator = owningUser ?? (ordinary.length === 0 ? (owners[0] ?? inUse[0]) : undefined)
  if (!administrator) return undefined

  const owner = roleNameOf(databases[0], 'owner')
  const existing = found.roles.find(({ name }) => name === owner)
  if (existing && readDatabaseMarker(existing.comment)?.is !== 'owner')
    throw new ImportError(
      `the objects of ${quoteName(administrator.name)} need the new owner ${quoteName(owner)}, but a role of that name exists that the operator did not create. Rename that role, or name the owners in --owners`,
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
