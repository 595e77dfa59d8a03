/** Chooses the entries for MySQL or MariaDB. An application keeps its user wherever the operator can adopt it. */
import type { PrivilegeSpec } from '../../../src/k8s/crds/account-set.ts'
import { ImportError } from '../findings.ts'
import { strategyFlag } from '../flag-names.ts'
import { createNamer, groupClients, type Namer } from '../names.ts'
import {
  type Application,
  addressesOf,
  type ClientGroup,
  deliveryOf,
  type Entry,
  type Exclusion,
  findFixedUsernames,
  type Plan,
  type Request,
  type Retirement,
  titlesOf,
} from '../plan.ts'
import { runAll } from '../stops.ts'
import { distinct, listOf } from '../wording.ts'
import { toTitle } from './accounts.ts'
import { findExclusions, findKeepProblem, findProfileToCopy, isAdminUser } from './assess.ts'
import type { Catalog } from './catalog.ts'
import { planCopy, toPrivilegeSpec } from './copy.ts'
import type { MysqlFindings } from './inspect.ts'
import { findPreparations } from './preparations.ts'
import { findUnnamedDatabases, type Profile, readProfiles } from './profile.ts'
import { findNameDependencies } from './stored-code.ts'

/** The part of the plan that concerns one application. */
interface Decision {
  readonly application: Application
  readonly entry: Entry
  readonly completions: readonly string[]
  readonly warnings: readonly string[]
}

interface Context {
  readonly catalog: Catalog
  readonly found: MysqlFindings
  readonly request: Request
  readonly nameUser: Namer
}

/** The statement that keeps a GRANT on MariaDB from creating the user without a password if it runs too early. */
const NO_AUTO_CREATE_USER = "SET SESSION sql_mode = 'NO_AUTO_CREATE_USER';"

export async function decideForMysql(
  catalog: Catalog,
  found: MysqlFindings,
  request: Request,
): Promise<Plan> {
  const exclusions: Exclusion[] = []
  for (const [username, clients] of Map.groupBy(request.clients, (client) => client.username))
    exclusions.push(...(await findExclusions(catalog, request, username, clients)))
  const clients = request.clients.filter(
    (client) => !exclusions.some((each) => each.clients.includes(client)),
  )

  const context = { catalog, found, request, nameUser: createNamer(found.takenNames) }
  const choices = [...groupClients(clients, request, createNamer())].map(
    ([username, groups]) =>
      () =>
        decideForUser(context, username, groups),
  )
  const decisions = (await runAll(choices)).flat()
  const retirements = [...Map.groupBy(decisions, ({ application }) => application.username)]
    .filter(([username]) => !isAdminUser(catalog, username))
    .map(([username, own]) => toRetirement(request, username, own))

  const entries = decisions.map(({ entry }) => entry)
  const completions = decisions.flatMap((decision) => decision.completions)
  const needsMode = catalog.engine === 'mariadb' && completions.length > 0
  return {
    entries,
    applications: decisions.map(({ application }) => application),
    exclusions,
    preparations: await findPreparations(catalog, found, request, entries),
    completions: needsMode ? [NO_AUTO_CREATE_USER, ...completions] : completions,
    retirements,
    warnings: distinct(decisions.flatMap(({ warnings }) => warnings)),
  }
}

async function decideForUser(
  context: Context,
  username: string,
  groups: readonly ClientGroup[],
): Promise<readonly Decision[]> {
  const { catalog, found, request } = context
  const choice = request.choiceFor(username)
  const problem = findKeepProblem(catalog, found, request, username)
  if (choice === 'keep' && problem)
    throw new ImportError(
      `the application cannot keep its user, because ${problem}. Use ${strategyFlag(username, 'new')}`,
    )
  const reason = problem ?? (choice === 'new' ? '--strategy asks for a new user' : undefined)
  // Only one Login can deliver a user's passwords.
  const keeper = reason
    ? undefined
    : (groups.find((group) => findFixedUsernames(group).length > 0) ?? groups[0])

  const whyNew = reason ?? `the application in the namespace ${keeper?.namespace} keeps ${username}`
  return runAll(
    groups.map(
      (group) => () => (group === keeper ? keepUser(catalog, group) : replaceUser(context, group, whyNew)),
    ),
  )
}

