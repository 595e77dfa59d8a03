/** The data from which `import` writes the folder and prints the steps. */
import type { Endpoint } from '../../controllers/databases/endpoint.ts'
import { resourceOf } from './cluster/workloads.ts'
import type { Deployment } from './deployment/deployments.ts'
import type { DeployedApplication } from './deployment/secret-keys.ts'
import type { Suspect } from './evidence/clients.ts'
import { type Application, connectionsOf, type Plan, type Request } from './plan.ts'
import type { ImportServices } from './services.ts'
import type { IntendedDifference, PasswordSource, StoredPlan } from './stored-plan.ts'
import { distinct, distinctBy } from './wording.ts'

export interface Proposal extends Plan, Pick<Request, 'name' | 'server' | 'databases' | 'outsideAddresses'> {
  /** The namespace of the AccountSet. */
  readonly namespace: string
  readonly folder: string
  readonly cluster: ImportServices['cluster']
  readonly isInstalled: boolean
  readonly applications: readonly DeployedApplication[]
  readonly deployments: readonly Deployment[]
  readonly suspects: readonly Suspect[]
  /** How psql can reach the server as the admin user. */
  readonly adminConnection: Pick<Endpoint, 'host' | 'port' | 'username'> & {
    readonly tlsMode: Endpoint['tls']['mode']
    readonly hasCa: boolean
    readonly passwordKey: string | undefined
    readonly pod: ServerPod | undefined
  }
}

/** The server's pod, which has psql. */
export interface ServerPod {
  readonly namespace: string
  /** The target for `kubectl exec`, such as `svc/NAME`. */
  readonly resource: string
  /** The server's port in that pod. */
  readonly port: number
}

export function toStoredPlan(proposal: Proposal): StoredPlan {
  const { namespace, name, applications, retirements, databases, deployments } = proposal
  return {
    accountSet: { namespace, name },
    applications: applications.map((application) => ({
      namespace: application.namespace,
      login: application.login,
      entry: application.name,
      oldUsername: application.username,
      strategy: application.strategy,
      workloads: distinct(application.clients.map(({ workload }) => resourceOf(workload))),
      connections: connectionsOf(application, databases[0]),
      intendedDifferences: intendedDifferencesOf(application),
    })),
    users: [...Map.groupBy(applications, ({ username }) => username)].map(([username, own]) => ({
      username,
      retirement: retirements.find((each) => each.username === username),
      passwordSources: findPasswordSources(own),
      outsideAddresses: proposal.outsideAddresses.get(username) ?? [],
    })),
    helmRevisions: deployments.flatMap((deployment) => {
      if (deployment.by !== 'helm') return []
      const { namespace, name, revision, storageNamespace } = deployment.release
      return { namespace, name, revision, storageNamespace }
    }),
  }
}

const intendedDifferencesOf = ({
  strategy,
  dropsAdminPowers,
}: Application): readonly IntendedDifference[] => [
  ...(dropsAdminPowers ? (['admin-powers'] as const) : []),
  ...(strategy === 'alternate' ? (['query-cancellation'] as const) : []),
]

function findPasswordSources(applications: readonly Application[]): readonly PasswordSource[] {
  const sources = applications.flatMap(({ namespace, clients }) =>
    clients
      .flatMap(({ copies }) => copies)
      .flatMap(({ input: { source }, parameter }) =>
        source ? { namespace, ...source, isWholeValue: parameter !== undefined } : [],
      ),
  )
  return distinctBy(sources, JSON.stringify)
}
