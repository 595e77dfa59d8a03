/** `mintonce import`: inspects a database and its applications, writes a folder and prints the steps. It changes nothing else. */

import { isAbsolute } from 'node:path'
import { createClusterReader } from '../cluster/reader.ts'
import type { Fetch } from '../core/deps.ts'
import { ExplainedError, type Message } from '../core/message.ts'
import { validate } from '../manifests/crd/validate.ts'
import { ACCOUNT_SET_API_VERSION, type ServerSpec } from '../operator/account-set.ts'
import { nameOf } from '../operator/servers/errors.ts'
import { findManaged, isInstalled } from './cluster/account-sets.ts'
import { type Clients, findClients } from './cluster/clients.ts'
import { type ClusterInventory, readInventory } from './cluster/workloads.ts'
import { findPasswordKey, findTarget, type Target } from './connect.ts'
import type { Findings } from './findings.ts'
import { inTermsOfFlags } from './flag-names.ts'
import type { Inspection } from './inspect.ts'
import { toFiles } from './output/files.ts'
import { writeFolder } from './output/folder.ts'
import { describeDoubts, describeFindings, describeProposal, describeUnmanaged } from './output/report.ts'
import { toSteps } from './output/steps.ts'
import { requireValid } from './output/validate.ts'
import { toLabel } from './plan.ts'
import type { Proposal, ServerPod } from './proposal.ts'
import { listOf, oneLine } from './wording.ts'

export interface ImportOptions {
  /** Defaults to the context's namespace. */
  readonly namespace: string | undefined
  /** The AccountSet's. Defaults to the database's name. */
  readonly name: string | undefined
  /** The folder to write. Defaults to the AccountSet's name. */
  readonly output: string | undefined
  readonly server: ServerSpec
}

export interface ImportServices {
  readonly fetch: Fetch
  /** The context's. */
  readonly namespace: string
  /** The flags that select this cluster for kubectl. */
  readonly kubectlFlags: readonly string[]
  readonly inspect: (target: Target) => Promise<Inspection>
  readonly print: (line: string) => void
  readonly complain: (line: string) => void
}

/** Returns the exit code. */
export async function runImport(command: ImportOptions, services: ImportServices): Promise<0 | 1 | 2> {
  const mistake = findMistake(command)
  if (mistake !== undefined) {
    services.complain(oneLine(inTermsOfFlags(mistake)))
    return 2
  }
  try {
    services.print((await importDatabase(command, services)).join('\n'))
    return 0
  } catch (error) {
    if (!(error instanceof ExplainedError)) throw error
    services.complain(oneLine(inTermsOfFlags(error.explanation)))
    return 1
  }
}

/** The flags must make an AccountSet that the API server accepts, and commands that fit on a line. */
function findMistake({ server, output = '' }: ImportOptions): Message | undefined {
  const texts = [output, server.database ?? '', ...(server.additionalDatabases ?? [])]
  if (texts.some((text) => oneLine(text) !== text))
    return '--output, --database and --additional-databases must not contain control characters'
  const object = {
    apiVersion: ACCOUNT_SET_API_VERSION,
    kind: 'AccountSet',
    metadata: { name: 'x' },
    spec: { server },
  }
  return validate('AccountSet', object)[0]
}

/** Returns the lines to print. */
async function importDatabase(command: ImportOptions, services: ImportServices): Promise<readonly string[]> {
  const reader = createClusterReader(services.fetch)
  const { server, namespace = services.namespace } = command
  const target = await findTarget(reader, namespace, server)
  const { databases } = target
  const [database] = databases
  const { found, decide, endpoint } = await services.inspect(target)
  const inventory = await readInventory(reader, namespace, target)
  const clients = matchClients(server, target, found, inventory)
  const findings = describeFindings(`${nameOf(endpoint)}, database ${listOf(databases)}`, found, clients)

  const { name = toLabel(database, 'database') } = command
  const markerOwners = found.users.map(({ managedBy }) => managedBy)
  const managed = await findManaged(reader, {
    namespace,
    name,
    isNamed: name === command.name,
    server,
    database,
    markerOwners,
  })
  if (managed) return [...findings, ...describeUnmanaged(managed, found, clients)]

  const plan = decide({ server, databases, clients: clients.clients })
  const proposal: Proposal = {
    ...plan,
    name,
    namespace,
    databases,
    kubectlFlags: services.kubectlFlags,
    server: { ...server, database },
    warnings: [
      ...inventory.gaps,
      ...describeDoubts({ ...plan, namespace, server }, clients),
      ...plan.warnings,
    ],
    folder: toPath(command.output ?? name),
    isInstalled: await isInstalled(reader),
    adminConnection: toAdminConnection({ ...target, endpoint }),
  }
  const steps = toSteps(proposal)
  const files = toFiles(proposal, steps)
  requireValid(proposal, files)
  await writeFolder(proposal.folder, files)
  return [...findings, ...describeProposal(proposal, files, steps)]
}

/** No command may take the path for a flag. */
const toPath = (folder: string): string =>
  isAbsolute(folder) || /^[\w.]/.test(folder) ? folder : `./${folder}`

function matchClients(
  server: ServerSpec,
  target: Target,
  found: Findings,
  inventory: ClusterInventory,
): Clients {
  const { endpoint, databases } = target
  const clientHost = server.clientHost?.replace(/:\d+$/, '')
  const hosts = [
    endpoint.host,
    ...endpoint.replicas.map(({ host }) => host),
    ...(clientHost ? [clientHost] : []),
  ]
  const usernames = found.users.map(({ name }) => name)
  return findClients(inventory, { hosts, databases, usernames, sessions: found.sessions })
}

function toAdminConnection(target: Target): Proposal['adminConnection'] {
  const { endpoint, service, adminSecret } = target
  const { host, port, username, tls } = endpoint
  return {
    host: service?.spec?.externalName ?? host,
    port,
    username,
    tlsMode: tls.mode,
    hasCa: tls.ca !== undefined,
    passwordKey: findPasswordKey(adminSecret, endpoint),
    pod: findServerPod(target),
  }
}

function findServerPod({ endpoint, service, endpointPods }: Target): ServerPod | undefined {
  const { name, namespace = '' } = service?.metadata ?? {}
  const [first] = endpointPods
  if (first) return { namespace, resource: `pod/${first.pod}`, port: first.port }
  if (!service?.spec?.selector) return undefined
  const { targetPort } = service.spec.ports?.find(({ port }) => port === endpoint.port) ?? {}
  return {
    namespace,
    resource: `svc/${name}`,
    port: typeof targetPort === 'number' ? targetPort : endpoint.port,
  }
}
