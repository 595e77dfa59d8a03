/**
 * Decides for one user of MySQL or MariaDB whether its clients can keep it, need a copy of it, or must remain
 * unchanged.
 */

import { findUsernameProblem } from '../../../controllers/databases/index.ts'
import { shellWord } from '../../../src/core/text.ts'
import { isAdminTool } from '../evidence/admin-tools.ts'
import type { Client } from '../evidence/clients.ts'
import { type Findings, ImportError } from '../findings.ts'
import { skipAdvice, strategyFlag } from '../flag-names.ts'
import {
  addressesOf,
  type ClientGroup,
  describeEdits,
  type Exclusion,
  findFixedUsernames,
  type Request,
  type StrategyChoice,
} from '../plan.ts'
import { stopFor } from '../stops.ts'
import { distinct, listOf } from '../wording.ts'
import { isAdministrator, toSql, toTitle } from './accounts.ts'
import type { Catalog } from './catalog.ts'
import { findShadowingAccounts } from './hosts.ts'
import {
  accountsOf,
  findUnnamedDatabases,
  haveDifferentFacts,
  listFacts,
  type Profile,
  readProfiles,
  withoutAdminPowers,
} from './profile.ts'

/**
 * Whether the user is an administrator at any host, or the user that the operator logs in as. The operator adopts
 * neither.
 */
export const isAdminUser = (catalog: Catalog, username: string): boolean =>
  username === catalog.admin.name ||
  accountsOf(catalog, username).some((each) => isAdministrator(catalog.accounts, each))

const REPLICATION = /^REPLICATION (SLAVE|REPLICA)$/
const MONITORING = /^(PROCESS|REPLICATION CLIENT|(BINLOG|SLAVE|REPLICA) MONITOR)$/
const WRITING = /^(INSERT|UPDATE|DELETE|ALL PRIVILEGES)\b/

/** The clients of one user that must stay as they are. */
export async function findExclusions(
  catalog: Catalog,
  request: Request,
  username: string,
  clients: readonly Client[],
): Promise<readonly Exclusion[]> {
  const choice = request.choiceFor(username)
  const [profile] = await readProfiles(catalog, username, addressesOf({ clients }))
  if (!profile) throw new ImportError(`the user ${username} no longer exists: run the command again`)
  if (isAdminUser(catalog, username)) {
    const target = withoutAdminPowers(catalog, profile)
    const byReason = Map.groupBy(clients, (client) => findAdminExclusion(catalog, target, client, choice))
    return [...byReason].flatMap(([reason, some]) => (reason ? { username, clients: some, reason } : []))
  }
  if (choice === 'keep') return []

  const facts = await listFacts(catalog, profile)
  const has = (privilege: RegExp) => facts.some(({ what }) => privilege.test(what))
  const purpose = (has(REPLICATION) && 'replication') || (has(MONITORING) && !has(WRITING) && 'monitoring')
  if (!purpose) return []
  const reason = `${username} is a ${purpose} user. To import it anyway, add ${strategyFlag(username, 'keep')}.`
  return [{ username, clients, reason }]
}

/**
 * Returns why this client of an admin user must stay, as sentences, or undefined if it can move. An admin user can use
 * every database, so only the client's own sessions and settings show which ones it needs.
 */
function findAdminExclusion(
  catalog: Catalog,
  target: Profile,
  client: Client,
  choice: StrategyChoice | undefined,
): string | undefined {
  const subject = `${client.username} is an admin user`
  const used = client.databases.map((name) => (catalog.lowersDatabaseNames ? name.toLowerCase() : name))
  if (!used.some((name) => catalog.databases.includes(name)))
    return `${subject}, and nothing shows that it uses ${listOf(catalog.databases)} here. To move it, name the database in its settings, or import while it is connected.`
  const lost = findUnnamedDatabases(catalog, target, used)
  if (lost.length > 0)
    return `${subject}, and also uses ${listOf(lost)} here. To move it, name those in --additional-databases.`
  if (choice === 'keep')
    return `${subject}, which the operator never adopts. To move it, add ${strategyFlag(client.username, 'new')}.`
  return choice !== 'new' && isAdminTool(client)
    ? `${subject}, and backups and monitoring need its powers. If this client does not, add ${strategyFlag(client.username, 'new')}.`
    : undefined
}

