/**
 * Implements `access` and `createDatabase` on PostgreSQL, where an access level is a role. The entry point is `prepare`:
 * a *preparation* creates the missing databases and roles, and then runs `reconcile-database.ts` in each database.
 */

import { utf8 } from '../../../src/core/text.ts'
import { settleAll } from '../../core/settle.ts'
import {
  type AccessCalls,
  type DesiredAccess,
  databasesOf,
  inEachDatabase,
  type LevelReports,
  runStep,
} from '../access.ts'
import { Rejection } from '../errors.ts'
import { MAX_NAME_BYTES } from '../level-role-names.ts'
import type { AdminUser } from './admin-user.ts'
import { type Client, identifier, type Query } from './client.ts'
import { adviseCreation, closePublicSchema, createDatabase, joinOwnRole } from './create-database.ts'
import { type DatabaseContext, isMainDatabase, LEVELS, type Level } from './database-context.ts'
import type { Group } from './findings.ts'
import { type Catalog, readCatalog, runInTransaction, toEnsureRole, toFoundAccess } from './level-roles.ts'
import { findForeign, findWrongChoice } from './owner-checks.ts'
import { chooseOwner, describeMissingOwner, grantOwner, type Owner } from './owner-role.ts'
import { printSql } from './printed-sql.ts'
import { findSearchPaths } from './read-users.ts'
import { listBegun, mergeReports, reconcileDatabase } from './reconcile-database.ts'
import { type Actor, findActors } from './set-role.ts'
import { setSetting } from './settings.ts'
import { adviseSetup, predictNewOwners } from './setup-advice.ts'

/** Builds the driver's `AccessCalls`. `connectTo` connects to the named database, or to the admin database by default. */
export function accessCalls(
  query: Query,
  adminUser: AdminUser,
  connectTo: (database?: string) => Promise<Client>,
): AccessCalls {
  return {
    hasLevelRoles: true,
    async findAccess({ database, additionalDatabases }) {
      const [main, ...additional] = await settleAll([
        readCatalog(query, database),
        ...additionalDatabases.map((name) => readCatalog(query, name)),
      ])
      return {
        ...toFoundAccess(main, additional),
        adviseCreation: (names) => adviseCreation(adminUser, main, names),
      }
    },
    prepare: (desiredAccess, signal, onRepair) =>
      prepare({
        adminUser,
        desiredAccess,
        onRepair,
        within: (step, database, work) =>
          runStep(STEPS[step], connectTo(database), signal, ({ query }) => work(query)),
      }),
  }
}

/** The steps of a preparation, as messages name them. */
const STEPS = {
  create: 'creating the database',
  roles: 'creating the roles of the access levels',
  owner: 'granting access: owner its privileges',
  grants: 'granting and checking the privileges of the access levels',
  record: 'recording that the grants are complete',
} as const
type Step = keyof typeof STEPS

interface Preparation {
  readonly adminUser: AdminUser
  readonly desiredAccess: DesiredAccess
  readonly onRepair: DatabaseContext['onRepair']
  /** Runs the work on a new connection to the named database, or to the admin database if the name is undefined. */
  readonly within: <T>(
    step: Step,
    database: string | undefined,
    work: (query: Query) => Promise<T>,
  ) => Promise<T>
}

/**
 * Runs one preparation. It creates the databases and the roles, and sets up `owner`. The grants of `read` and `write`
 * come last, because they can take a long time.
 */
async function prepare(preparation: Preparation): Promise<LevelReports> {
  const { desiredAccess, within } = preparation
  if (desiredAccess.createsDatabase)
    await inEachDatabase(databasesOf(desiredAccess), (name) => create(preparation, name))
  if (desiredAccess.levels.length === 0) return {}
  const chosen = await within('roles', undefined, (query) => prepareRoles(query, preparation))
  if (chosen === undefined) return {}

  // A role that has just been chosen for `owner` must get its privileges and be recorded before accounts act as it.
  const owner =
    chosen.isRecorded || chosen.role === undefined
      ? chosen
      : await startOwner(preparation, chosen.role, chosen.isMissing)
  const reports: LevelReports[] = []
  let isFirstTime = false
  await withEachContext(preparation, 'grants', owner, async (context) => {
    isFirstTime ||= listBegun(context.catalog).length > 0
    reports.push(await reconcileDatabase(context, owner))
  })
  const merged = mergeReports(reports)
  if (isFirstTime) await finishLevels(preparation, merged)
  return merged
}

function requireShortName(name: string): void {
  if (utf8(name).length <= MAX_NAME_BYTES) return
  throw new Rejection('Failed', `The name is longer than ${MAX_NAME_BYTES} bytes. Correct it in spec.server.`)
}

async function create({ adminUser, desiredAccess, within }: Preparation, name: string): Promise<void> {
  requireShortName(name)
  const isNew = await within('create', undefined, (query) =>
    createDatabase(query, adminUser, desiredAccess, name),
  )
  if (isNew) await within('create', name, (query) => closePublicSchema(query, adminUser, desiredAccess))
}

