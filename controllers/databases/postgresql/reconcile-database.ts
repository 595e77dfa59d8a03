/** Reconciles one of the application's databases: grants what is missing, closes bypasses, and reports on each level. */

import type { Access } from '../../../src/k8s/crds/account-set.ts'
import type { LevelReport, LevelReports } from '../access.ts'
import { Blocked } from '../errors.ts'
import { type Bypasses, closeBypasses } from './bypasses/bypasses.ts'
import { identifier } from './client.ts'
import { warnOfCopiedRoles } from './copied-database.ts'
import {
  type DatabaseContext,
  isMainDatabase,
  LEVELS,
  type Level,
  levelsOf,
  whereIs,
} from './database-context.ts'
import { warnOfEscalations } from './escalations.ts'
import { warnOfExcessPrivileges } from './excess-privileges.ts'
import {
  describeMissingPrivileges,
  warnOfMissingConnect,
  warnOfMissingPrivileges,
  warnOfPrivilegesBeyondLevel,
} from './level-checks.ts'
import { type Granted, grantLevels } from './level-grants.ts'
import { type Catalog, readCatalog } from './level-roles.ts'
import { warnOfNeededFunctions } from './needed-functions.ts'
import { warnOfLeftDatabase, warnOfOwnedDatabase } from './other-databases.ts'
import { type GrantedLevels, warnOfOtherOwners } from './other-owners.ts'
import { warnOfAdminCode, warnOfCallableCode } from './owner-checks.ts'
import { describeMissingOwner, grantOwner, type Owner } from './owner-role.ts'
import { printSql } from './printed-sql.ts'
import { warnOfPromotedRole } from './promoted-roles.ts'
import { mayActAs } from './set-role.ts'
import { hasLostDefaults } from './sources.ts'
import { findUnsafeMemberships } from './unsafe-grants.ts'

/** The access levels that have never had all their privileges. */
export const listBegun = ({ roles }: Catalog): readonly Level[] =>
  LEVELS.filter((level) => roles[level].marker?.grants === 'begun')

export async function reconcileDatabase(context: DatabaseContext, owner: Owner): Promise<LevelReports> {
  // The role that `owner` acts as. Undefined if no entry has that level, or if the marker role has not recorded a choice
  // yet.
  const role = owner.isRecorded && context.desiredAccess.levels.includes('owner') ? owner.role : undefined
  const ofOwner = role === undefined ? [] : await reconcileOwner(context, role)
  const grantedLevels = await grantDesiredLevels(context, owner)
  const ofOtherOwners = await warnOfOtherOwners(context, role, grantedLevels)
  const ofCopy = await warnOfCopiedRoles(context)
  const ofOtherRoles = (level: Access) => [...(ofOtherOwners.get(level) ?? []), ...ofCopy]
  return {
    // Once `owner` has its role, a finding is only a warning. Otherwise one stray table would stop every rotation.
    owner:
      role === undefined
        ? { failure: owner.failure, warnings: [] }
        : { warnings: [...ofOwner, ...ofOtherRoles('owner')] },
    ...(grantedLevels && (await reportOnLevels(context, grantedLevels, ofOtherRoles))),
  }
}

/** Restores the privileges of the role that `owner` acts as, and resolves to the warnings about that role. */
async function reconcileOwner(context: DatabaseContext, role: string): Promise<readonly string[]> {
  const { problem, withheld, hasGranted } = await grantOwner(context, role)
  // A grant counts as a repair only in `server.database`. In an additional database that has just been listed, it is the
  // first grant.
  if (hasGranted && isMainDatabase(context)) context.onRepair({ username: role, change: 'Privileges' })
  return [
    ...warnOfConnectionLimit(context),
    ...[problem, withheld].filter((warning) => warning !== undefined),
    ...(await warnOfAdminCode(context, role)),
    ...(await warnOfCallableCode(context, role)),
    ...(isMainDatabase(context) ? await warnOfOwnedDatabase(context, role) : []),
  ]
}

/**
 * Makes the grants of `read` and `write`. Resolves to undefined if they have no roles, or no role has the marker role's
 * name. Rejects if another transaction has locked an object during their first grants.
 */
async function grantDesiredLevels(
  context: DatabaseContext,
  owner: Owner,
): Promise<GrantedLevels | undefined> {
  const { desiredAccess, catalog } = context
  if (
    levelsOf(context).length === 0 ||
    !(catalog.roles.markerRole.marker || catalog.roles.markerRole.rejection)
  )
    return undefined
  const granted = await grantLevels(context)
  if (granted.busy.length > 0 && listBegun(catalog).length > 0)
    throw new Blocked('Pending', 'Some objects are busy.')
  // All access levels then show the same steps, so that it does not matter which message is followed.
  const problem = granted.problem && owner.suggestsOwners ? owner.failure : granted.problem
  const levels = levelsOf(context).filter((level) => desiredAccess.levels.includes(level))
  return { granted: { ...granted, problem }, levels }
}