function toRetirement(
  { passwordManagers }: Request,
  username: string,
  decisions: readonly Decision[],
): Retirement {
  if (decisions.some(({ application }) => application.strategy === 'dual-password'))
    return { by: 'rotation', username }
  const advice = passwordManagers.get(username)?.advice
  return advice ? { by: 'source', username, advice } : { by: 'lock', username }
}

function toEntry(
  group: ClientGroup,
  username: string,
  spec: PrivilegeSpec,
  comments: readonly string[],
): Entry {
  const { name } = group
  return {
    account: {
      name,
      ...(username !== name && { username }),
      ...(username === group.username && { adopt: true }),
      dualPassword: true,
      ...spec,
      deliverTo: deliveryOf(group),
    },
    comments,
  }
}

/**
 * Plans an application that keeps its user. The entry lists only privileges that the user already has, so the operator
 * grants nothing.
 */
async function keepUser(catalog: Catalog, group: ClientGroup): Promise<Decision> {
  const { username } = group
  const [profile] = (await readProfiles(catalog, username, addressesOf(group))) as readonly [Profile]
  const comments = [`For ${listOf(titlesOf(group))}. It keeps its user and all of its grants.`]
  const spec = toPrivilegeSpec(catalog, profile)
  if (!spec.access && !spec.privileges)
    comments.push('Adding access or privileges here would hide any grant that the user has on a wildcard.')
  return {
    application: { ...group, strategy: 'dual-password' },
    entry: toEntry(group, username, spec, comments),
    completions: [],
    warnings: [],
  }
}

async function replaceUser(
  { catalog, request, nameUser }: Context,
  group: ClientGroup,
  reason: string,
): Promise<Decision> {
  const isAdmin = isAdminUser(catalog, group.username)
  const profile = await findProfileToCopy(catalog, request, group)
  const username = nameUser(group.name)
  const { spec, statements } = planCopy(catalog, profile, username)
  const comments = [
    `For ${listOf(titlesOf(group))}. A new user replaces ${toTitle(profile.account)}.`,
    ...(statements.length > 0 ? ['The SQL in README.md gives it what an entry cannot express.'] : []),
  ]
  const dependencies = await findNameDependencies(catalog, group.username, isAdmin)
  return {
    application: { ...group, strategy: 'replace', reason, dropsAdminPowers: isAdmin },
    entry: toEntry(group, username, spec, comments),
    completions: statements,
    warnings: [
      ...(isAdmin ? warnOfAdminUser(catalog, profile, username) : []),
      ...warnOfPlugin(catalog, profile, username),
      ...dependencies.map(({ text }) => `verify will report that ${text}.`),
    ],
  }
}

function warnOfAdminUser(catalog: Catalog, profile: Profile, username: string): readonly string[] {
  const { name } = profile.account
  const others = findUnnamedDatabases(catalog, profile, catalog.visibleDatabases)
  const examples = others.length > 0 ? `, such as ${listOf(others)}` : ''
  return [
    `${username} gets access: owner, without the admin privileges of ${name}. It cannot use other databases${examples}. If the application's queries name one, add it to --additional-databases.`,
    `No step revokes the password of the admin user ${name}. Change it afterwards, because the application has known it.`,
  ]
}

function warnOfPlugin({ engine }: Catalog, { account }: Profile, username: string): readonly string[] {
  if (engine !== 'mysql' || account.hasUsualPlugin) return []
  return [
    `Unlike ${account.name}, ${username} uses the authentication plugin caching_sha2_password. The application's driver must support it, and must use TLS or the server's public key.`,
  ]
}
