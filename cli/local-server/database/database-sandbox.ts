/** The setup that `mintonce demo` and `mintonce dev --database` share: the sandbox, both controllers and a table. */
import type { Config } from '../../../src/config/config.ts'
import { databaseExample } from '../../sandbox/database-example.ts'
import { member } from '../../sandbox/showcase.ts'
import { createDeps } from '../../shared/command-services.ts'
import { openExample } from '../example.ts'
import { startControllers } from './controllers.ts'
import { readDelivered, waitForDelivery } from './login.ts'
import type { TemporaryServer } from './postgresql.ts'
import { clearPostgresqlVariables, runQuery } from './query.ts'

const MIGRATION = `create table orders (id, item, total) as values (1, 'keyboard', 49), (2, 'monitor', 230)`

/**
 * Starts the sandbox and the controllers on this PostgreSQL server. Resolves when the application has received its
 * password and created its table. It takes over the server, which is removed by `close` or after a failure.
 */
export async function openDatabaseSandbox(server: TemporaryServer, config: Config, rolesFolder: URL) {
  const cleanup = new AsyncDisposableStack()
  const close = () => cleanup.disposeAsync()
  cleanup.defer(server.remove)
  try {
    clearPostgresqlVariables()
    const { audiences } = config
    // The controllers would warn about things that are normal here, such as a Secret that no pod reads.
    const deps = createDeps({ logLevel: config.logLevel === 'debug' ? 'debug' : 'error' })
    const sandbox = await openExample({ deps, rolesFolder, audiences, moreObjects: databaseExample(server) })
    sandbox.addToken(member.token, { ...member, audiences })
    cleanup.defer(await startControllers(sandbox, deps))
    await waitForDelivery(sandbox.admin)
    await runQuery(server, await readDelivered(sandbox.admin), MIGRATION)
    return { ...sandbox, close }
  } catch (error) {
    await close()
    throw error
  }
}
