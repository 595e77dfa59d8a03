/** `access` and `createDatabase` on PostgreSQL, where a level is a role. */
import { utf8 } from '../../../core/text.ts'
import {
  type AccessCalls,
  databasesOf,
  inEachDatabase,
  type LevelReports,
  type Wish,
  withClient,
} from '../access.ts'
import { Refusal } from '../errors.ts'
import type { Login } from './admin-user.ts'
import { type Client, identifier, type Query } from './client.ts'
import { closePublicSchema, createDatabase, joinOwnRole } from './create-database.ts'
import { isMainDatabase, LEVELS, type Level, type Site } from './database-context.ts'
import {
  type Catalog,
  MAX_NAME_BYTES,
  readCatalog,
  runTogether,
  toFoundAccess,
  toKeepRole,
} from './level-roles.ts'
import { findWrongChoice } from './owner-checks.ts'
import { chooseOwner, grantOwner, type Owner } from './owner-role.ts'
import { printSql } from './printed-sql.ts'
import { findSearchPaths } from './read-users.ts'
import { listBegun, look, mergeReports } from './reconcile-database.ts'
import { type Actor, findActors } from './set-role.ts'
import { setSetting } from './settings.ts'

/** `enter` connects to the named database, or else to the operator's own. */
export function accessCalls(
  query: Query,
  login: Login,
  enter: (database?: string) => Promise<Client>,
): AccessCalls {
  return {
    hasLevelRoles: true,
    async findAccess({ database, additionalDatabases }) {
      const additional: Catalog[] = []
      for (const name of additionalDatabases) additional.push(await readCatalog(query, name))
      return toFoundAccess(await readCatalog(query, database), additional)
    },
    prepare: (wish, signal, onRepair) =>
      prepare({
        login,
        wish,
        onRepair,
        within: (database, work) => withClient(enter(database), signal, ({ query }) => work(query)),
      }),
  }
}

interface Preparation {
  readonly login: Login
  readonly wish: Wish
  readonly onRepair: Site['onRepair']
  /** Runs the work on a new connection to the named database, or else to the operator's own. */
  readonly within: <T>(database: string | undefined, work: (query: Query) => Promise<T>) => Promise<T>
}

/** In this order: the databases, the roles, `owner`, and then the levels' grants, which can take long. */
async function prepare(preparation: Preparation): Promise<LevelReports> {
  const { wish, within } = preparation
  if (wish.createsDatabase) await inEachDatabase(databasesOf(wish), (name) => create(preparation, name))
  if (wish.levels.length === 0) return {}
  const chosen = await within(undefined, (query) => prepareRoles(query, preparation))
  if (chosen === undefined) return {}

  const owner =
    chosen.isNoted || chosen.role === undefined ? chosen : await startOwner(preparation, chosen.role)
  const reports: LevelReports[] = []
  let isFirstTime = false
  await inEachSite(preparation, owner, async (site) => {
    isFirstTime ||= listBegun(site.catalog).length > 0
    reports.push(await look(site, owner))
  })
  const merged = mergeReports(reports)
  if (isFirstTime) await finishLevels(preparation, merged)
  return merged
}

function requireShortName(name: string): void {
  if (utf8(name).length <= MAX_NAME_BYTES) return
  throw new Refusal('Failed', `The name is longer than ${MAX_NAME_BYTES} bytes. Correct it in spec.server.`)
}

async function create({ login, wish, within }: Preparation, name: string): Promise<void> {
  requireShortName(name)
  const isNew = await within(undefined, (query) => createDatabase(query, login, wish, name))
  if (isNew) await within(name, (query) => closePublicSchema(query, wish))
}

function refuseMissing({ createsDatabase }: Wish, field: string): never {
  const advice = createsDatabase
    ? 'The operator has seen it before, so restore it or create it yourself.'
    : `Create it, set server.createDatabase, or correct ${field}.`
  throw new Refusal('Pending', `It does not exist. ${advice}`)
}

/** Creates the roles. Undefined if nothing is left to do within the databases. */
async function prepareRoles(
  query: Query,
  { login, wish, onRepair }: Preparation,
): Promise<Owner | undefined> {
  requireShortName(wish.database)
  const before = await readCatalog(query, wish.database)
  if (before.database === null) {
    const found = toFoundAccess(before).levels
    if (wish.levels.every((level) => found[level].isReady)) return undefined
    refuseMissing(wish, 'server.database')
  }

  const owner = await chooseOwner(query, login, before, wish)
  const isOwnRole = owner.role === before.roles.owner.name && before.roles.owner.refusal === undefined
  const needsLevels = LEVELS.some((level) => wish.levels.includes(level))
  const levels = needsLevels ? LEVELS.filter((level) => before.roles[level].refusal === undefined) : []
  const newLevels = levels.filter((level) => before.roles[level].note === undefined)
  const needsMark = needsLevels && before.roles.notes.refusal === undefined
  const adminSource =
    newLevels.length === LEVELS.length && !hasExisted(before, 'read')
      ? await findAdminSource(query, login, before, wish)
      : undefined
  await runTogether(query, [
    ...(await toCreateLevels(query, before, wish, newLevels)),
    ...(isOwnRole ? toKeepRole(before, 'owner') : []),
    ...(needsMark ? toKeepRole(before, 'notes', adminSource ? { adminSource } : {}) : []),
  ])
  const created = [
    ...newLevels,
    ...(isOwnRole && before.roles.owner.note === undefined ? (['owner'] as const) : []),
  ]
  for (const kind of created.filter((each) => hasExisted(before, each)))
    onRepair({ username: before.roles[kind].name, change: 'Dropped' })
  if (isOwnRole || before.roles.owner.note !== undefined)
    await joinOwnRole(query, login, before.roles.owner.name)
  return owner
}

