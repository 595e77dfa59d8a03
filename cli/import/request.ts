/** Gathers the evidence for a plan, and sets aside the users that no engine should move. */

import type { ServerSpec } from '../../src/k8s/crds/account-set.ts'
import { LOGIN_API_VERSION, secretName } from '../../src/k8s/crds/login.ts'
import type { ClusterReader } from '../shared/cluster/reader.ts'
import { listReferences } from './cluster/inputs.ts'
import { type Inventory, readInventory } from './cluster/inventory.ts'
import { findPasswordManagers } from './cluster/password-managers.ts'
import { trackPermissions } from './cluster/permissions.ts'
import { titleOf } from './cluster/workloads.ts'
import type { Target } from './connect.ts'
import { type Client, type Evidence, findClients, type Suspect } from './evidence/clients.ts'
import { addressOf, findOutsideSessions, isFromOperator, isFromSidecar } from './evidence/outside-sessions.ts'
import { findPasswords } from './evidence/passwords.ts'
import { toSubjects } from './evidence/search.ts'
import { readTopology, type Topology } from './evidence/topology.ts'
import type { Findings } from './findings.ts'
import type { Clients } from './output/report.ts'
import type { AppName, Exclusion, Request, StrategyChoice } from './plan.ts'
import type { ImportServer } from './server.ts'
import { stopFor } from './stops.ts'
import { distinct, listOf } from './wording.ts'

export interface Choices {
  /** The choices from `--strategy`. One without a username is for all users that have none of their own. */
  readonly strategies: readonly { readonly username: string | undefined; readonly choice: StrategyChoice }[]
  readonly appNames: readonly AppName[]
  readonly accepted: readonly string[]
}

export interface Discovery {
  readonly inventory: Inventory
  readonly topology: Topology
  readonly clients: Clients
}

export async function discoverClients(
  reader: ClusterReader,
  target: Target,
  { found, checkPassword }: ImportServer,
  progress: (activity: string) => void,
): Promise<Discovery> {
  const inventory = await readInventory(reader, [target.namespace], progress)
  const topology = readTopology(inventory, target, found.sessions)
  const subjects = toSubjects(inventory.workloads, topology, found.sessions)
  const usernames = distinct(found.users.map(({ name }) => name))
  const passwords = await findPasswords({ subjects, usernames, checkPassword, progress })
  const all = findClients(subjects, passwords, topology, found)
  const evidence = { ...all, clients: all.clients.map((client) => withoutUnknownDatabases(client, found)) }
  const clientWorkloads = new Set(evidence.clients.map(({ workload }) => workload))
  const unmatchedSessions = found.sessions.filter((sessions) => {
    const workload = topology.workloadAt(sessions.address)
    return !(workload && clientWorkloads.has(workload)) && !isFromOperator(sessions, topology)
  })
  return { inventory, topology, clients: { ...evidence, unmatchedSessions } }
}

/**
 * Removes the databases that the server is known not to have from the client. A setting such as DB_NAME, or the flag -d
 * of some command, may mean something else.
 */
function withoutUnknownDatabases(client: Client, { allDatabases }: Findings): Client {
  const exists = (name: string | undefined) => name !== undefined && (allDatabases?.includes(name) ?? true)
  return {
    ...client,
    databases: client.databases.filter(exists),
    connections: client.connections.map((each) =>
      exists(each.database) ? each : { ...each, database: undefined },
    ),
  }
}

