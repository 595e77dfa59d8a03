/** Decides which clients belong to this database, and which of them must remain unchanged. */

import { findUsernameProblem } from '../../../controllers/databases/index.ts'
import { roleNameOf } from '../../../controllers/databases/level-role-names.ts'
import { isAdminTool } from '../evidence/admin-tools.ts'
import type { Client } from '../evidence/clients.ts'
import { ImportError } from '../findings.ts'
import { skipAdvice, strategyFlag } from '../flag-names.ts'
import { describeEdits, type Exclusion, type Request } from '../plan.ts'
import { distinct, listOf } from '../wording.ts'
import { findImplicitDatabases } from './implicit-database.ts'
import type { PostgresqlFindings, Role } from './inspect.ts'

export interface Selection {
  readonly clients: readonly Client[]
  readonly exclusions: readonly Exclusion[]
}

/** The verdict for a client that uses another database, which needs no explanation. */
const UNRELATED = Symbol('unrelated')

/** Why a client stays, as sentences, or `UNRELATED`. Undefined if the client moves. */
type Verdict = string | typeof UNRELATED | undefined

export function selectClients(found: PostgresqlFindings, request: Request): Selection {
  const roles = new Map(found.roles.map((role) => [role.name, role]))
  const clients: Client[] = []
  const exclusions: Exclusion[] = []
  for (const [username, own] of Map.groupBy(request.clients, (client) => client.username)) {
    const role = roles.get(username)
    if (!role) continue
    const judge = (client: Client) =>
      role.managesUsers
        ? judgeAdminClient(client, role, found, request)
        : judgeUser(own, role, found, request)
    for (const [verdict, some] of Map.groupBy(own, judge)) {
      if (verdict === undefined) clients.push(...some)
      else if (verdict !== UNRELATED) exclusions.push({ username, clients: some, reason: verdict })
    }
  }
  requireOneAdminUser(
    distinct(clients.map(({ username }) => username)).flatMap((name) => roles.get(name) ?? []),
  )
  return { clients: request.clients.filter((client) => clients.includes(client)), exclusions }
}

function accessOf({ tableAccess }: PostgresqlFindings, { name, actsAs }: Role) {
  const { reads = 0, writes = 0, owns = 0 } = tableAccess.find((each) => each.name === (actsAs ?? name)) ?? {}
  return { reads, writes, owns }
}

/**
 * Decides whether the clients of an ordinary user move. They all move together, because its password is revoked for all
 * of them.
 */
function judgeUser(
  clients: readonly Client[],
  role: Role,
  found: PostgresqlFindings,
  request: Request,
): Verdict {
  const { name } = role
  const { reads, writes, owns } = accessOf(found, role)
  // By default every user may connect, also that of another database's application.
  const usesDatabase = clients.some(({ databases }) =>
    databases.some((each) => request.databases.includes(each)),
  )
  const isOwner = found.databaseOwners.includes(name) || found.owners.some((owner) => owner.name === name)
  if (!usesDatabase && !isOwner && reads + writes === 0) return UNRELATED

  const problem = findUsernameProblem('postgresql', name)
  if (problem !== undefined)
    return `The operator cannot manage a user whose name ${problem}. Rename the user, and import again.`
  const isApplication = writes + owns > 0 || request.choiceFor(name) === 'keep'
  const purpose = (role.replicates && 'replication') || (role.monitors && 'monitoring')
  if (!isApplication && purpose)
    return `${name} is a ${purpose} user. To import it anyway, add ${strategyFlag(name, 'keep')}.`
  const isBeyondAdminUser = role.replicates && !found.admin.isSuperuser && !found.admin.needsAdmin
  return isBeyondAdminUser
    ? `${name} has REPLICATION, so only a superuser can change its password. To import it, give the credentials of a superuser in --admin-secret.`
    : undefined
}

/**
 * Decides whether one client of an admin user moves. That user's password is never revoked, so a client that stays is
 * never harmed.
 */
function judgeAdminClient(client: Client, role: Role, found: PostgresqlFindings, request: Request): Verdict {
  const { name, actsAs } = role
  const { databases } = request
  const others = client.databases.filter((each) => !databases.includes(each))
  if (others.length === client.databases.length)
    return others.length > 0
      ? UNRELATED
      : `${name} is an admin user, and nothing shows which database it uses here. To move it, name the database in its settings, or import while it is connected.`
  if (others.some((each) => each !== 'postgres'))
    return `${name} is an admin user, and also uses ${listOf(others)} here. To move it, name those in --additional-databases.`
  if (request.choiceFor(name) === 'new') return undefined
  if (request.choiceFor(name) === 'keep')
    return `${name} is an admin user, which the operator never adopts. To move it, add ${strategyFlag(name, 'new')}.`
  if (request.server.owners?.includes(name))
    return `${name} is an admin user, and --owners lets it keep its objects.`
  if (isAdminTool(client))
    return `${name} is an admin user, and backups and monitoring need its powers. If this client does not, add ${strategyFlag(name, 'new')}.`
  const [implicit] = findImplicitDatabases([client], found)
  if (implicit)
    return `${implicit.reason}. ${describeEdits([implicit])}. If it already names the database, add ${strategyFlag(name, 'new')}.`

  const isOrdinary = (roleName: string | null) =>
    found.roles.some((each) => each.name === roleName && !each.isAdministrator)
  const hasOrdinaryOwner = found.owners.some((owner) => isOrdinary(owner.name))
  const standsForOwner =
    role.isSuperuser || accessOf(found, role).owns > 0 || found.databaseOwners.includes(name)
  const handoverApplies =
    found.owners.some((owner) => owner.name === name) || (standsForOwner && !hasOrdinaryOwner)
  // The handover of an abandoned import stays in effect.
  const isHandedOver =
    role.inheritsNewOwner && found.owners.some((owner) => owner.name === roleNameOf(databases[0], 'owner'))
  if (handoverApplies || isHandedOver || isOrdinary(actsAs)) return undefined
  return `${name} is an admin user that owns nothing in this database. If its client needs only the tables, add ${strategyFlag(name, 'new')}.`
}

/**
 * Throws if several admin users that act as themselves have an application here. A handover creates one owner for the
 * database, which would give each application the other's tables.
 */
function requireOneAdminUser(users: readonly Role[]): void {
  const names = users.filter(({ managesUsers, actsAs }) => managesUsers && !actsAs).map(({ name }) => name)
  if (names.length < 2) return
  throw new ImportError(
    `nothing was written, because the admin users ${listOf(names)} each have an application in this database, and a handover would let each application change the other's tables. Make them ordinary users first: remove SUPERUSER and CREATEROLE, and revoke the roles that have those, such as cloudsqlsuperuser or rds_superuser. ${skipAdvice(names[1] ?? '')}`,
  )
}
