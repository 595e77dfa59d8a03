/** Chooses the entries for MySQL or MariaDB. An application keeps its user wherever the operator can adopt it. */
import { ACCESS_LEVELS, type PrivilegeSpec } from '../../operator/account-set.ts'
import { expandPrivilege, findUsernameProblem } from '../../operator/servers/index.ts'
import { LEVEL_PRIVILEGES } from '../../operator/servers/mysql/access.ts'
import { PRIVILEGES } from '../../operator/servers/mysql/names.ts'
import { ImportError } from '../findings.ts'
import {
  type Application,
  type ClientGroup,
  createNamer,
  deliveryOf,
  type Entry,
  groupClients,
  type Plan,
  type Request,
  type Retirement,
  titlesOf,
} from '../plan.ts'
import { distinct, listOf } from '../wording.ts'
import type { MysqlFindings, MysqlUser } from './inspect.ts'
import { findPreparations } from './preparations.ts'

export function decideForMysql(found: MysqlFindings, request: Request): Plan {
  if (request.server.owners) throw new ImportError('--owners is only for PostgreSQL')
  // A pod comes from another host than the server's own.
  const userOf = (name: string) => {
    const all = found.users.filter((user) => user.name === name)
    return (all.find(({ host }) => host === '%') ??
      all.find(({ host }) => host !== 'localhost') ??
      all[0]) as MysqlUser
  }
  const clients = request.clients.filter(({ username, databases }) => {
    const usesDatabase = databases.some((name) => request.databases.includes(name))
    return usesDatabase || !userOf(username).isAdministrator
  })
  const groups = groupClients(clients, request, createNamer())
  const applications: Application[] = []
  const nameUser = createNamer(found.takenNames)

  const entries: Entry[] = []
  const retirements: Retirement[] = []
  const warnings: string[] = []
  for (const [name, sharing] of Map.groupBy(groups, ({ username }) => username)) {
    const user = userOf(name)
    const obstacle = findObstacle(user, found, request)
    // Only one Login can have a user's passwords.
    const keepsUser = obstacle === undefined ? sharing[0] : undefined
    for (const application of sharing) {
      const isKept = application === keepsUser
      applications.push({
        ...application,
        strategy: isKept ? 'dual-password' : 'replace',
        dropsAdminPowers: user.isAdministrator,
      })
      entries.push(toEntry(application, user, isKept ? name : nameUser(application.name), isKept))
    }
    if (keepsUser) retirements.push({ by: 'rotation', username: name })
    else if (!user.isAdministrator) retirements.push({ by: 'lock', username: name })
    const movers = sharing.filter((each) => each !== keepsUser).flatMap(titlesOf)
    warnings.push(...describeMove(user, movers, obstacle ?? 'can serve the Login of only one namespace'))
  }
  return {
    entries,
    applications,
    exclusions: [],
    retirements,
    warnings,
    preparations: findPreparations(found, request, entries),
  }
}

/** Why the operator cannot adopt the user with two passwords. */
function findObstacle(user: MysqlUser, { accounts }: MysqlFindings, { server }: Request): string | undefined {
  if (user.isAdministrator) return 'is an administrator'
  if (accounts.some(({ User, Host }) => User === user.name && Host !== '%'))
    return "exists at another host than '%'"
  if (!user.hasUsualPlugin) return 'has an authentication plug-in that allows no second password'
  return findUsernameProblem(server.engine, user.name)
}

/** A level only if the user has exactly its privileges, so that it neither gains nor loses one. */
function toPrivilegeSpec({ privileges, isAdministrator }: MysqlUser): PrivilegeSpec {
  if (isAdministrator) return { access: 'owner' }
  const access = ACCESS_LEVELS.find((level) => {
    const wanted = LEVEL_PRIVILEGES[level].flatMap((word) => expandPrivilege(PRIVILEGES, word))
    return privileges.every(
      (held) => held.length === wanted.length && wanted.every((each) => held.includes(each)),
    )
  })
  const [first = []] = privileges
  if (access) return { access }
  return first.length > 0 ? { privileges: first } : {}
}

/** Unlike `access`, `privileges` holds only in the first database. */
function findUnexpressed(user: MysqlUser): readonly string[] {
  if (user.isAdministrator) return []
  const hasMore = !toPrivilegeSpec(user).access && user.privileges.slice(1).some(({ length }) => length > 0)
  return hasMore ? [...user.otherPrivileges, 'privileges on the additional databases'] : user.otherPrivileges
}

function toEntry(application: ClientGroup, user: MysqlUser, username: string, isKept: boolean): Entry {
  const { name } = application
  const otherPrivileges = findUnexpressed(user)
  const fate = isKept ? 'which it keeps' : 'which the new user does not get'
  return {
    account: {
      name,
      ...(username !== name && { username }),
      ...(isKept && { adopt: true }),
      dualPassword: true,
      ...toPrivilegeSpec(user),
      deliverTo: deliveryOf(application),
    },
    comments: [
      `For ${listOf(titlesOf(application))}. ${isKept ? 'It keeps its user' : `A new user takes the place of ${user.account}`}.`,
      ...otherPrivileges.map((privilege) => `${user.account} also has ${privilege}, ${fate}.`),
      ...distinct(user.hiddenPrivileges).map(
        (privilege) => `It loses ${privilege} on this database, which an entry cannot name.`,
      ),
    ],
  }
}

/** `movers` are the workloads that get a new user. */
function describeMove(user: MysqlUser, movers: readonly string[], why: string): readonly string[] {
  if (movers.length === 0) return []
  const move = `${user.account} ${why}, so a new user takes its place in ${listOf(movers)}.`
  if (user.isAdministrator)
    return [
      `${move} No step revokes its password. Change it afterwards, because the application has known it.`,
    ]
  const lacking = findUnexpressed(user)
  if (lacking.length === 0) return [move]
  return [`${move} That user lacks ${listOf(lacking)}. Grant what it needs before you patch the application.`]
}
