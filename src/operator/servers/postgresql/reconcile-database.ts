/** One look into one of the application's databases: it grants what is missing, and reports on each level. */

import type { Access } from '../../account-set.ts'
import type { LevelReport, LevelReports } from '../access.ts'
import { Blocked } from '../errors.ts'
import { identifier } from './client.ts'
import { isMainDatabase, LEVELS, type Level, levelsOf, type Site, whereIs } from './database-context.ts'
import { warnOfEscalations } from './escalations.ts'
import { warnOfExcessPrivileges } from './excess-privileges.ts'
import { findUnsafeMemberships } from './grant-policy.ts'
import {
  describeMissingRights,
  warnOfMissingConnect,
  warnOfMissingRights,
  warnOfRightsBeyondLevel,
} from './level-checks.ts'
import { type Granted, grantLevels } from './level-grants.ts'
import { type Catalog, readCatalog } from './level-roles.ts'
import { warnOfLeftDatabase, warnOfOwnedDatabase } from './other-databases.ts'
import { warnOfAdminCode, warnOfCallableCode, warnOfForeignObjects } from './owner-checks.ts'
import { describeMissingOwner, grantOwner, type Owner } from './owner-role.ts'
import { printSql } from './printed-sql.ts'
import { mayActAs } from './set-role.ts'
import { hasLostDefaults } from './sources.ts'

/** The levels that have never had all their rights. */
export const listBegun = ({ roles }: Catalog): readonly Level[] =>
  LEVELS.filter((level) => roles[level].note?.grants === 'begun')

export async function look(site: Site, owner: Owner): Promise<LevelReports> {
  return { owner: await lookAtOwner(site, owner), ...(await lookAtLevels(site)) }
}

/** Once `owner` has its role, a finding is only a warning. Otherwise one stray table would stop every rotation. */
async function lookAtOwner(site: Site, { role, isNoted, failure }: Owner): Promise<LevelReport> {
  if (role === undefined || !isNoted || !site.wish.levels.includes('owner')) return { failure, warnings: [] }
  const { problem, withheld, hasGranted } = await grantOwner(site, role)
  // An additional database may be new to the list.
  if (hasGranted && isMainDatabase(site)) site.onRepair({ username: role, change: 'Privileges' })
  const warnings = [
    ...warnOfConnectionLimit(site),
    ...[problem, withheld].filter((warning) => warning !== undefined),
    ...(await warnOfAdminCode(site, role)),
    ...(await warnOfCallableCode(site, role)),
    ...(isMainDatabase(site) ? await warnOfOwnedDatabase(site, role) : []),
    ...(await warnOfForeignObjects(site, role)),
  ]
  return { warnings }
}

async function lookAtLevels(site: Site): Promise<LevelReports> {
  const { query, wish, catalog } = site
  if (levelsOf(site).length === 0 || !(catalog.roles.notes.note || catalog.roles.notes.refusal)) return {}
  const granted = await grantLevels(site)
  const { problem, busy } = granted
  const wanted = levelsOf(site).filter((level) => wish.levels.includes(level))
  if (busy.length > 0 && listBegun(catalog).length > 0) throw new Blocked('Pending', 'Some objects are busy.')

  const after = await readCatalog(query, catalog.name, catalog.databaseName)
  const warningsOfUsers = wanted.length > 0 ? await warnOfRightsBeyondLevel(site) : undefined
  const reports: { [level in Access]?: LevelReport } = {}
  for (const level of wanted) {
    const warnings = await findWarnings(site, level, granted)
    const { hasDefaults, note } = after.roles[level]
    // With the rights of one source, the level is of some use.
    const isOfUse = hasDefaults || note?.grants === 'done'
    const finding = problem && isOfUse ? { warnings: [problem, ...warnings] } : { failure: problem, warnings }
    const hasFindings = problem !== undefined || warnings.length > 0
    const missingRights = hasFindings ? await describeMissingRights(site, level, granted) : []
    const withheldRoles = level === 'write' ? await findUnsafeMemberships(site) : []
    reports[level] = {
      ...finding,
      missingRights,
      warningsOfUsers,
      withheldRoles,
      isUnfinished: busy.length > 0,
    }
  }
  return reports
}

