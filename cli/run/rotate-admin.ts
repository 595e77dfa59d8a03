/** Connects `mintonce rotate-admin` to a cluster, to the database drivers and to the tunnel that `import` uses. */
import { randomBytes } from 'node:crypto'
import { withUserAgent } from '../../controllers/k8s/client.ts'
import { sleep } from '../../src/core/time-limit.ts'
import type { RotateAdminCommand } from '../flags/rotate-admin.ts'
import { findServerPath, withHost } from '../import/connect.ts'
import { createCluster } from '../rotate-admin/cluster.ts'
import { rotateAdmin } from '../rotate-admin/rotate-admin.ts'
import { openSession } from '../rotate-admin/servers/index.ts'
import type { RotateAdminServices } from '../rotate-admin/services.ts'
import { openCluster } from '../shared/cluster/connect.ts'
import { createClusterReader } from '../shared/cluster/reader.ts'
import { print, printError } from './process.ts'
import { tunnelsThrough } from './tunnel.ts'

/** Rotates the admin password of an AccountSet, and returns the exit code. */
export async function runRotateAdmin(command: RotateAdminCommand): Promise<number> {
  const access = await openCluster(command.cluster)
  const fetch = withUserAgent((request) => access.fetch(request), 'mintonce-rotate-admin')
  const namespace = command.namespace ?? access.namespace
  const services: RotateAdminServices = {
    cluster: createCluster(fetch),
    async withRoute(endpoint, server, work) {
      if (!command.usesTunnel) return work({ host: endpoint.host, port: endpoint.port })
      const path = await findServerPath(createClusterReader(fetch), namespace, server, endpoint)
      return withHost({ endpoint, ...path }, tunnelsThrough(command.cluster), work)
    },
    openSession,
    randomBytes,
    now: Date.now,
    sleep,
    print,
    printError,
  }
  return rotateAdmin(services, { ...command, namespace })
}