/**
 * Rejects because a database is missing. With `createDatabase`, it has existed before, and is never created a second time.
 */
function rejectMissing({ createsDatabase }: DesiredAccess, field: string): never {
  const advice = createsDatabase
    ? 'The operator has seen it before, so restore it or create it yourself.'
    : `Correct ${field}. Only if you want a new, empty database, create it or set server.createDatabase.`
  throw new Rejection('Pending', `It does not exist. ${advice}`)
}

/**
 * Creates the missing roles, and chooses the role that `owner` acts as. Resolves to undefined if the database is gone but
 * all desired access levels are ready, so that nothing is left to do.
 */
async function prepareRoles(
  query: Query,
  { adminUser, desiredAccess, onRepair }: Preparation,
): Promise<Owner | undefined> {
  requireShortName(desiredAccess.database)
  const before = await readCatalog(query, desiredAccess.database)
  if (before.database === null) {
    const found = toFoundAccess(before).levels
    if (desiredAccess.levels.every((level) => found[level].isReady)) return undefined
    rejectMissing(desiredAccess, 'server.database')
  }

  const owner = await chooseOwner(query, adminUser, before, desiredAccess)
  // A role's `rejection` means that someone else has created a role with its name. Otherwise, no `marker` means that the
  // role is missing. The operator's *own role* is DATABASE_owner.
  const isOwnRole = owner.role === before.roles.owner.name && before.roles.owner.rejection === undefined
  // A new own role waits for `startOwner`. If it is the wrong choice, handover.sql may have to create it, because a master
  // user cannot join a role that another admin user has created.
  const isMissing = isOwnRole && before.roles.owner.marker === undefined && !hasExisted(before, 'owner')
  const needsOwnRole = isOwnRole && !isMissing
  const needsLevels = LEVELS.some((level) => desiredAccess.levels.includes(level))
  const levels = needsLevels ? LEVELS.filter((level) => before.roles[level].rejection === undefined) : []
  const newLevels = levels.filter((level) => before.roles[level].marker === undefined)
  const needsMarkerRole = needsLevels && before.roles.markerRole.rejection === undefined
  const adminSource =
    newLevels.length === LEVELS.length && !hasExisted(before, 'read')
      ? await findAdminSource(query, adminUser, before, desiredAccess)
      : undefined
  await runInTransaction(query, [
    ...(await toCreateLevels(query, before, desiredAccess, newLevels)),
    ...(needsOwnRole ? toEnsureRole(before, 'owner') : []),
    ...(needsMarkerRole ? toEnsureRole(before, 'markerRole', adminSource ? { adminSource } : {}) : []),
  ])
  const created = [
    ...newLevels,
    ...(needsOwnRole && before.roles.owner.marker === undefined ? (['owner'] as const) : []),
  ]
  for (const kind of created.filter((each) => hasExisted(before, each)))
    onRepair({ username: before.roles[kind].name, change: 'Dropped' })
  if (needsOwnRole || before.roles.owner.marker !== undefined)
    await joinOwnRole(query, adminUser, before.roles.owner.name)
  return { ...owner, isMissing }
}

/**
 * Whether the markers of the other roles show that the operator has created the role of this kind before. `read` and
 * `write` are created together, so each is evidence of the other.
 */
function hasExisted({ roles }: Catalog, kind: Level | 'owner'): boolean {
  if (kind === 'owner') return roles.markerRole.marker?.ownerRole === roles.owner.name
  const otherLevel = roles[kind === 'read' ? 'write' : 'read']
  return otherLevel.marker !== undefined || roles.markerRole.marker?.sources !== undefined
}

/**
 * Finds the admin that becomes a source when `server.owners` is empty: a database owner that is an admin but not a
 * superuser, such as a cloud's master user. This is decided only when the access levels are created, so that removing
 * `server.owners` later cannot give them that admin's tables.
 */
async function findAdminSource(
  query: Query,
  adminUser: AdminUser,
  { database }: Catalog,
  { owners }: DesiredAccess,
) {
  if (owners.length > 0 || database === null) return undefined
  const [owner] = await findActors(query, adminUser, [database.owner])
  return owner?.isAdministrative && !owner.isSuperuser ? owner.name : undefined
}

/**
 * The statements that create the level roles. Each role starts with the search_path of the first role in `server.owners`,
 * so that its users find the same tables.
 */
async function toCreateLevels(
  query: Query,
  catalog: Catalog,
  { owners: [first] }: DesiredAccess,
  levels: readonly Level[],
) {
  const paths = first !== undefined && levels.length > 0 ? await findSearchPaths(query, first) : []
  return levels.flatMap((level) => [
    ...toEnsureRole(catalog, level, { grants: 'begun' }),
    ...paths.map((path) => setSetting(catalog.roles[level].name, path)),
  ])
}

