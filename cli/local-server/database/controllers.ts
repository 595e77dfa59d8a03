/** Runs the AccountSet operator and the Login controller in this process, on the sandbox. */
import { randomUUID } from 'node:crypto'
import { findUsernameProblem } from '../../../controllers/databases/index.ts'
import { startLoginController } from '../../../controllers/logins/controller.ts'
import { openDatabase } from '../../../controllers/operator/connections/open-database.ts'
import { createCluster } from '../../../controllers/operator/kubernetes/cluster.ts'
import { startOperator } from '../../../controllers/operator/operator.ts'
import { createApp } from '../../../src/app.ts'
import { createClient } from '../../../src/client/client.ts'
import { readConfig } from '../../../src/config/config.ts'
import type { Deps } from '../../../src/core/deps.ts'
import { KUBE_ORIGIN, sendOver } from '../../../src/k8s/send.ts'
import { loginController } from '../../sandbox/database-example.ts'
import { exampleMintService } from '../../sandbox/example.ts'
import type { Sandbox } from '../../sandbox/sandbox.ts'
import { servicesFor } from '../../shared/command-services.ts'

const INSTANCE = 'sandbox'
/**
 * The resync interval of each controller. The Login controller polls instead of watching Credentials, because the
 * sandbox has no aggregation layer.
 */
const RESYNC_MS = { operator: 30_000, logins: 2000 }

/** Starts both controllers, and returns a function that stops them. */
export async function startControllers(sandbox: Sandbox, { now, log }: Deps): Promise<() => Promise<void>> {
  const stop = new AbortController()
  const common = { now, log, fetch: sandbox.admin, namespaces: [], signal: stop.signal }
  const operator = startOperator({
    ...common,
    cluster: createCluster(sandbox.admin),
    openDatabase,
    findUsernameProblem,
    instance: INSTANCE,
    resyncMs: RESYNC_MS.operator,
  })
  const logins = startLoginController({
    ...common,
    mintonce: await connectToMintService(sandbox),
    consent: 'annotation',
    controllerId: INSTANCE,
    onDelivery: () => undefined,
    watchedGroup: undefined,
    resyncMs: RESYNC_MS.logins,
  })
  return async () => {
    stop.abort()
    await Promise.all([operator.finish(), logins.finishRunning()])
  }
}

/**
 * Returns the Login controller's client. It calls a separate replica of the mint service, which the user's TLS and
 * authentication settings do not affect.
 */
async function connectToMintService(sandbox: Sandbox) {
  const config = await readConfig({ MINTONCE_LOG_LEVEL: 'error' })
  const app = createApp(servicesFor(config, sendOver(sandbox.fetchAs(exampleMintService))))
  const token = randomUUID()
  sandbox.addToken(token, { ...loginController, audiences: config.audiences })
  return createClient({ baseUrl: KUBE_ORIGIN, token, fetch: async (request) => app.fetch(request) })
}
