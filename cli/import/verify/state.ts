/** Reads how far an import has come: its objects in the cluster, the old passwords, and who has them now. */

import {
  ACCOUNT_SET_API_VERSION,
  type AccountSet,
  listCredentials,
} from '../../../src/k8s/crds/account-set.ts'
import { LOGIN_API_VERSION, type Login, secretName } from '../../../src/k8s/crds/login.ts'
import { type ClusterReader, createClusterReader } from '../../shared/cluster/reader.ts'
import { dataOf } from '../../shared/k8s/pod-variables.ts'
import { listReferences } from '../cluster/inputs.ts'
import { type Inventory, readInventory } from '../cluster/inventory.ts'
import { toWorkload, type Workload } from '../cluster/workloads.ts'
import { findTarget, type Target } from '../connect.ts'
import type { UserCredentials } from '../credentials.ts'
import { type Evidence, findClients } from '../evidence/clients.ts'
import { findPasswords } from '../evidence/passwords.ts'
import { type Subject, toSubjects } from '../evidence/search.ts'
import { listNamedConfigMaps } from '../evidence/settings.ts'
import { readTopology, type Topology } from '../evidence/topology.ts'
import { ImportError } from '../findings.ts'
import { commandsFor } from '../output/commands.ts'
import { changesUsername } from '../plan.ts'
import type { ImportServer } from '../server.ts'
import type { ImportServices } from '../services.ts'
import type { StoredApplication, StoredPlan, StoredUser } from '../stored-plan.ts'
import { findLostPassword } from './lost-password.ts'
import { recallPasswords } from './old-passwords.ts'

export interface ApplicationState extends StoredApplication {
  /** The Login in the cluster. Undefined if it does not exist yet. */
  readonly loginObject: Login | undefined
  readonly secretName: string
  /** What the Login's Secret holds. */
  readonly credentials: UserCredentials | undefined
  /** The Credentials of its entry, with their users. Empty if the AccountSet lacks that entry. */
  readonly accounts: ReturnType<typeof listCredentials>
}

export interface UserState extends StoredUser {
  readonly applications: readonly ApplicationState[]
  /** Its old password is revoked, or a rotation that revokes it has been requested. */
  readonly isRetired: boolean
  /** The user's old passwords. Empty if the cluster no longer has one. */
  readonly oldPasswords: readonly string[]
  /** Without `oldPasswords`: the workloads with a password that the server could not rule out. */
  readonly unchecked: readonly Workload[]
}

export interface State {
  readonly plan: StoredPlan
  readonly reader: ClusterReader
  readonly target: Target
  readonly server: ImportServer
  readonly set: AccountSet
  readonly users: readonly UserState[]
  readonly inventory: Inventory
  readonly topology: Topology
  readonly subjects: readonly Subject[]
  /** The completed pods and Jobs of unknown controllers and of applications. */
  readonly pastRuns: readonly Subject[]
  /** Who has the old passwords, or a session of the old users. */
  readonly evidence: Evidence
}

/**
 * Reads the state of an import, and runs `work` while connected to the server. The server comes from the AccountSet in
 * the cluster, so a file cannot choose where the admin password is sent.
 */
export async function withState<T>(
  folder: string,
  plan: StoredPlan,
  services: ImportServices,
  work: (state: State) => Promise<T>,
): Promise<T> {
  const reader = createClusterReader(services.fetch)
  const { namespace, name } = plan.accountSet
  const set = await reader.get(`${ACCOUNT_SET_API_VERSION}/accountsets`, name, namespace)
  if (!set) {
    const apply = commandsFor(services).kubectl('apply', '-k', folder)
    throw new ImportError(
      `the cluster has no AccountSet ${namespace}/${name}, so there are no new credentials yet. Next step: ${apply}`,
    )
  }
  const target = await findTarget(reader, namespace, set.spec.server).catch((error) => {
    if (!(error instanceof ImportError)) throw error
    throw new ImportError(
      `${error.message}. This command takes those settings from spec.server of the AccountSet ${namespace}/${name}`,
    )
  })
  return services.withServer(target, async (server) =>
    work(await readState({ reader, target, server, set }, plan, services)),
  )
}

