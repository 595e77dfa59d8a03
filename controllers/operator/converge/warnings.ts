/**
 * Builds the warnings for users and teams: what may go wrong even though the database is in the desired state. `results.ts`
 * adds those of the plan and of unequal partners, and `access.ts` those of the access levels.
 */

import { countOf } from '../../../src/core/text.ts'
import type { PrivilegeSpec } from '../../../src/k8s/crds/account-set.ts'
import { CONFIRM_ADVICE } from '../../core/confirmation.ts'
import { settleAll } from '../../core/settle.ts'
import { isOwnDatabase, warnOfDatabaseName } from '../../databases/access.ts'
import { warnOfBroadRole } from '../../databases/broad-roles.ts'
import {
  type DesiredTeam,
  type DesiredUser,
  isRevoked,
  passwordsOf,
  versionOf,
} from '../../databases/desired-user.ts'
import type { FoundRole } from '../../databases/found-user.ts'
import type { Definer, DefinerRequest, ScheduledJobs, Survey } from '../../databases/survey.ts'
import type { Sweep } from './context.ts'
import { type Pair, toComparison } from './pairs.ts'
import { findPrivilegeSpecProblem, rolesOf, type Target } from './privileges.ts'
import { needsJobs, warnBeforeLocking, warnOfJobs } from './scheduled-jobs.ts'
import { describeUnreachable, type Replica } from './sessions.ts'
import { warnOfBlockingSettings, warnOfForeignSettings, warnOfMissingSettings } from './settings.ts'
import { warnOfSharedSettings } from './shared-settings.ts'
import type { SweptUser } from './user.ts'

/** What a sweep reads about the server after its writes, in order to build the warnings and results. */
export interface ServerFacts {
  readonly server: Target
  readonly survey: Survey
  readonly roles: readonly FoundRole[]
  readonly replicas: readonly Replica[]
  /** How many more replicas the primary knows of than `replicas` has, unless the AccountSet states that all are idle. */
  readonly unlistedReplicas: number
  readonly canTerminateSessions: boolean
  readonly teamWarnings: readonly string[]
  readonly jobs: readonly ScheduledJobs[]
  readonly certificateWarnings: readonly string[]
  /** Each user that has a partner, together with that partner, keyed by username. */
  readonly pairs: ReadonlyMap<string, Pair>
  /** The account or team that shows the warnings about the AccountSet as a whole. */
  readonly firstEntry: DesiredUser | DesiredTeam | undefined
}

/** Runs the queries that the warnings need. The names of `users` must be valid. */
export async function readServerFacts(
  sweep: Sweep,
  users: readonly DesiredUser[],
  teams: readonly DesiredTeam[],
  pairs: ServerFacts['pairs'],
): Promise<ServerFacts> {
  const { server, primary } = sweep
  const withUsablePrivileges = [...users, ...teams].filter(
    (user) => findPrivilegeSpecProblem(server, user) === undefined,
  )
  const roleNames = [...new Set(withUsablePrivileges.flatMap(rolesOf))]
  const usernames = users.map((user) => user.username)
  const comparisons = [...pairs.values()].map((pair) => toComparison(server, pair))
  const [roles, survey, teamWarnings = []] = await settleAll([
    roleNames.length > 0 ? primary.findRoles(roleNames) : [],
    primary.survey(server.database, usernames, requestDefiners(users), comparisons),
    teams.length > 0 ? primary.warnOfTeams?.() : [],
  ])
  const replicas = await sweep.replicas()
  return {
    server,
    pairs,
    firstEntry: users.find(({ identity, isRemoved }) => !identity && !isRemoved) ?? teams[0],
    roles,
    survey,
    replicas,
    unlistedReplicas: sweep.hasOnlyIdleReplicas ? 0 : Math.max(survey.otherServers - replicas.length, 0),
    canTerminateSessions: (await sweep.checkAdminUser()).canTerminateSessions,
    teamWarnings,
    jobs: await findJobs(sweep, [...users, ...teams], roles),
    certificateWarnings: sweep.checkCertificates({
      primary: primary.certificates,
      replicas,
      clients: sweep.clientTrust,
      now: sweep.now(),
    }),
  }
}

async function findJobs(
  { primary }: Sweep,
  entries: readonly (DesiredUser | DesiredTeam)[],
  roles: readonly FoundRole[],
): Promise<readonly ScheduledJobs[]> {
  if (primary.findJobs === undefined || !entries.some(needsJobs)) return []
  return primary.findJobs((jobs) => entries.some((entry) => warnOfJobs(jobs, roles, entry).length > 0))
}

