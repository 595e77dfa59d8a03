/** Checks the Service in `spec.server.clientHost`. The operator publishes that address without connecting to it. */
import type { V1Service } from '@kubernetes/client-node'
import { CONFIRM_ADVICE } from '../../controllers/core/confirmation.ts'
import { readClientHost } from '../../controllers/databases/admin-secret/endpoint.ts'
import { EndpointError } from '../../controllers/databases/admin-secret/endpoint-error.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import type { ClusterReader } from '../shared/cluster/reader.ts'
import { lookUpServiceHost } from '../shared/cluster/service-host.ts'
import { type CheckResult, warning } from './finding.ts'

/**
 * Reports a `clientHost` whose Service or port is missing. It only warns, because the clients may resolve the name in
 * another cluster.
 */
export async function checkClientHost(
  reader: ClusterReader,
  set: AccountSet,
): Promise<readonly CheckResult[]> {
  const client = readIfValid(set)
  const found = client && (await lookUpServiceHost(reader, client.host.toLowerCase()))
  if (!found || found.isAmbiguous) return []
  const report = (problem: string, remedy: string) => [
    warning(
      'ClientHostUnusable',
      `accountset/${set.metadata.name} in ${set.metadata.namespace}`,
      `clients in this cluster cannot connect to spec.server.clientHost, because Service ${found.namespace}/${found.name} ${problem}`,
      remedy,
    ),
  ]
  const restart = `and then restart the pods that started with the wrong address. ${CONFIRM_ADVICE}`
  if (!found.service)
    return report('does not exist', `create the Service. Or correct spec.server.clientHost, ${restart}`)
  const port = client.port ?? set.spec.server.port
  if (port === undefined || acceptsPort(found.service, port)) return []
  return report(
    `has no port ${port}`,
    `set spec.server.clientHost to HOST:PORT with a port of the Service, ${restart}`,
  )
}

/** Parses `clientHost`. Returns undefined for an invalid value, which the status of the AccountSet already reports. */
function readIfValid(set: AccountSet): ReturnType<typeof readClientHost> {
  try {
    return readClientHost(set)
  } catch (error) {
    if (error instanceof EndpointError) return undefined
    throw error
  }
}

/**
 * Whether clients can use this port. A headless or ExternalName Service only provides a DNS name, so its list of ports
 * does not restrict clients.
 */
const acceptsPort = ({ spec = {} }: V1Service, port: number): boolean =>
  spec.clusterIP === 'None' ||
  spec.type === 'ExternalName' ||
  (spec.ports ?? []).some((each) => each.port === port)
