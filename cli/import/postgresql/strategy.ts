/** Chooses two alternating users where they would be equivalent to the old one, and keeps the user otherwise. */
import { ImportError } from '../findings.ts'
import { skipAdvice } from '../flag-names.ts'
import {
  type Application,
  addressesOf,
  type ClientGroup,
  connectionsOf,
  describeEdits,
  findFixedUsernames,
  type Request,
} from '../plan.ts'
import type { Difference } from '../server.ts'
import { listOf, summarize } from '../wording.ts'
import type { Prediction } from './compare.ts'
import { findImplicitDatabases, requireNamedDatabase } from './implicit-database.ts'
import type { PostgresqlFindings, Role } from './inspect.ts'
import { findSearchPathToCopy } from './preparations.ts'

export type Predict = (prediction: Prediction) => Promise<readonly Difference[]>

interface Context {
  readonly found: PostgresqlFindings
  readonly request: Request
  readonly predict: Predict
}

/** Chooses the strategy for each of the groups of one user. */
export async function chooseStrategies(
  user: Role,
  groups: readonly ClientGroup[],
  context: Context,
): Promise<readonly Application[]> {
  const choice = context.request.choiceFor(user.name)
  if (choice === 'new')
    requireNamedDatabase(
      groups.flatMap(({ clients }) => clients),
      context.found,
    )
  if (user.managesUsers)
    return groups.map((group) => ({ ...group, strategy: 'alternate', dropsAdminPowers: true }))

  const judged: Judged[] = []
  for (const group of groups) judged.push({ ...group, ...(await findReasonToKeep(user, group, context)) })
  if (choice === 'new' && !actsAsAdministrativeRole(user, context.found))
    return judged.map((group) => ({ ...group, strategy: 'alternate' }))

  const keeping = judged.filter(({ reason }) => reason !== undefined)
  const [kept = choice === 'keep' ? judged[0] : undefined] = keeping
  if (kept) requireKeepable(kept, keeping, context.request)
  return judged.map((group) => ({ ...group, strategy: group === kept ? 'keep' : 'alternate' }))
}

const actsAsAdministrativeRole = ({ name, actsAs }: Role, { roles }: PostgresqlFindings): boolean =>
  roles.some((role) => role.name === (actsAs ?? name) && role.isAdministrator)

/** Returns why the group should keep its user, with a remedy if one is known. Undefined if new users would work. */
async function findReasonToKeep(
  user: Role,
  group: ClientGroup,
  { found, request, predict }: Context,
): Promise<Judgment | undefined> {
  if (actsAsAdministrativeRole(user, found))
    return {
      reason: `${user.name} has BYPASSRLS, REPLICATION or a predefined role, and the operator gives those to no new user`,
    }

  const role = user.actsAs ?? user.name
  const [database] = request.databases
  const searchPath = findSearchPathToCopy({ user, role: found.roles.find(({ name }) => name === role) })
  const differences = await predict({
    oldUsername: user.name,
    newUsernames: [`${group.name}-a`, `${group.name}-b`],
    role,
    addedSettings:
      searchPath === undefined
        ? []
        : [{ role, database, name: 'search_path', value: searchPath, isSettable: true }],
    connections: connectionsOf(group, database),
    addresses: addressesOf(group),
  })
  if (differences.length > 0)
    return { reason: `a new user would not be equivalent: ${summarize(differences.map(({ text }) => text))}` }
  const problems = [...findFixedUsernames(group), ...findImplicitDatabases(group.clients, found)]
  return problems[0] && { reason: problems[0].reason, remedy: describeEdits(problems) }
}

type Judgment = Pick<Application, 'reason' | 'remedy'>
type Judged = ClientGroup & Judgment

function requireKeepable(kept: Judged, all: readonly Judged[], request: Request): void {
  const { username, reason = '--strategy asks for that' } = kept
  // An edit that allows new users is the easiest way out.
  const edits = all.every(({ remedy }) => remedy) && all.map(({ remedy }) => remedy).join('. ')
  const stop = (problem: string, action: string) =>
    new ImportError(
      `nothing was written. The application must keep the user ${username}, because ${reason}. But ${problem}. ${edits || action}. ${skipAdvice(username)}`,
    )
  if (all.length > 1) {
    const namespaces = listOf(all.map(({ namespace }) => namespace))
    throw stop(
      `a user's password can be delivered to only one namespace, and its clients are in ${namespaces}`,
      'Give each its own user',
    )
  }
  const manager = request.passwordManagers.get(username)
  if (manager)
    throw stop(
      `${manager.title} also sets that user's password, and would undo a rotation`,
      'Stop managing the password there, and import again',
    )
  if (kept.clients.every(({ copies }) => copies.length === 0))
    throw stop(
      "import has not found that user's password, which the Login's Secret needs first",
      'Put it into a Secret that the application reads',
    )
}