async function findWarnings(site: Site, level: Level, granted: Granted): Promise<readonly string[]> {
  const { wish, actors } = site
  const missingOwners = wish.owners.filter((name) => !actors.some((actor) => actor.name === name))
  return [
    ...missingOwners.map(describeMissingOwner),
    ...warnOfConnectionLimit(site),
    ...warnOfUngranted(site, granted),
    ...(await warnOfEscalations(site, level, granted)),
    ...(level === 'write' && granted.withheldTemp ? [granted.withheldTemp] : []),
    ...(await warnOfExcessPrivileges(site, level)),
    ...warnOfLostDefaults(site, level, granted),
    ...(await warnOfMissingRights(site, level, granted)),
    ...(isMainDatabase(site)
      ? await warnOfLeftDatabase(site, level)
      : await warnOfMissingConnect(site, level)),
  ]
}

/** The database's owner can set this, and a superuser as the admin user would not notice. */
function warnOfConnectionLimit({ catalog }: Site): readonly string[] {
  if (catalog.database?.connectionLimit !== 0) return []
  const database = identifier(catalog.databaseName)
  const sql = printSql([`ALTER DATABASE ${database} CONNECTION LIMIT -1`])
  return [
    `The database ${database} has CONNECTION LIMIT 0, so only superusers can connect. Unless that is intended, run as its owner: ${sql}`,
  ]
}

function warnOfUngranted(
  site: Site,
  { busy: [busy], failed: [failed, ...others] }: Granted,
): readonly string[] {
  const warnings: string[] = []
  if (busy)
    warnings.push(
      `Another transaction holds ${busy.name}${whereIs(site)}. The operator grants it afterwards.`,
    )
  if (failed) {
    const which = `${failed.name}${others.length > 0 ? ` and at least ${others.length} more` : ''}${whereIs(site)}`
    warnings.push(
      `The operator could not grant privileges on ${which}, and will try again. ${failed.refusal.message}`,
    )
  }
  return warnings
}

/** The operator restores them only if all of them are gone. An admin may have removed those for tables on purpose. */
function warnOfLostDefaults(site: Site, level: Level, { sources }: Granted): readonly string[] {
  const { name } = site.catalog.roles[level]
  const affected = sources.filter((source) => hasLostDefaults(site, source, level))
  return affected.map((source) => {
    const what = `Somebody removed the default privileges that give ${identifier(name)} the new tables of ${identifier(source.name)}${whereIs(site)}.`
    const isRestored = !source.defaultsFor.includes(name) && mayActAs(site.login, source)
    return isRestored
      ? `${what} Any user with access: ${level} can do that with DROP OWNED. The operator has restored them, but a table that was created in between looks hidden.`
      : `${what} Each new table is hidden from that role until you restore them with ALTER DEFAULT PRIVILEGES.`
  })
}

/** One report for each database becomes one for all. */
export function mergeReports(reports: readonly LevelReports[]): LevelReports {
  const merged: { [level in Access]?: LevelReport } = {}
  for (const level of ['owner', ...LEVELS] as const) {
    const parts = reports.flatMap((report) => report[level] ?? [])
    if (parts.length === 0) continue
    merged[level] = {
      failure: parts.find(({ failure }) => failure)?.failure,
      warnings: [...new Set(parts.flatMap(({ warnings }) => warnings))],
      missingRights: parts.flatMap(({ missingRights = [] }) => missingRights),
      warningsOfUsers: new Map(parts.flatMap(({ warningsOfUsers = [] }) => [...warningsOfUsers])),
      withheldRoles: parts.flatMap(({ withheldRoles = [] }) => withheldRoles),
      isUnfinished: parts.some(({ isUnfinished }) => isUnfinished),
    }
  }
  return merged
}