async function reportOnLevels(
  context: DatabaseContext,
  { granted, levels }: GrantedLevels,
  ofOtherRoles: (level: Access) => readonly string[],
): Promise<LevelReports> {
  const { query, catalog } = context
  const { problem, busy } = granted
  const after = await readCatalog(query, catalog.name, catalog.databaseName)
  const warningsOfUsers = levels.length > 0 ? await warnOfPrivilegesBeyondLevel(context) : undefined
  const reports: { [level in Access]?: LevelReport } = {}
  for (const level of levels) {
    const bypasses = await closeBypasses(context, level, granted)
    const warnings = [...(await findWarnings(context, level, granted, bypasses)), ...ofOtherRoles(level)]
    const { hasDefaults, marker } = after.roles[level]
    // `problem` is a grant that the admin user could not make. It is only a warning if the access level is usable anyway,
    // because it has default privileges from some source or has finished its first grants.
    const isOfUse = hasDefaults || marker?.grants === 'done'
    const finding = problem && isOfUse ? { warnings: [problem, ...warnings] } : { failure: problem, warnings }
    const hasFindings = problem !== undefined || warnings.length > 0
    const missingRights = hasFindings
      ? await describeMissingPrivileges(context, level, granted, bypasses)
      : []
    // The roles in `memberOf` that are unsafe to combine with `write`. The sweep grants them to no further user.
    const withheldRoles = level === 'write' ? await findUnsafeMemberships(context) : []
    reports[level] = {
      ...finding,
      missingRights,
      bypasses: bypasses.reasons,
      warningsOfUsers,
      withheldRoles,
      isUnfinished: busy.length > 0 || bypasses.isUnfinished,
    }
  }
  return reports
}

async function findWarnings(
  context: DatabaseContext,
  level: Level,
  granted: Granted,
  bypasses: Bypasses,
): Promise<readonly string[]> {
  const { desiredAccess, actors } = context
  const missingOwners = desiredAccess.owners.filter((name) => !actors.some((actor) => actor.name === name))
  return [
    ...missingOwners.map(describeMissingOwner),
    ...warnOfConnectionLimit(context),
    ...warnOfUngranted(context, granted),
    ...warnOfPromotedRoles(level, granted),
    ...(await warnOfEscalations(context, level, granted)),
    ...(level === 'write' && granted.withheldTemp ? [granted.withheldTemp] : []),
    ...(await warnOfExcessPrivileges(context, level)),
    ...bypasses.warnings,
    ...warnOfLostDefaults(context, level, granted),
    ...(await warnOfMissingPrivileges(context, level, granted, bypasses)),
    ...(await warnOfNeededFunctions(context, level)),
    ...(isMainDatabase(context)
      ? await warnOfLeftDatabase(context, level)
      : await warnOfMissingConnect(context, level)),
  ]
}

/**
 * Warns about CONNECTION LIMIT 0. The database's owner can set it, and an admin user that is a superuser would not
 * notice.
 */
function warnOfConnectionLimit({ catalog }: DatabaseContext): readonly string[] {
  if (catalog.database?.connectionLimit !== 0) return []
  const database = identifier(catalog.databaseName)
  const sql = printSql([`ALTER DATABASE ${database} CONNECTION LIMIT -1`])
  return [
    `The database ${database} has CONNECTION LIMIT 0, so only superusers can connect. Unless that is intended, run as its owner: ${sql}`,
  ]
}

/**
 * Warns about the promoted roles (application roles that have become admins) that affect the access level. `read` is
 * unaffected if it had default privileges before the promotion, in which case the source's kind is not `administrator`.
 */
const warnOfPromotedRoles = (level: Level, { promotedRoles, sources }: Granted): readonly string[] =>
  promotedRoles
    .filter(
      (role) =>
        level === 'write' ||
        !sources.some(({ name, kind }) => name === role.name && kind !== 'administrator'),
    )
    .map(warnOfPromotedRole)

function warnOfUngranted(
  context: DatabaseContext,
  { busy: [busy], failed: [failed, ...others] }: Granted,
): readonly string[] {
  const warnings: string[] = []
  if (busy)
    warnings.push(
      `Another transaction holds ${busy.name}${whereIs(context)}. The operator grants it afterwards.`,
    )
  if (failed) {
    const which = `${failed.name}${others.length > 0 ? ` and at least ${others.length} more` : ''}${whereIs(context)}`
    warnings.push(
      `The operator could not grant privileges on ${which}, and will try again. ${failed.rejection.message}`,
    )
  }
  return warnings
}

/**
 * Warns that the level role has lost its default privileges on a source's tables. The operator restores default
 * privileges only if all of them are gone, because an admin may have removed those for tables on purpose.
 */
function warnOfLostDefaults(context: DatabaseContext, level: Level, { sources }: Granted): readonly string[] {
  const { name } = context.catalog.roles[level]
  const affected = sources.filter((source) => hasLostDefaults(context, source, level))
  return affected.map((source) => {
    const what = `Somebody removed the default privileges that give ${identifier(name)} the new tables of ${identifier(source.name)}${whereIs(context)}.`
    const isRestored = !source.defaultsFor.includes(name) && mayActAs(context.adminUser, source)
    return isRestored
      ? `${what} Any user with access: ${level} can do that with DROP OWNED. The operator has restored them, but a table that was created in between looks hidden.`
      : `${what} Each new table is hidden from that role until you restore them with ALTER DEFAULT PRIVILEGES.`
  })
}

export function mergeReports(reports: readonly LevelReports[]): LevelReports {
  const merged: { [level in Access]?: LevelReport } = {}
  for (const level of ['owner', ...LEVELS] as const) {
    const parts = reports.flatMap((report) => report[level] ?? [])
    if (parts.length === 0) continue
    merged[level] = {
      failure: parts.find(({ failure }) => failure)?.failure,
      warnings: [...new Set(parts.flatMap(({ warnings }) => warnings))],
      missingRights: parts.flatMap(({ missingRights = [] }) => missingRights),
      bypasses: [...new Set(parts.flatMap(({ bypasses = [] }) => bypasses))],
      warningsOfUsers: new Map(parts.flatMap(({ warningsOfUsers = [] }) => [...warningsOfUsers])),
      withheldRoles: parts.flatMap(({ withheldRoles = [] }) => withheldRoles),
      isUnfinished: parts.some(({ isUnfinished }) => isUnfinished),
    }
  }
  return merged
}