/** Whether the other roles show that the operator has created this one before. The two levels come together. */
function hasExisted({ roles }: Catalog, kind: Level | 'owner'): boolean {
  if (kind === 'owner') return roles.notes.note?.ownerRole === roles.owner.name
  const otherLevel = roles[kind === 'read' ? 'write' : 'read']
  return otherLevel.note !== undefined || roles.notes.note?.sources !== undefined
}

/**
 * Without `server.owners`, a cloud's master user that owns the database is a source. This is decided only when the levels
 * are created, so that removing `server.owners` later gives them nothing new.
 */
async function findAdminSource(query: Query, login: Login, { database }: Catalog, { owners }: Wish) {
  if (owners.length > 0 || database === null) return undefined
  const [owner] = await findActors(query, login, [database.owner])
  return owner?.isAdministrative && !owner.isSuperuser ? owner.name : undefined
}

/** A level's role starts with the first owner's search_path, so that its users find the same tables. */
async function toCreateLevels(
  query: Query,
  catalog: Catalog,
  { owners: [first] }: Wish,
  levels: readonly Level[],
) {
  const paths = first !== undefined && levels.length > 0 ? await findSearchPaths(query, first) : []
  return levels.flatMap((level) => [
    ...toKeepRole(catalog, level, { grants: 'begun' }),
    ...paths.map((path) => setSetting(catalog.roles[level].name, path)),
  ])
}

function requireEntry(login: Login, { database, databaseName }: Catalog): void {
  const name = identifier(databaseName)
  if (!database?.allowsConnections)
    throw new Refusal(
      'Failed',
      `It admits nobody. Run as its owner: ${printSql([`ALTER DATABASE ${name} ALLOW_CONNECTIONS true`])}`,
    )
  if (!database.admitsLogin) {
    const grant = printSql([`GRANT CONNECT ON DATABASE ${name} TO ${identifier(login.name)}`])
    throw new Refusal('Failed', `The operator's login may not connect to it. Run as its owner: ${grant}`)
  }
}

function inEachSite(
  { login, wish, within, onRepair }: Preparation,
  owner: Owner,
  work: (site: Site) => Promise<void>,
) {
  const handedOut = owner.role === undefined ? wish.roles : [owner.role, ...wish.roles]
  return inEachDatabase(databasesOf(wish), async (name) => {
    requireShortName(name)
    const catalog = await within(undefined, (query) => readCatalog(query, wish.database, name))
    const { database } = catalog
    if (database === null) refuseMissing(wish, 'server.additionalDatabases')
    requireEntry(login, catalog)
    await within(name, async (query) => {
      const actors = await findActors(query, login, [database.owner, ...wish.owners, ...handedOut])
      const databaseOwner = actors.find((actor) => actor.name === database.owner) as Actor
      await work({ query, login, wish, catalog, databaseOwner, actors, handedOut, onRepair })
    })
  })
}

/** Accounts start to act as the role when it is noted. Until it can do their work, they keep the rights that they have. */
async function startOwner(preparation: Preparation, role: string): Promise<Owner> {
  const { wish, within } = preparation
  let failure: string | undefined
  await inEachSite(preparation, { role }, async (site) => {
    if (failure !== undefined) return
    const { problem, withheld } = await grantOwner(site, role)
    // An account is of use even if it cannot create objects in an additional database.
    failure = problem ?? (isMainDatabase(site) ? withheld : undefined) ?? (await findWrongChoice(site, role))
  })
  if (failure !== undefined) return { role, failure }
  await within(undefined, async (query) => {
    const catalog = await readCatalog(query, wish.database)
    await runTogether(query, toKeepRole(catalog, 'notes', { ownerRole: role }))
  })
  return { role, isNoted: true }
}

/** Both levels get their grants together, so both are done when those of the wish are. */
async function finishLevels({ wish, within }: Preparation, reports: LevelReports): Promise<void> {
  const found = LEVELS.flatMap((level) => reports[level] ?? [])
  if (found.length === 0 || found.some(({ failure }) => failure)) return
  await within(undefined, async (query) => {
    const catalog = await readCatalog(query, wish.database)
    const begun = listBegun(catalog)
    await runTogether(
      query,
      begun.flatMap((level) => toKeepRole(catalog, level, { grants: 'done' })),
    )
  })
}