async function readState(
  base: Pick<State, 'reader' | 'target' | 'server' | 'set'>,
  plan: StoredPlan,
  { progress }: ImportServices,
): Promise<State> {
  const { reader, target, server, set } = base
  const applications = await Promise.all(plan.applications.map((each) => readApplication(reader, set, each)))
  const inventory = await readInventory(
    reader,
    [target.namespace, ...applications.map(({ namespace }) => namespace)],
    progress,
  )
  // Reading a large cluster takes a while, so the sessions are read again afterwards.
  const sessions = await server.readSessions()
  const topology = readTopology(inventory, target, sessions)
  const subjects = toSubjects(inventory.workloads, topology, sessions)
  const namedConfigMaps = subjects.flatMap(({ workload: { namespace }, containers }) =>
    listNamedConfigMaps(containers).map((configMap) => ({ ...configMap, namespace })),
  )
  await inventory.data.load([...inventory.pastRuns.flatMap(listReferences), ...namedConfigMaps])
  const completed = inventory.pastRuns.map((run) => toWorkload(run, inventory.data.lookupIn(run.namespace)))
  const pastRuns = toSubjects(completed, topology, [])

  const users = []
  for (const user of plan.users) {
    const own = applications.filter(({ oldUsername }) => oldUsername === user.username)
    users.push({ ...user, applications: own, isRetired: await isRetired(user, own, base) })
  }
  const retired = users.filter((user) => user.isRetired).map(({ username }) => username)
  const found = await findPasswords({
    subjects,
    progress,
    usernames: users.map(({ username }) => username),
    recorded: await recallPasswords(plan, { reader, inventory, topology }),
    ignored: applications.flatMap(({ strategy, loginObject, credentials }) =>
      strategy === 'keep' && !loginObject ? [] : (credentials?.password ?? []),
    ),
    // The server no longer knows a revoked password, but a forgotten client may still have it.
    checkPassword: async (credentials, mayLogIn) =>
      retired.includes(credentials.username) ? undefined : server.checkPassword(credentials, mayLogIn),
  })
  const passwords = new Map(found)
  const userStates: UserState[] = []
  for (const user of users) {
    const { username } = user
    const { current = [], rejected = new Set<string>() } = found.get(username) ?? {}
    const search = {
      ...base,
      inventory,
      username,
      subjects: [...subjects, ...pastRuns],
      namespaces: user.applications.map(({ namespace }) => namespace),
      ignored: [...rejected, ...applications.flatMap(({ credentials }) => credentials?.password ?? [])],
    }
    const lost = current.length === 0 && !user.isRetired ? await findLostPassword(search) : undefined
    const oldPasswords = lost?.password ? [lost.password] : current
    passwords.set(username, { current: oldPasswords, rejected })
    userStates.push({ ...user, oldPasswords, unchecked: lost?.unchecked ?? [] })
  }
  return {
    ...base,
    plan,
    server: { ...server, found: { ...server.found, sessions } },
    inventory,
    topology,
    subjects,
    pastRuns,
    users: userStates,
    evidence: findClients(subjects, passwords, topology, server.found),
  }
}

async function readApplication(
  reader: ClusterReader,
  set: AccountSet,
  application: StoredApplication,
): Promise<ApplicationState> {
  const { namespace, login, entry } = application
  const loginObject = await reader.get(`${LOGIN_API_VERSION}/logins`, login, namespace)
  const name = loginObject ? secretName(loginObject) : login
  const { username, password } = dataOf('Secret', await reader.get('v1/secrets', name, namespace))
  const account = set.spec.accounts?.find((each) => each.name === entry)
  return {
    ...application,
    loginObject,
    secretName: name,
    credentials: username && password ? { username, password } : undefined,
    accounts: account ? listCredentials(set.metadata.name, account) : [],
  }
}

export const keptApplicationOf = (applications: readonly ApplicationState[]): ApplicationState | undefined =>
  applications.find(({ strategy }) => strategy === 'keep' || strategy === 'dual-password')

/**
 * Whether the entry's users fit the planned strategy. Another folder may have created an entry and a Login of the same
 * names, with another strategy.
 */
export const hasPlannedUsers = ({ strategy, accounts, oldUsername }: ApplicationState): boolean =>
  accounts.every(({ username }) => (username !== oldUsername) === changesUsername(strategy))

/** Whether the Login of a kept user lists every Credential, and has been asked to replace the old password. */
function hasRotationBegun({ strategy, loginObject, accounts }: ApplicationState, set: AccountSet): boolean {
  const names = loginObject?.spec.credentials.names ?? []
  if (accounts.length === 0 || !accounts.every(({ credential }) => names.includes(credential))) return false
  if (strategy === 'keep') return true
  const { rotation } = loginObject?.spec ?? {}
  const isRequested =
    rotation?.request !== undefined && String(rotation.request) !== loginObject?.status?.observedRequest
  return isRequested || !hasOldPassword(accounts, set)
}

/**
 * Whether one of these Credentials still has the old password. One that the operator has not reported on counts as
 * having it.
 */
export const hasOldPassword = (accounts: ApplicationState['accounts'], { status }: AccountSet): boolean =>
  accounts.some(({ credential }) => {
    const row = status?.users?.find((each) => each.credential === credential)
    return row === undefined || row.hasOtherPassword === true
  })

async function isRetired(
  { username, retirement }: StoredUser,
  applications: readonly ApplicationState[],
  { server, set }: Pick<State, 'server' | 'set'>,
): Promise<boolean> {
  if (!retirement) return false
  const kept = keptApplicationOf(applications)
  return retirement.by === 'rotation' && kept
    ? hasPlannedUsers(kept) && hasRotationBegun(kept, set)
    : !(await server.canLogIn(username))
}