async function requireConnectPrivilege(
  context: Pick<DatabaseContext, 'query' | 'adminUser' | 'desiredAccess' | 'catalog'>,
  { role, isRecorded }: Owner,
): Promise<void> {
  const { database, databaseName } = context.catalog
  const name = identifier(databaseName)
  if (!database?.allowsConnections)
    throw new Rejection(
      'Failed',
      `It admits nobody. Run as its owner: ${printSql([`ALTER DATABASE ${name} ALLOW_CONNECTIONS true`])}`,
    )
  if (database.adminMayConnect) return
  const isUnchecked = role !== undefined && !isRecorded && context.desiredAccess.owners.length === 0
  const { advice } = await adviseSetup(
    context,
    role,
    isUnchecked ? await predictNewOwners(context, role) : [],
  )
  throw new Rejection('Failed', `The admin user is not allowed to connect to it. ${advice}`)
}

/** Connects to each of the application's databases in turn, and runs the work with that database's context. */
function withEachContext(
  { adminUser, desiredAccess, within, onRepair }: Preparation,
  step: Step,
  owner: Owner,
  work: (context: DatabaseContext) => Promise<void>,
) {
  const assignedRoles = owner.role === undefined ? desiredAccess.roles : [owner.role, ...desiredAccess.roles]
  return inEachDatabase(databasesOf(desiredAccess), async (name) => {
    requireShortName(name)
    const { catalog, database } = await within(step, undefined, async (query) => {
      const catalog = await readCatalog(query, desiredAccess.database, name)
      if (catalog.database === null) rejectMissing(desiredAccess, 'server.additionalDatabases')
      await requireConnectPrivilege({ query, adminUser, desiredAccess, catalog }, owner)
      return { catalog, database: catalog.database }
    })
    await within(step, name, async (query) => {
      const actors = await findActors(query, adminUser, [
        database.owner,
        ...desiredAccess.owners,
        ...assignedRoles,
      ])
      const databaseOwner = actors.find((actor) => actor.name === database.owner) as Actor
      await work({ query, adminUser, desiredAccess, catalog, databaseOwner, actors, assignedRoles, onRepair })
    })
  })
}

/**
 * Grants a newly chosen role the privileges of `owner`, and records it in the marker role if no check fails. Accounts act
 * as the role only once it is recorded, so they keep their current privileges until it can do their work.
 */
async function startOwner(preparation: Preparation, role: string, isMissing = false): Promise<Owner> {
  const { adminUser, desiredAccess, within } = preparation
  // This check comes first, so that nobody creates or grants anything for a role that is then rejected.
  let wrongChoice: Owner | undefined
  if (desiredAccess.owners.length === 0)
    await withEachContext(preparation, 'owner', { role }, async (context) => {
      wrongChoice ??= await findWrongChoice(context, role)
    })
  if (wrongChoice !== undefined) return wrongChoice
  if (isMissing && desiredAccess.owners.includes(role) && !(await hasOnlyOrdinaryTables(preparation, role)))
    return { failure: describeMissingOwner(role) }
  if (isMissing)
    await within('roles', undefined, async (query) => {
      await runInTransaction(query, toEnsureRole(await readCatalog(query, desiredAccess.database), 'owner'))
      await joinOwnRole(query, adminUser, role)
    })

  let failure: string | undefined
  await withEachContext(preparation, 'owner', { role }, async (context) => {
    if (failure !== undefined) return
    const { problem, withheld } = await grantOwner(context, role)
    // A withheld grant is a failure only in `server.database`. An account is usable even if it cannot create objects in an
    // additional database.
    failure = problem ?? (isMainDatabase(context) ? withheld : undefined)
  })
  if (failure !== undefined) return { role, failure }
  await within('owner', undefined, async (query) => {
    const catalog = await readCatalog(query, desiredAccess.database)
    await runInTransaction(query, toEnsureRole(catalog, 'markerRole', { ownerRole: role }))
  })
  return { role, isRecorded: true }
}

/**
 * Whether there are tables, and none is an admin's. Listing a missing DATABASE_owner then overrules `findWrongChoice`.
 * Otherwise, `mintonce import` may have listed it, and accounts must wait until handover.sql has created it.
 */
async function hasOnlyOrdinaryTables(preparation: Preparation, role: string): Promise<boolean> {
  const groups: Group[] = []
  await withEachContext(preparation, 'owner', { role }, async (context) => {
    groups.push(...(await findForeign(context, role)))
  })
  return groups.length > 0 && !groups.some((group) => group.isAdministrative)
}

/**
 * Records the first grants of `read` and `write` as done, unless one of them has failed. Both get their grants together,
 * so both are done even if the AccountSet uses only one.
 */
async function finishLevels({ desiredAccess, within }: Preparation, reports: LevelReports): Promise<void> {
  const found = LEVELS.flatMap((level) => reports[level] ?? [])
  if (found.length === 0 || found.some(({ failure }) => failure)) return
  await within('record', undefined, async (query) => {
    const catalog = await readCatalog(query, desiredAccess.database)
    const begun = listBegun(catalog)
    await runInTransaction(
      query,
      begun.flatMap((level) => toEnsureRole(catalog, level, { grants: 'done' })),
    )
  })
}
