/**
 * Warns about objects that an access level cannot use because another role owns them. The text is the same for every
 * access level, so that the status reports it once.
 */
import type { Access } from '../../../src/k8s/crds/account-set.ts'
import { identifier } from './client.ts'
import { type DatabaseContext, type Level, whereIs } from './database-context.ts'
import {
  countObjects,
  findObjects,
  type Group,
  isApplications,
  ownedBy,
  RECOMMEND_HANDOVER,
} from './findings.ts'
import { lacksPrivilege } from './level-checks.ts'
import { type Granted, isPromoted } from './level-grants.ts'
import { roleId } from './objects.ts'
import { adviseOwners } from './other-databases.ts'
import { findForeign } from './owner-checks.ts'

/** The result of the grants. `levels` lists which of `read` and `write` the AccountSet uses. */
export interface GrantedLevels {
  readonly levels: readonly Level[]
  readonly granted: Granted
}

/**
 * Returns the warning for each affected access level. `ownerRole` is the role that `owner` acts as, if an entry has that
 * level. The warning suggests no SQL, because changing the owner would lock out whatever currently uses those tables.
 */
export async function warnOfOtherOwners(
  context: DatabaseContext,
  ownerRole: string | undefined,
  grantedLevels: GrantedLevels | undefined,
): Promise<ReadonlyMap<Access, readonly string[]>> {
  const ofOwner = ownerRole === undefined ? undefined : await checkOwner(context, ownerRole)
  const ofLevels = grantedLevels && (await checkLevels(context, grantedLevels))
  const findings = [ofOwner, ofLevels].filter((finding) => finding !== undefined)
  const groups = findings.flatMap((finding) => finding.groups)
  const hasAdmin = ofLevels?.groups.some((group) => group.isAdministrative)
  // While `owner` has no role, listing an admin would make it act as a new role that cannot even read these tables.
  const needsHandover = hasAdmin && ownerRole === undefined && context.desiredAccess.levels.includes('owner')
  const toList = (ofLevels?.groups ?? []).filter((group) => !(needsHandover && group.isAdministrative))
  const sentences = [
    ...findings.map(({ harm }) => harm),
    "Ignore this if they are not the application's.",
    ...(ownerRole === undefined ? [] : adviseOnOwner(ownerRole, groups)),
    ...(hasAdmin && !needsHandover ? [LISTING_AN_ADMIN] : []),
    ...(ofOwner && ofLevels ? [OWNERS_FIXES_ONLY_LEVELS] : []),
    ...(needsHandover ? [RECOMMEND_HANDOVER] : []),
    ...(toList.length > 0 ? [(await adviseOwners(context, toList)).advice] : []),
  ]
  return new Map(findings.flatMap(({ levels }) => levels).map((level) => [level, [sentences.join(' ')]]))
}

const LISTING_AN_ADMIN =
  "Prefer a new owner for an admin's objects. With an admin in server.owners, write must give up temporary tables before it can modify them, and further warnings remain."

const OWNERS_FIXES_ONLY_LEVELS =
  'Listing their owner in server.owners helps only read and write, and so leaves a warning for owner.'

interface OwnerProblem {
  readonly levels: readonly Access[]
  readonly groups: readonly Group[]
  readonly harm: string
}

const isUnreadable = (role: string): string =>
  `NOT (has_schema_privilege(${roleId(role)}, n.oid, 'USAGE') AND has_table_privilege(${roleId(role)}, c.oid, 'SELECT'))`

/**
 * Finds the objects that `role` cannot alter. It skips the objects of an owner that another entry acts as, because that
 * entry can migrate them.
 */
async function checkOwner(context: DatabaseContext, role: string): Promise<OwnerProblem | undefined> {
  const hasNoEntry = ({ owner }: Group) => !context.desiredAccess.roles.includes(owner)
  const groups = (await findForeign(context, role)).filter(hasNoEntry)
  if (groups.length === 0) return undefined
  const unreadable = (await findForeign(context, role, isUnreadable(role))).filter(hasNoEntry)
  const relevance =
    unreadable.length > 0
      ? `It cannot even read ${countObjects(unreadable)}, so the application fails if it uses them. This also happens after the role was dropped and created again.`
      : 'That matters only if a migration must change them.'
  const harm = `A user with owner access acts as ${identifier(role)}, which cannot alter ${countObjects(groups)}${whereIs(context)}. ${relevance}`
  return { levels: ['owner'], groups, harm }
}

/** Finds the objects that `read` or `write` cannot use because their owner is not a source. */
async function checkLevels(
  context: DatabaseContext,
  { levels, granted }: GrantedLevels,
): Promise<OwnerProblem | undefined> {
  const sources = granted.sources.map(({ name }) => name)
  const isOfOtherOwner = sources.length > 0 ? `NOT ${ownedBy(sources)}` : 'TRUE'
  // A promoted role (an application role that has become an admin) gets its own warning.
  const isRelevant = (group: Group) => isApplications(context, group) && !isPromoted(granted, group.owner)
  async function findLacking(any: readonly Level[]): Promise<readonly Group[]> {
    const lacks = any.map((level) => lacksPrivilege(context, level)).join(' OR ')
    return (await findObjects(context, `${isOfOtherOwner} AND (${lacks})`)).filter(isRelevant)
  }

  const groups = levels.length > 0 ? await findLacking(levels) : []
  if (groups.length === 0) return undefined
  const affected: Level[] = []
  for (const level of levels) if ((await findLacking([level])).length > 0) affected.push(level)
  const harm = `A user with ${affected.join(' or ')} access lacks privileges on ${countObjects(groups)}${whereIs(context)}.`
  return { levels: affected, groups, harm }
}

function adviseOnOwner(role: string, groups: readonly Group[]): readonly string[] {
  const transfer = `Otherwise, an administrator can make ${identifier(role)} their owner with ALTER … OWNER TO, which resolves this for every access level.`
  // An entry cannot act as an administrator.
  return groups.some((group) => group.isAdministrative)
    ? [transfer]
    : [
        transfer,
        'If their present owner still needs them, add another entry with that owner as its role instead. If that entry cannot connect, the status then shows a GRANT for it.',
      ]
}