export function findWarnings(facts: ServerFacts, outcome: SweptUser): readonly string[] {
  const { desired } = outcome
  const warnings = [...warnOfRevoke(facts, outcome), ...warnOfPrivileges(facts, desired)]
  if (!desired.isRemoved) warnings.push(...warnOfAccountSet(facts, desired), ...warnOfLogin(facts, outcome))
  warnings.push(...warnOfSettings(facts, outcome), ...warnOfJobs(facts.jobs, facts.roles, desired))
  return [...warnings, ...warnOfStoredCode(facts, desired), ...facts.survey.warnings]
}

/** The warnings that apply to every member of the team. */
export function findTeamWarnings(facts: ServerFacts, team: DesiredTeam): readonly string[] {
  const { survey, roles, canTerminateSessions } = facts
  // A member's own warning about missing settings disappears with their password.
  const { settingsWarning } = roles.find(({ name }) => name === (team.settingsOf ?? team.role)) ?? {}
  return [
    ...(canTerminateSessions ? [...warnOfReplicaOutage(facts), ...warnOfUnlistedReplicas(facts)] : []),
    ...warnOfListedPrivileges(facts, team),
    ...(settingsWarning === undefined ? [] : [settingsWarning]),
    ...warnOfAccountSet(facts, team),
    ...warnOfDatabase(facts),
    ...warnOfJobs(facts.jobs, facts.roles, team),
    ...facts.teamWarnings,
    ...survey.warnings,
  ]
}

const quoted = (name: string): string => JSON.stringify(name)

/** Returns the remedy if the user is applied but the admin user would be unable to lock it. */
export function findRevokeProblem({ found, plan, rejection }: SweptUser): string | undefined {
  const isApplied = rejection === undefined && plan?.rejection === undefined
  return isApplied ? found?.cannotBeLocked : undefined
}

function warnOfRevoke(facts: ServerFacts, outcome: SweptUser): readonly string[] {
  const warnings: string[] = []
  const remedy = findRevokeProblem(outcome)
  if (remedy !== undefined) warnings.push(`The admin user would be unable to revoke this user. ${remedy}`)

  if (!facts.canTerminateSessions) {
    const stay =
      'The user is locked, but its sessions remain open because the admin user cannot terminate them.'
    const isLocked = isRevoked(outcome.desired) && outcome.found?.isLocked
    return isLocked
      ? [...warnings, `${stay} Terminate them by other means, or restart the server.`]
      : warnings
  }

  if (outcome.rejection === undefined) warnings.push(...warnOfReplicaOutage(facts))
  return [...warnings, ...warnOfUnlistedReplicas(facts)]
}

export function warnOfReplicaOutage({ replicas }: ServerFacts): readonly string[] {
  const outage = replicas.find((replica) => replica.outage)?.outage
  return outage === undefined ? [] : [describeUnreachable(outage)]
}

function warnOfUnlistedReplicas({ survey, replicas, unlistedReplicas }: ServerFacts): readonly string[] {
  if (unlistedReplicas === 0) return []
  const counts = `The server knows of ${countOf(survey.otherServers, 'replica or cluster node')}, and server.replicas leads to ${replicas.length}.`
  const harm = 'Revoking a password does not terminate sessions on the others.'
  const advice =
    'List each one, or a headless Service that has them all. If no replica serves clients, set server.replicas to [].'
  return [`${counts} ${harm} ${advice}`]
}

function warnOfAccountSet(
  { server, firstEntry, certificateWarnings }: ServerFacts,
  entry: DesiredUser | DesiredTeam,
): readonly string[] {
  if (entry !== firstEntry) return []
  return server.warning === undefined ? certificateWarnings : [server.warning, ...certificateWarnings]
}

function warnOfDatabase({ server, survey }: ServerFacts): readonly string[] {
  const ofName = warnOfDatabaseName(server.database ?? '', 'server.database')
  // Only a warning: the users belong to the whole server, and the database may still be on its way.
  const ofAbsence = survey.databaseState === 'missing' ? warnOfMissingDatabase(server) : undefined
  return [ofName, ofAbsence].filter((warning) => warning !== undefined)
}