export async function toRequest(
  reader: ClusterReader,
  options: Choices & { readonly name: string; readonly server: ServerSpec },
  target: Target,
  found: Findings,
  { inventory, topology, clients: evidence }: Discovery,
): Promise<{ request: Request; exclusions: readonly Exclusion[]; suspects: readonly Suspect[] }> {
  const { name, server, strategies, appNames } = options
  const choiceFor = (username: string) =>
    (
      strategies.findLast((each) => each.username === username) ??
      strategies.findLast((each) => each.username === undefined)
    )?.choice
  stopFor([...findUnknownUsers(options, found, evidence), ...findUnknownOwners(server, found)])

  // An abandoned import leaves the marker of an AccountSet that no longer exists.
  const isManagedElsewhere = (username: string) =>
    found.users.some(
      (user) =>
        user.name === username &&
        user.managedBy !== undefined &&
        !`/${user.managedBy}`.endsWith(`/${target.namespace}/${name}`),
    )
  const candidates = evidence.clients.filter(({ username }) => !isManagedElsewhere(username))
  const exclusions = [...Map.groupBy(candidates, ({ username }) => username)].flatMap(
    ([username, clients]) => {
      const reason = findExclusion(username, choiceFor(username), evidence.suspects, server)
      return reason === undefined ? [] : { username, clients, reason }
    },
  )
  const isExcluded = (username: string) => exclusions.some((each) => each.username === username)
  const clients = candidates.filter(({ username }) => !isExcluded(username))

  const accepted = new Set(options.accepted)
  const outsideAddresses = new Map<string, readonly string[]>()
  for (const [username, own] of Map.groupBy(clients, (client) => client.username)) {
    const sessions = found.sessions.filter(
      (each) => each.username === username && !isFromSidecar(each, evidence.suspects, topology),
    )
    const outside = findOutsideSessions(
      sessions,
      own.map(({ workload }) => workload),
      topology,
    )
    if (outside.length > 0 && !accepted.has(`outside-sessions:${username}`))
      outsideAddresses.set(username, distinct(outside.map(addressOf)))
  }
  const request = {
    name,
    server,
    databases: target.databases,
    clients,
    choiceFor,
    appNames,
    accepted,
    outsideAddresses,
    passwordManagers: clients.length > 0 ? await findPasswordManagers(reader, target) : new Map(),
    takenLogins: await findTakenLogins(reader, clients, inventory),
  }
  const suspects = evidence.suspects.filter(
    ({ username }) => !isManagedElsewhere(username) && !isExcluded(username),
  )
  return { request, exclusions, suspects }
}

function findUnknownUsers(
  { strategies }: Choices,
  { users }: Findings,
  { clients }: Evidence,
): readonly string[] {
  // The message names only the first few.
  const names = distinct([...clients.map(({ username }) => username), ...users.map(({ name }) => name)])
  return strategies
    .filter(({ username }) => username !== undefined && !names.includes(username))
    .map(
      ({ username }) => `this database has no user "${username}", only ${listOf(names)}: correct --strategy`,
    )
}

function findUnknownOwners({ owners = [] }: ServerSpec, { takenNames }: Findings): readonly string[] {
  return owners
    .filter((name) => !takenNames.includes(name))
    .map((name) => `the server has no role "${name}": correct --owners`)
}

/** Why the user's clients stay as they are, as sentences. */
function findExclusion(
  username: string,
  choice: StrategyChoice | undefined,
  suspects: readonly Suspect[],
  { engine, poolerAuth }: ServerSpec,
): string | undefined {
  if (choice === 'skip') return `--strategy leaves ${username} alone.`
  const pooler = suspects.find((each) => each.username === username && each.kind === 'pooler')
  if (!pooler || choice !== undefined || poolerAuth) return undefined
  const forManagedServices =
    engine === 'postgresql'
      ? ' If PgBouncer cannot read pg_shadow, add --pooler-auth-user: see docs/databases/pgbouncer.md.'
      : ''
  return `The pooler in ${titleOf(pooler.workload)} has its own copy of the credentials of ${username}, so it would reject new ones. Make it look users up in the database, as PgBouncer's auth_query does, and import again.${forManagedServices}`
}

/**
 * Returns NAMESPACE/NAME of the Logins, Secrets and referenced objects in the clients' namespaces. A new Login must
 * avoid these names, because it takes over the Secret that has its name.
 */
async function findTakenLogins(
  reader: ClusterReader,
  clients: readonly Client[],
  inventory: Inventory,
): Promise<ReadonlySet<string>> {
  const { attempt } = trackPermissions([])
  const taken = new Set<string>()
  for (const namespace of distinct(clients.map(({ workload }) => workload.namespace))) {
    const logins = await attempt(reader.list(`${LOGIN_API_VERSION}/logins`, namespace))
    const secrets = await attempt(reader.list('v1/secrets', namespace, { isMetadataOnly: true }))
    const referenced = inventory.workloads
      .filter((each) => each.namespace === namespace)
      .flatMap(listReferences)
    const names = [
      ...(logins ?? []).flatMap((login) => [login.metadata.name, secretName(login)]),
      ...(secrets ?? []).map(({ metadata }) => metadata.name),
      ...referenced.map(({ name }) => name),
    ]
    for (const name of names) taken.add(`${namespace}/${name}`)
  }
  return taken
}
