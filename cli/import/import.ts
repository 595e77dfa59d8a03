/** `mintonce import`: inspects a database and its applications, writes a folder and prints the steps. It changes nothing else. */

import { isAbsolute } from 'node:path'
import type { Message } from '../../controllers/core/message.ts'
import { nameOf } from '../../controllers/databases/errors.ts'
import { ACCOUNT_SET_API_VERSION, type ServerSpec } from '../../src/k8s/crds/account-set.ts'
import { type ClusterReader, createClusterReader } from '../shared/cluster/reader.ts'
import { validate } from '../shared/manifests/crd/validate.ts'
import { findManaged, isInstalled } from './cluster/account-sets.ts'
import { findPasswordKey, findTarget, type Target } from './connect.ts'
import { planWithDeployments } from './deployment/planning.ts'
import { setAsideSavingClients } from './deployment/saved-passwords.ts'
import type { Findings } from './findings.ts'
import { inTermsOfFlags } from './flag-names.ts'
import { MAX_LABEL, toLabel } from './names.ts'
import { toFiles } from './output/files.ts'
import { writeFolder } from './output/folder.ts'
import { describeDoubts, describeFindings, describeProposal, describeUnmanaged } from './output/report.ts'
import { toSteps } from './output/steps.ts'
import { requireTlsForNewUsers, warnOfTls } from './output/tls-warnings.ts'
import { requireValid } from './output/validate.ts'
import type { Plan } from './plan.ts'
import type { Proposal, ServerPod } from './proposal.ts'
import { type Choices, discoverClients, toRequest } from './request.ts'
import type { ImportServer } from './server.ts'
import { exitCodeOf, type ImportServices } from './services.ts'
import { listOf, oneLine } from './wording.ts'

export interface ImportOptions extends Choices {
  /** The namespace of the AccountSet. Defaults to the context's namespace. */
  readonly namespace: string | undefined
  /** The name of the AccountSet. Defaults to the database's name. */
  readonly name: string | undefined
  /** The folder to write. Defaults to the AccountSet's name. */
  readonly output: string | undefined
  readonly server: ServerSpec
}

/** Runs `mintonce import`, and returns the exit code. */
export async function runImport(command: ImportOptions, services: ImportServices): Promise<number> {
  const mistakes = findMistakes(command)
  for (const mistake of mistakes) services.printError(oneLine(inTermsOfFlags(mistake)))
  if (mistakes.length > 0) return 2
  async function run(): Promise<number> {
    const reader = createClusterReader(services.fetch)
    const target = await findTarget(reader, command.namespace ?? services.namespace, command.server)
    const lines = await services.withServer(target, (server) =>
      importDatabase(command, services, { reader, target, server }),
    )
    services.print(lines.join('\n'))
    return 0
  }
  return exitCodeOf(services, run())
}

/**
 * Returns the mistakes in the flags. They must make an AccountSet that the API server accepts, and commands that fit on
 * a line.
 */
function findMistakes({ server, appNames, output = '' }: ImportOptions): readonly Message[] {
  const texts = [output, server.database ?? '', ...(server.additionalDatabases ?? [])]
  const object = {
    apiVersion: ACCOUNT_SET_API_VERSION,
    kind: 'AccountSet',
    metadata: { name: 'x' },
    spec: { server },
  }
  return [
    ...(texts.some((text) => oneLine(text) !== text)
      ? ['--output, --database and --additional-databases must not contain control characters']
      : []),
    ...appNames
      .filter(({ name }) => name.length > MAX_LABEL)
      .map(({ name }) => `--app-name: shorten ${name} to ${MAX_LABEL} characters`),
    ...validate('AccountSet', object),
  ]
}

interface Sources {
  readonly reader: ClusterReader
  readonly target: Target
  readonly server: ImportServer
}

/**
 * Finds the clients, plans the import and writes the folder, and returns the lines to print. If an AccountSet already
 * manages the database, it only reports what is still unmanaged.
 */
async function importDatabase(
  command: ImportOptions,
  services: ImportServices,
  sources: Sources,
): Promise<readonly string[]> {
  const { reader, target, server } = sources
  const { namespace, databases } = target
  const { found, endpoint } = server
  const [database] = databases
  const discovery = await discoverClients(reader, target, server, services.progress)
  const findings = describeFindings(
    `${nameOf(endpoint)}, database ${listOf(databases)}`,
    found,
    discovery.clients,
  )

  const { name = toLabel(database, 'database') } = command
  const markerOwners = found.users.map(({ managedBy }) => managedBy)
  const isNamed = name === command.name
  const managed = await findManaged(reader, {
    namespace,
    name,
    isNamed,
    server: command.server,
    database,
    markerOwners,
  })
  if (managed) return [...findings, ...describeUnmanaged(managed, found, discovery.clients)]

  services.progress('Comparing privileges')
  const { request, exclusions, suspects } = await toRequest(
    reader,
    { ...command, name },
    target,
    found,
    discovery,
  )
  const saving = setAsideSavingClients(request.clients, found.users)
  const plan = await planWithDeployments(
    { ...request, clients: saving.clients },
    { reader, server, discovery },
  )
  requireTlsForNewUsers(plan.applications, command.server)
  const denied = discovery.inventory.listDenied()
  const gap = `Some clients may be missing here, because you may not ${listOf(denied)}. Ask for that permission, or "import finish" will stop.`
  const proposal: Proposal = {
    ...request,
    ...plan,
    namespace,
    cluster: services.cluster,
    // The applications are running, so they must not inherit a TLS mode that they may be unable to use.
    server: { ...command.server, database, clientTLS: command.server.clientTLS ?? { mode: 'unspecified' } },
    exclusions: [...exclusions, ...saving.exclusions, ...plan.exclusions],
    suspects: suspects.filter(({ username }) => isApplicationUser(username, found, plan)),
    warnings: [
      ...(denied.length > 0 ? [gap] : []),
      ...describeDoubts(plan, request, discovery.clients, namespace),
      ...plan.warnings,
      ...warnOfTls(plan.applications, command.server, endpoint.tls.ca !== undefined),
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

/**
 * Whether the user's possible clients are worth reporting: the plan retires the user, or it is an ordinary user that
 * can do more than connect. An admin user's password is never revoked, and most users that can only connect belong to
 * other databases.
 */
const isApplicationUser = (username: string, { users }: Findings, { retirements }: Plan): boolean =>
  retirements.some((each) => each.username === username) ||
  users.some((user) => user.name === username && !user.isAdministrator && !user.canOnlyConnect)

/** Returns the folder as a path that no command can mistake for a flag, by adding "./" where necessary. */
const toPath = (folder: string): string =>
  isAbsolute(folder) || /^[\w.]/.test(folder) ? folder : `./${folder}`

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