function warnOfLogin(facts: ServerFacts, { desired, found }: SweptUser): readonly string[] {
  const { survey } = facts
  const warnings = [...warnOfDatabase(facts)]

  // A revoked user gets its roles only with its next password.
  const cannotConnect = isRevoked(desired) ? undefined : survey.cannotConnect?.get(desired.username)
  if (cannotConnect !== undefined) warnings.push(cannotConnect)

  // `settingsOf` is the level role of `read` or `write`, and an attribute such as BYPASSRLS goes beyond those levels.
  const hasLevelRole = desired.settingsOf !== undefined
  if (hasLevelRole && found?.attributeWarning !== undefined) warnings.push(found.attributeWarning.message)
  if (desired.role !== undefined && found?.unusedAttributeWarning !== undefined)
    warnings.push(found.unusedAttributeWarning.message)

  if (found?.lifetimeWarning !== undefined) warnings.push(found.lifetimeWarning.message)

  if (found?.otherPlugin !== undefined && desired.password.is === 'notIssued') {
    const replaced = `The user logs in with the plugin ${quoted(found.otherPlugin)}, which is replaced when you first mint a password.`
    const advice =
      'Check that its clients can use the new one. On MySQL, they need TLS or the public key of the server.'
    warnings.push(`${replaced} ${advice}`)
  }
  return warnings
}

function warnOfSettings(
  { server, roles, pairs }: ServerFacts,
  { desired, found }: SweptUser,
): readonly string[] {
  if (desired.isRemoved || found === undefined) return []
  const actsAs = roles.find((role) => role.name === desired.role)
  const usernames = pairs
    .get(desired.username)
    ?.map((user) => user.desired.username)
    .sort() ?? [desired.username]
  const afterRevoke = [
    ...warnOfForeignSettings(server, usernames, found),
    ...warnOfSharedSettings(server, desired, found, actsAs),
  ]
  if (isRevoked(desired)) return afterRevoke
  return [
    ...afterRevoke,
    ...warnOfBlockingSettings(server, desired, found, usernames),
    ...warnOfMissingSettings(server, desired, found, usernames),
  ]
}

function warnOfMissingDatabase({ database = '', createDatabase }: Target): string {
  const advice = createDatabase
    ? 'Once the operator has seen a database, it never creates it again. Restore it, or create it yourself.'
    : 'Correct server.database, or create the database if you want a new, empty one.'
  return `The database ${quoted(database)} does not exist. ${advice}`
}

const warnOfOwnDatabase = (database: string): string =>
  `The user has privileges on ${quoted(database)}, which is one of the server's own databases. They may let it read every verifier, or become an administrator. Set server.database to the application's.`

/** Stored code should not depend on a team member, or on a revoked user that no Login rotates. */
const isPersonOrRevoked = (user: DesiredUser): boolean =>
  user.identity !== undefined || (isRevoked(user) && user.rotates === undefined)

const needsDefiners = (user: DesiredUser): boolean => user.rotates !== undefined || isPersonOrRevoked(user)

/**
 * Builds the survey's request for *definers*, the users with whose privileges stored code runs on MySQL and MariaDB.
 * Undefined if no user could get a warning about that.
 */
function requestDefiners(users: readonly DesiredUser[]): DefinerRequest | undefined {
  if (!users.some(needsDefiners)) return undefined
  return {
    revocations: users.flatMap(listUnappliedRevocations),
    causesWarning: (definer) => users.some((user) => warnOfDefiners([definer], user).length > 0),
  }
}

/**
 * Identifies the user's revocations that the status does not show as applied. The survey uses them to decide whether it can
 * reuse its last search for definers.
 */
export function listUnappliedRevocations(user: DesiredUser): readonly string[] {
  if (user.wasRevoked || user.appliedVersion === versionOf(user)) return []
  return passwordsOf(user).flatMap((password) =>
    password.is === 'revoked' ? `${user.username} ${password.id}` : [],
  )
}

export const warnOfStoredCode = ({ survey }: ServerFacts, user: DesiredUser): readonly string[] =>
  warnOfDefiners(survey.definers ?? [], user)

/** The stored code that would block a revocation, if a Login rotates the user's password (`rotates`). */
export const findBlockingCode = (
  { survey }: ServerFacts,
  { username, rotates }: DesiredUser,
): string | undefined =>
  rotates && survey.definers?.find((definer) => definer.username === username && definer.canSetPassword)?.code

function warnOfDefiners(definers: readonly Definer[], user: DesiredUser): readonly string[] {
  if (!needsDefiners(user)) return []
  const { username, rotates } = user
  const own = definers.filter((definer) => definer.username === username)
  // Code that can set the password blocks a revocation. Report only that, because the other findings often repeat it.
  const blocking = own.find(({ canSetPassword }) => canSetPassword)
  if (blocking) {
    const { code, remedy = 'Create that code again with another definer.' } = blocking
    const harm = 'Once a revocation has locked the user, minting will not unlock it.'
    return [`The user is the definer of ${code}, which could set its password. ${harm} ${remedy}`]
  }
  return own.flatMap(({ code }) => {
    if (rotates === undefined) {
      const harm =
        "That code continues to run with the user's privileges after revocation, and fails if the user loses one of them."
      return `The user is the definer of ${code}. ${harm} Drop that code, or create it again with another definer.`
    }
    const harm = 'After a rotation, the other user cannot alter or dump that.'
    const advice =
      'With dualPassword, the entry keeps one user: see docs/applications/logins-and-rotation.md#dual-passwords.'
    return rotates === 'twoUsers' ? `The user is the definer of ${code}. ${harm} ${advice}` : []
  })
}