/** Why no application can keep the user, as a clause. */
export function findKeepProblem(
  catalog: Catalog,
  { users }: Findings,
  request: Request,
  username: string,
): string | undefined {
  const accounts = accountsOf(catalog, username)
  const manager = request.passwordManagers.get(username)
  const elsewhere = accounts.filter(({ host }) => host !== '%').map(toTitle)
  if (isAdminUser(catalog, username)) return `${username} is an admin user`
  if (manager) return `${manager.title} also sets the password of ${username}`
  if (elsewhere.length > 0)
    return `the operator manages only users at '%', and the server has ${listOf(elsewhere)}`
  const problem = accounts[0]?.secondPasswordProblem ?? findUsernameProblem(catalog.engine, username)
  if (problem) return `${username} ${problem}`
  // The first delivery replaces one of two passwords. After an abandoned import, the marker shows which one was minted.
  const isManaged = users.some(({ name, managedBy }) => name === username && managedBy !== undefined)
  return accounts[0]?.hasTwoPasswords && !isManaged ? `${username} already has two passwords` : undefined
}

/** What the group's new user must have. Throws if a copy at '%' would not be equivalent, or is not accepted. */
export async function findProfileToCopy(
  catalog: Catalog,
  request: Request,
  group: ClientGroup,
): Promise<Profile> {
  const { username } = group
  const isAdmin = isAdminUser(catalog, username)
  const addresses = addressesOf(group)
  const originals = await readProfiles(catalog, username, addresses)
  const profiles = isAdmin ? originals.map((each) => withoutAdminPowers(catalog, each)) : originals
  const matched = listOf(distinct(profiles.map(({ account }) => toTitle(account))))

  // `findExclusions` has checked that the user exists.
  const [profile] = profiles as readonly [Profile]
  const problems: string[] = []
  if (await haveDifferentFacts(catalog, profiles))
    problems.push(
      `the pods can log in as ${matched}, with different privileges or options, so one copy cannot replace them. Make those accounts equal, or drop the unused ones`,
    )
  if (profile.ambiguousDatabases.length > 0)
    problems.push(
      `several grants of ${username} overlap on ${listOf(profile.ambiguousDatabases)}, and the server could apply another one to a copy. Grant ${toTitle(profile.account)} the intended privileges on the exact name, with _ and % escaped`,
    )
  const anonymous = findShadowingAccounts(catalog, catalog.accounts, '', addresses)
  if (anonymous.length > 0)
    problems.push(
      `the server would log the pods in as an anonymous user instead of a new user at '%'. If nothing needs it, run as an administrator: DROP USER ${anonymous.map(toSql).join(', ')}`,
    )
  const fixed = findFixedUsernames(group)
  if (fixed[0])
    problems.push(
      `${username} must be replaced by a new user, but ${fixed[0].reason}. ${describeEdits(fixed)}`,
    )

  const acceptance = `any-host:${username}`
  // An admin user is never locked, so its other accounts do not matter.
  const affected = isAdmin ? profiles.map(({ account }) => account) : accountsOf(catalog, username)
  if (affected.some(({ host }) => host !== '%') && !request.accepted.has(acceptance)) {
    const all = listOf(accountsOf(catalog, username).map(toTitle))
    const lock = isAdmin ? '' : `, and finish will lock ${username} at every host`
    problems.push(
      `the operator manages only users at the host '%', but the server has ${all}, and the pods log in as ${matched}. With --accept ${shellWord(acceptance)}, they get a copy of that account with its grants, roles, TLS requirement and limits. The copy can log in from any address${lock}`,
    )
  }
  stopFor(problems.map((problem) => `nothing was written, because ${problem}. ${skipAdvice(username)}`))
  return profile
}
