/**
 * Builds the warning about an entry whose two users differ, for example in their privileges or settings. A difference
 * never keeps the operator from applying a password. The Login controller decides whether a rotation may start.
 */

import { shortList } from '../../../src/core/lists.ts'
import { cutBytes, utf8 } from '../../../src/core/text.ts'
import type { Difference } from '../../databases/comparison.ts'
import { SERVERS } from '../../databases/index.ts'
import type { Setting } from '../../databases/setting.ts'
import { findExtraPrivileges, type Pair, type PairedUser } from './pairs.ts'
import { describePrivilege, type Target } from './privileges.ts'
import { idOf, isCustom, listSourceSettings } from './settings.ts'

export interface Inequality {
  /** The full text, for the AccountSet's warnings. */
  readonly warning: string
  /** The text for a condition of a Login. It equals `warning` if that fits, and otherwise omits the remedy. */
  readonly summary: string
  /** By username: the access that only this user has (see `Difference.isAccess`), as a short list. */
  readonly exclusiveAccess: ReadonlyMap<string, string>
}

/** The warning and the summary stay below the size limits of their status fields, where the SQL would be truncated. */
const MAX_WARNING_BYTES = 8000
const MAX_SUMMARY_BYTES = 800
const NAMED_DIFFERENCES = 3
const MAX_NAME_BYTES = 160
const MAX_STEP_BYTES = 600

/**
 * Describes how the two users differ, or returns undefined if they do not. The order of the pair does not matter.
 * `onServer` has the differences that the survey found, and may include those of other entries.
 */
export function describeInequality(
  server: Target,
  pair: Pair,
  onServer: readonly Difference[],
): Inequality | undefined {
  const [first, second] = pair[0].desired.username < pair[1].desired.username ? pair : [pair[1], pair[0]]
  const differences = [
    ...listDifferences(server, [first, second], onServer),
    ...listDifferences(server, [second, first], onServer),
  ]
  if (differences.length === 0) return undefined

  const finding = describeFinding([first, second], differences)
  const warning = withRemedy(server, finding, differences)
  const exclusiveAccess = listByHolder(differences.filter(({ isAccess }) => isAccess))
  if (utf8(warning).length <= MAX_SUMMARY_BYTES) return { warning, summary: warning, exclusiveAccess }
  const ending = ' The status of the AccountSet has the remedy.'
  return {
    warning,
    summary: `${cutBytes(finding, MAX_SUMMARY_BYTES - ending.length)}${ending}`,
    exclusiveAccess,
  }
}

function listDifferences(server: Target, pair: Pair, onServer: readonly Difference[]): readonly Difference[] {
  const holder = pair[0].desired.username
  const dropped = findExtraPrivileges(server, pair).dropped.map((privilege) => ({
    holder,
    what: describePrivilege(privilege),
    isAccess: true,
    statements: [],
    manualStep: 'The operator revokes what the entry no longer lists, so add that to the entry again.',
  }))
  return [...dropped, ...onServer.filter((each) => each.holder === holder), ...compareSettings(server, pair)]
}

/** The user's settings that the operator does not manage. Those that it copies from a role have their own warnings. */
function manualSettings({ desired, found }: PairedUser): readonly Setting[] {
  const { marker, settings = [] } = found
  const copied = [
    ...((marker?.copiesSettings && marker.settings) || []),
    ...listSourceSettings(desired, found).map(idOf),
  ]
  // The role that sessions start as counts as a manual setting, unless the operator manages it.
  const managesRole = (desired.role ?? desired.access ?? marker?.role) !== undefined
  const roles = managesRole
    ? []
    : found.actsAs.map(({ role, database }) => ({ name: 'role', value: role, database }))
  return [...settings.filter((setting) => !copied.includes(idOf(setting))), ...roles]
}

/** Advice that keeps `warnOfForeignSettings` from reporting a setting that was copied manually. */
const KEEP_SETTING = 'Add a setting to one of their roles too, or it is reported after each revocation.'

