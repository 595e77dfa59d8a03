/** One look into one of the application's databases: it grants what is missing, and reports on each level. */
import type { Access } from '../../account-set.ts'
import type { LevelReport, LevelReports } from '../access.ts'
import { Blocked } from '../errors.ts'
import { warnOfEscalations } from './escalations.ts'
import {
  describeMissingRights,
  warnOfLeftDatabase,
  warnOfMissingRights,
  warnOfRightsBeyondLevel,
} from './level-checks.ts'
import { grantLevels } from './level-grants.ts'
import { type Catalog, readCatalog } from './level-roles.ts'
import { describeMissingOwner, grantOwner, type Owner, warnOfForeignObjects } from './owner-role.ts'
import { LEVELS, type Level, levelsOf, type Site, whereIs } from './site.ts'

/** The levels that have never had all their rights. */
export const listBegun = ({ roles }: Catalog): readonly Level[] =>
  LEVELS.filter((level) => roles[level].note?.grants === 'begun')

export async function look(site: Site, owner: Owner): Promise<LevelReports> {
  return { owner: await lookAtOwner(site, owner), ...(await lookAtLevels(site)) }
}

/** Once `owner` has its role, a finding is only a warning. Otherwise one stray table would stop every rotation. */
async function lookAtOwner(site: Site, { role, isNoted, failure }: Owner): Promise<LevelReport> {
  if (role === undefined || !isNoted || !site.wish.levels.includes('owner')) return { failure, warnings: [] }
  const problem = await grantOwner(site, role)
  return { warnings: [...(problem ? [problem] : []), ...(await warnOfForeignObjects(site, role))] }
}

async function lookAtLevels(site: Site): Promise<LevelReports> {
  const { query, wish, catalog, actors } = site
  if (levelsOf(site).length === 0 || !(catalog.roles.notes.note || catalog.roles.notes.refusal)) return {}
  const granted = await grantLevels(site)
  const { problem, busy } = granted
  const wanted = levelsOf(site).filter((level) => wish.levels.includes(level))
  if (busy.length > 0 && listBegun(catalog).length > 0) throw new Blocked('Pending', 'Some objects are busy.')

  const missingOwners = wish.owners.filter((name) => !actors.some((actor) => actor.name === name))
  const common = [
    ...missingOwners.map(describeMissingOwner),
    ...busy
      .slice(0, 1)
      .map(
        ({ name }) => `Another transaction holds ${name}${whereIs(site)}. The operator grants it afterwards.`,
      ),
  ]
  const after = await readCatalog(query, catalog.name, catalog.databaseName)
  const warningsOfUsers = wanted.length > 0 ? await warnOfRightsBeyondLevel(site) : undefined
  const reports: { [level in Access]?: LevelReport } = {}
  for (const level of wanted) {
    const warnings = [
      ...common,
      ...(await warnOfEscalations(site, level, granted)),
      ...(await warnOfMissingRights(site, level, granted)),
      ...(catalog.databaseName === catalog.name ? await warnOfLeftDatabase(site, level) : []),
    ]
    const { hasDefaults, note } = after.roles[level]
    // With the rights of one source, the level is of some use.
    const isOfUse = hasDefaults || note?.grants === 'done'
    const finding = problem && isOfUse ? { warnings: [problem, ...warnings] } : { failure: problem, warnings }
    const hasFindings = problem !== undefined || warnings.length > 0
    const missingRights = hasFindings ? await describeMissingRights(site, level, granted) : []
    reports[level] = { ...finding, missingRights, warningsOfUsers, isUnfinished: busy.length > 0 }
  }
  return reports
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
      isUnfinished: parts.some(({ isUnfinished }) => isUnfinished),
    }
  }
  return merged
}
