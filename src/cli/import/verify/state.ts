/** Reads how far an import has come: its objects in the cluster, the old passwords, and who has them now. */

import { ACCOUNT_SET_API_VERSION, type AccountSet, listCredentials } from '../../../k8s/crds/account-set.ts'
import { LOGIN_API_VERSION, type Login, secretName } from '../../../k8s/crds/login.ts'
import { dataOf } from '../../../k8s/pods/variables.ts'
import { type ClusterReader, createClusterReader } from '../../shared/cluster/reader.ts'
import { type Inventory, readInventory } from '../cluster/inventory.ts'
import { findTarget, type Target } from '../connect.ts'
import type { UserCredentials } from '../credentials.ts'
import { type Evidence, findClients } from '../evidence/clients.ts'
import { findPasswords } from '../evidence/passwords.ts'
import { type Subject, toSubjects } from '../evidence/search.ts'
import { readTopology, type Topology } from '../evidence/topology.ts'
import { ImportError } from '../findings.ts'
import { commandsFor } from '../output/commands.ts'
import type { ImportRecord, RecordedApplication, RecordedUser } from '../record.ts'
import type { ImportServer } from '../server.ts'
import type { ImportServices } from '../services.ts'
import { recallPasswords } from './old-passwords.ts'

export interface ApplicationState extends RecordedApplication {
  /** Undefined if it does not exist yet. */
  readonly loginObject: Login | undefined
  readonly secretName: string
  /** What the Login's Secret holds. */
  readonly credentials: UserCredentials | undefined
  /** The Credentials of its entry, with their users. Empty if the AccountSet lacks that entry. */
  readonly accounts: ReturnType<typeof listCredentials>
}

export interface UserState extends RecordedUser {
  readonly applications: readonly ApplicationState[]
  /** Its old password is revoked, or a rotation that revokes it has been requested. */
  readonly isRetired: boolean
  /** Empty if the cluster no longer has one. */
  readonly oldPasswords: readonly string[]
}

export interface State {
  readonly record: ImportRecord
  readonly reader: ClusterReader
  readonly target: Target
  readonly server: ImportServer
  readonly set: AccountSet
  readonly users: readonly UserState[]
  readonly inventory: Inventory
  readonly topology: Topology
  readonly subjects: readonly Subject[]
  /** Who has the old passwords, or a session of the old users. */
  readonly evidence: Evidence
}

/** The server comes from the AccountSet in the cluster, so a file cannot choose where the admin password is sent. */
export async function withState<T>(
  folder: string,
  record: ImportRecord,
  services: ImportServices,
  work: (state: State) => Promise<T>,
): Promise<T> {
  const reader = createClusterReader(services.fetch)
  const { namespace, name } = record.accountSet
  const set = await reader.get(`${ACCOUNT_SET_API_VERSION}/accountsets`, name, namespace)
  if (!set) {
    const apply = commandsFor(services).kubectl('apply', '-k', folder)
    throw new ImportError(
      `the cluster has no AccountSet ${namespace}/${name}, so there are no new credentials yet. Next step: ${apply}`,
    )
  }
  const target = await findTarget(reader, namespace, set.spec.server)
  return services.withServer(target, async (server) =>
    work(await readState({ reader, target, server, set }, record, services)),
  )
}

async function readState(
  base: Pick<State, 'reader' | 'target' | 'server' | 'set'>,
  record: ImportRecord,
  { progress }: ImportServices,
): Promise<State> {
  const { reader, target, server, set } = base
  const applications = await Promise.all(
    record.applications.map((each) => readApplication(reader, set, each)),
  )
  const inventory = await readInventory(
    reader,
    [target.namespace, ...applications.map(({ namespace }) => namespace)],
    progress,
  )
  // Reading a large cluster takes a while.
  const sessions = await server.readSessions()
  const topology = readTopology(inventory, target, sessions)
  const subjects = toSubjects(inventory.workloads, topology, sessions)

  const users = []
  for (const user of record.users) {
    const own = applications.filter(({ oldUsername }) => oldUsername === user.username)
    users.push({ ...user, applications: own, isRetired: await isRetired(user, own, base) })
  }
  const retired = users.filter((user) => user.isRetired).map(({ username }) => username)
  const passwords = await findPasswords({
    subjects,
    progress,
    usernames: users.map(({ username }) => username),
    recorded: await recallPasswords(record, { reader, inventory, topology }),
    ignored: applications.flatMap(({ strategy, loginObject, credentials }) =>
      strategy === 'keep' && !loginObject ? [] : (credentials?.password ?? []),
    ),
    // The server no longer knows a revoked password, but a forgotten client may still have it.
    checkPassword: async (credentials, mayLogIn) =>
      retired.includes(credentials.username) ? undefined : server.checkPassword(credentials, mayLogIn),
  })
  return {
    ...base,
    record,
    server: { ...server, found: { ...server.found, sessions } },
    inventory,
    topology,
    subjects,
    users: users.map((user) => ({ ...user, oldPasswords: passwords.get(user.username)?.current ?? [] })),
    evidence: findClients(subjects, passwords, topology, server.found),
  }
}

async function readApplication(
  reader: ClusterReader,
  set: AccountSet,
  application: RecordedApplication,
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

/** A Credential that the operator has not reported on counts as having it. */
export const hasOldPassword = (accounts: ApplicationState['accounts'], { status }: AccountSet): boolean =>
  accounts.some(({ credential }) => {
    const row = status?.users?.find((each) => each.credential === credential)
    return row === undefined || row.hasOtherPassword === true
  })

async function isRetired(
  { username, retirement }: RecordedUser,
  applications: readonly ApplicationState[],
  { server, set }: Pick<State, 'server' | 'set'>,
): Promise<boolean> {
  if (!retirement) return false
  const kept = keptApplicationOf(applications)
  return retirement.by === 'rotation' && kept
    ? hasRotationBegun(kept, set)
    : !(await server.canLogIn(username))
}