function warnOfListedPrivileges(
  { server, roles, jobs }: ServerFacts,
  user: PrivilegeSpec,
): readonly string[] {
  const findRole = (name: string | undefined) => roles.find((role) => role.name === name)
  const warnings = rolesOf(user).flatMap((name) => {
    const role = findRole(name)
    return role ? warnOfRole(user, role, findRole(user.role), jobs) : []
  })
  const { database = '' } = server
  if (user.privileges?.length && isOwnDatabase(database)) warnings.push(warnOfOwnDatabase(database))
  return warnings
}

function warnOfPrivileges(facts: ServerFacts, user: DesiredUser): readonly string[] {
  const { server, roles } = facts
  const warnings = warnOfListedPrivileges(facts, user)
  if (!isRevoked(user) || user.isRemoved) return warnings

  // A revoked user gets its privileges only with its next password. Until then, nothing else would report a mistake in
  // them.
  const missing = rolesOf(user).find((name) => !roles.some((role) => role.name === name))
  const problem = findPrivilegeSpecProblem(server, user) ?? (missing && warnOfMissingRole(missing))
  return problem ? [problem, ...warnings] : warnings
}

/**
 * Returns a message if one of the team's roles does not exist. A team has no user of its own, so no GRANT would reveal the
 * mistake until a member mints a password.
 */
export function findMissingRole({ roles }: ServerFacts, team: DesiredTeam): string | undefined {
  const missing = rolesOf(team).find((name) => !roles.some((role) => role.name === name))
  return missing && `The role ${quoted(missing)} does not exist. Create it, or correct the team.`
}

const warnOfMissingRole = (role: string): string =>
  `The role ${quoted(role)} does not exist, so the next minted password cannot be applied. Create it, or correct the account.`

/** The warnings about one of an entry's roles. `actsAs` is the role in the entry's `role` field. */
function warnOfRole(
  user: PrivilegeSpec,
  role: FoundRole,
  actsAs: FoundRole | undefined,
  jobs: ServerFacts['jobs'],
): readonly string[] {
  const name = quoted(role.name)
  const warnings: string[] = []
  if (role.canLogIn) {
    const danger = 'A member may be able to set its password and keep using it after revocation.'
    const advice =
      'Use a role that cannot log in, or adopt and revoke this one when nothing logs in as it any more.'
    warnings.push(
      [`The role ${name} can log in.`, danger, ...warnBeforeLocking(jobs, role.name), advice].join(' '),
    )
  }
  if (role.rejectsPasswords) {
    const harm = "Amazon RDS then expects an IAM token from this user too, and rejects the user's password."
    warnings.push(
      `The role ${name} is a member of rds_iam. ${harm} Revoke rds_iam from that role, or use another role.`,
    )
  }
  const broad = warnOfBroadRole(role.name)
  if (broad !== undefined) warnings.push(broad)
  for (const inherited of role.predefinedRoles ?? []) {
    const warning = warnOfBroadRole(inherited)
    if (warning !== undefined) warnings.push(`The role ${name} is a member of ${inherited}. ${warning}`)
  }

  // A session that acts as a role has only that role's privileges. `includes` lists the roles whose privileges it has.
  if (actsAs?.includes !== undefined && !actsAs.includes.includes(role.name)) {
    const other = quoted(actsAs.name)
    const advice = role.isAdministrative
      ? `Remove it from memberOf, and add a separate entry with only memberOf: [${name}], for example for monitoring. Do not grant it to ${other}, which would then count as an administrator.`
      : `Grant ${name} to ${other}, or remove it from memberOf.`
    warnings.push(
      `The user acts as ${other}, so its sessions lack the privileges of ${name}. ${advice} ${CONFIRM_ADVICE}.`,
    )
  }
  if (user.role === undefined && role.isOwner) {
    const harm = `The user will own the tables that it creates, and the role ${name} cannot use them.`
    warnings.push(`${harm} Set role: ${name} in place of memberOf. ${CONFIRM_ADVICE}.`)
  }
  return warnings
}