function compareSettings({ engine }: Target, [holder, other]: Pair): readonly Difference[] {
  const { settingSql } = SERVERS[engine]
  if (settingSql === undefined) return []
  const ofOther = manualSettings(other)
  const ids = [...ofOther, ...(other.found.settings ?? [])].map(idOf)
  return manualSettings(holder)
    .filter((setting) => !ids.includes(idOf(setting)))
    .map((setting) => {
      const { name, database } = setting
      const place = database === undefined ? '' : ` in the database ${JSON.stringify(database)}`
      const what = `its value of the setting ${name}${place}`
      const found = { holder: holder.desired.username, what, isAccess: false }
      // If each user has a value of its own, only a person can choose.
      const isContested = ofOther.some((each) => each.name === name && each.database === database)
      return isContested || isCustom(setting)
        ? { ...found, statements: [], manualStep: `Give both users the same ${name} with ALTER ROLE … SET.` }
        : {
            ...found,
            statements: [settingSql.set(other.desired.username, setting)],
            manualStep: KEEP_SETTING,
          }
    })
}

/** Names the first few differences of each holder. Access comes first, because it blocks a rotation. */
function listByHolder(differences: readonly Difference[]): ReadonlyMap<string, string> {
  const shorten = ({ what }: Difference) =>
    utf8(what).length > MAX_NAME_BYTES ? `${cutBytes(what, MAX_NAME_BYTES)}…` : what
  const toList = (own: readonly Difference[]) => {
    const sorted = own.toSorted((a, b) => Number(b.isAccess) - Number(a.isAccess))
    return shortList(sorted.map(shorten), NAMED_DIFFERENCES, '; ')
  }
  const byHolder = Map.groupBy(differences, ({ holder }) => holder)
  return new Map([...byHolder].map(([holder, own]) => [holder, toList(own)]))
}

function describeFinding(pair: Pair, differences: readonly Difference[]): string {
  const names = pair.map(({ desired }) => JSON.stringify(desired.username)).join(' and ')
  const ofHolders = [...listByHolder(differences)].map(
    ([holder, list]) => `Only ${JSON.stringify(holder)} has ${list}.`,
  )
  return [
    `The users ${names} are unequal, so the application can fail, now or after a rotation.`,
    ...ofHolders,
  ].join(' ')
}

/** Appends advice to the finding, and the SQL for as many differences as fit. */
function withRemedy(server: Target, finding: string, differences: readonly Difference[]): string {
  const steps = [...new Set(differences.flatMap(({ manualStep }) => manualStep ?? []))]
  const advice = [
    finding,
    'Remove what the application does not need or you did not set up, and give the rest to both users.',
    ...steps.slice(0, NAMED_DIFFERENCES).map((step) => cutBytes(step, MAX_STEP_BYTES)),
  ]
  const toMessage = (printed: readonly Difference[], notice: readonly string[]) =>
    [...advice, ...notice, ...printScripts(server, printed)].join(' ')
  const fits = (message: string) => utf8(message).length <= MAX_WARNING_BYTES

  const whole = toMessage(differences, [])
  if (fits(whole)) return whole
  const notice = [
    'The SQL is too long for one message, and the rest appears here after you have run this part.',
  ]
  const printed: Difference[] = []
  for (const difference of differences.filter(({ statements }) => statements.length > 0)) {
    if (!fits(toMessage([...printed, difference], notice))) break
    printed.push(difference)
  }
  return toMessage(printed, notice)
}

/** Prints one script for each database. The statements that can run in any database are in the first one. */
function printScripts({ engine }: Target, differences: readonly Difference[]): readonly string[] {
  const withSql = differences.filter(({ statements }) => statements.length > 0)
  const firstDatabase = withSql.find(({ database }) => database !== undefined)?.database
  const printed = new Set<string>()
  return [...Map.groupBy(withSql, ({ database }) => database ?? firstDatabase)].map(([database, group]) => {
    // A role belongs to the whole server, so only one script may create it. Other statements may repeat.
    const statements = [...new Set(group.flatMap((each) => each.statements))].filter(
      (statement) => !(statement.startsWith('CREATE ROLE') && printed.has(statement)),
    )
    for (const statement of statements) printed.add(statement)
    const place = database === undefined ? '' : ` in the database ${JSON.stringify(database)}`
    return `Run as an administrator${place}: ${SERVERS[engine].printSql(statements)}`
  })
}
