/** `access` and `createDatabase` on PostgreSQL, where a level is a role. */
import { utf8 } from '../../../core/text.ts'
import type { Access } from '../../account-set.ts'
import { type AccessCalls, type LevelReport, type LevelReports, type Wish, withClient } from '../access.ts'
import { Refusal } from '../errors.ts'
import { type Actor, findActors } from './acting.ts'
import { type Client, identifier, type Query } from './client.ts'
import { createDatabase, joinOwnRole } from './create-database.ts'
import { findForeignTables, warnOfPublicSchema, warnOfUnreadable } from './level-checks.ts'
import { type Grants, LEVELS, planLevelGrants, planOwnerGrants, type Site } from './level-grants.ts'
import {
  type Catalog,
  MAX_NAME_BYTES,
  readCatalog,
  runTogether,
  toFoundAccess,
  toKeepRole,
} from './level-roles.ts'
import type { Login } from './login.ts'

/** `enter` connects to the named database, or else to the operator's own. */
export function accessCalls(
  query: Query,
  login: Login,
  enter: (database?: string) => Promise<Client>,
): AccessCalls {
  return {
    hasLevelRoles: true,
    findAccess: async ({ database }) => toFoundAccess(await readCatalog(query, database)),
    async prepare(wish, signal) {
      const roles = await withClient(enter(), signal, (client) => prepareServer(client.query, login, wish))
      if (roles === undefined) return {}
      return withClient(enter(wish.database), signal, (client) =>
        prepareDatabase({ query: client.query, login, ...roles }, wish, roles.owner),
      )
    },
  }
}

/** The role that `owner` acts as, or why there is none. */
type Owner = { readonly role?: string | undefined; readonly failure?: string | undefined }
type Roles = Omit<Site, 'query' | 'login'> & { readonly owner: Owner }

/** Creates the database and the roles. Undefined if nothing is left to do within the database. */
async function prepareServer(query: Query, login: Login, wish: Wish): Promise<Roles | undefined> {
  const name = identifier(wish.database)
  if (utf8(wish.database).length > MAX_NAME_BYTES)
    throw new Refusal('Failed', `The name is longer than ${MAX_NAME_BYTES} bytes. Correct server.database.`)
  if (wish.createsDatabase) await createDatabase(query, login, wish.database)
  if (wish.levels.length === 0) return undefined

  const before = await readCatalog(query, wish.database)
  const { database } = before
  if (database === null) {
    const found = toFoundAccess(before).levels
    if (wish.levels.every((level) => found[level].isReady)) return undefined
    const advice = wish.createsDatabase
      ? 'The operator has seen it before, so restore it or create it yourself.'
      : 'Create it, set server.createDatabase, or correct server.database.'
    throw new Refusal('Pending', `It does not exist. ${advice}`)
  }

  const owner = await chooseOwner(query, login, before, wish)
  const isOwnRole = owner.role === before.roles.owner.name && before.roles.owner.refusal === undefined
  const needsLevels = LEVELS.some((level) => wish.levels.includes(level))
  const levels = needsLevels ? LEVELS.filter((level) => before.roles[level].refusal === undefined) : []
  await runTogether(query, [
    ...levels.flatMap((level) => toKeepRole(before, level)),
    ...(isOwnRole ? toKeepRole(before, 'owner') : []),
  ])
  const catalog = await readCatalog(query, wish.database)
  if (catalog.roles.owner.note !== undefined) await joinOwnRole(query, login, catalog.roles.owner.name)

  if (!database.allowsConnections)
    throw new Refusal(
      'Failed',
      `It admits nobody. Run as its owner: ALTER DATABASE ${name} ALLOW_CONNECTIONS true;`,
    )
  if (!database.admitsLogin) {
    const grant = `GRANT CONNECT ON DATABASE ${name} TO ${identifier(login.name)};`
    throw new Refusal('Failed', `The operator's login may not connect to it. Run as its owner: ${grant}`)
  }

  const handedOut = owner.role === undefined ? wish.roles : [owner.role, ...wish.roles]
  const actors = await findActors(query, login, [database.owner, ...handedOut])
  const databaseOwner = actors.find((actor) => actor.name === database.owner) as Actor
  return { catalog, owner, databaseOwner, actors, handedOut }
}

/** A noted choice stays, also if the database gets another owner, because the chosen role owns the tables. */
async function chooseOwner(query: Query, login: Login, catalog: Catalog, wish: Wish): Promise<Owner> {
  const { owner, notes } = catalog.roles
  const noted = notes.note?.ownerRole
  const candidates = await findActors(query, login, [noted ?? '', catalog.database?.owner ?? ''])
  if (candidates.some((role) => role.name === noted)) return { role: noted }
  if (!wish.levels.includes('owner')) return {}
  if (notes.refusal !== undefined) return { failure: notes.refusal }

  const [databaseOwner] = candidates
  const isFit = databaseOwner && !databaseOwner.canLogIn && !databaseOwner.isAdministrative
  if (isFit) return { role: databaseOwner.name }
  return owner.refusal === undefined ? { role: owner.name } : { failure: owner.refusal }
}

async function prepareDatabase(site: Site, wish: Wish, owner: Owner): Promise<LevelReports> {
  const { query, catalog } = site
  const isOwnRole = owner.role === catalog.roles.owner.name && catalog.roles.owner.note !== undefined
  const forOwner: Grants = isOwnRole ? await planOwnerGrants(site) : { statements: [] }
  const forLevels = await planLevelGrants(site)

  // Accounts start to act as the role when it is noted. Until it can do their work, they keep the rights that they have.
  const ownerRole = wish.levels.includes('owner') ? owner.role : undefined
  const foreignTables = ownerRole === undefined ? undefined : await findForeignTables(site, ownerRole)
  const failure = owner.failure ?? forOwner.problem ?? foreignTables
  const noting = ownerRole && failure === undefined ? toKeepRole(catalog, 'notes', { ownerRole }) : []
  await runTogether(query, [...forOwner.statements, ...forLevels.statements, ...noting])

  const reports: { [level in Access]?: LevelReport } = { owner: { failure, warnings: [] } }
  const after = await readCatalog(query, catalog.name)
  for (const level of LEVELS.filter((each) => wish.levels.includes(each))) {
    const { name, note, hasDefaults } = after.roles[level]
    if (note === undefined) continue
    const warnings = [
      ...(await warnOfPublicSchema(site, owner.role)),
      ...(await warnOfUnreadable(site, name)),
    ]
    const { problem } = forLevels
    // With the rights of one source, the level is of some use.
    reports[level] =
      problem && hasDefaults ? { warnings: [problem, ...warnings] } : { failure: problem, warnings }
  }
  return reports
}
