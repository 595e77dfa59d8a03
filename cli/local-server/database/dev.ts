/** `mintonce dev --database`: the sandbox with a temporary PostgreSQL server. */

import { namePerson } from '../../../src/credentials/team/names.ts'
import { sendOver } from '../../../src/k8s/send.ts'
import type { App } from '../../../src/node/server.ts'
import { DATABASE, TEAM } from '../../sandbox/database-example.ts'
import { member } from '../../sandbox/showcase.ts'
import { createDeps } from '../../shared/command-services.ts'
import type { SandboxAccounts } from '../accounts.ts'
import { adviseOnTls, credentialsUrl, curlAs, type Endpoint, introduceSandbox, withSpec } from '../banner.ts'
import { MENU, withSandboxWebUi } from '../sandbox-web-ui.ts'
import { prepareToServe, type SandboxOptions } from '../served-sandbox.ts'
import { openDatabaseSandbox } from './database-sandbox.ts'
import { INSTALL_ADVICE, startPostgresql, type TemporaryServer } from './postgresql.ts'

/**
 * Starts a temporary PostgreSQL server and a sandbox that uses it. The server and the controllers run until `close` is
 * called or the process exits.
 */
export async function openWithDatabase(options: SandboxOptions) {
  const { config, rolesFolder } = options
  const server = await startPostgresql()
  if ('problem' in server) throw new Error(`${server.problem}. To use --database, ${INSTALL_ADVICE}`)
  const sandbox = await openDatabaseSandbox(server, config, rolesFolder)
  const { kube, accounts, activeNamespace } = await prepareToServe(sandbox, options).catch(async (error) => {
    await sandbox.close()
    throw error
  })
  const webUi = {
    group: config.group,
    namespace: () => activeNamespace() ?? TEAM.namespace,
    users: [MENU.jane, MENU.victor, MENU.mia, MENU.mallory],
    log: createDeps(config).log,
  }
  return {
    send: sendOver(kube),
    addWebUi: (app: App) => withSandboxWebUi(app, sandbox, webUi),
    banner: (endpoint: Endpoint) => databaseBanner(endpoint, accounts, server),
    close: sandbox.close,
  }
}

function databaseBanner(
  endpoint: Endpoint,
  accounts: SandboxAccounts,
  { version, host, port }: TemporaryServer,
): string {
  const { origin, group } = endpoint
  const { username } = namePerson({ set: 'orders', name: 'analysts', owner: 'db/orders' }, member.username)
  const curl = `${curlAs(member.token)} ${withSpec({ waitSeconds: 30 })}`
  // hostaddr takes precedence over both PGHOST and PGHOSTADDR.
  const connection = `hostaddr=${host} port=${port} dbname=${DATABASE} user=${username} sslmode=disable`
  return [
    `PostgreSQL ${version} listens on ${host}:${port}. Its data is deleted when you stop this command.`,
    `Only the built-in accounts in the namespace ${TEAM.namespace} can log in to it.`,
    ...introduceSandbox(endpoint, accounts),
    `API=${credentialsUrl(origin, group, TEAM.namespace)}`,
    `${curl} $API/${TEAM.name}/mint`,
    '',
    'Log in with the password from the response:',
    '',
    `psql -W '${connection}' -c 'select * from orders'`,
    '',
    'Revoke the password and terminate its sessions:',
    '',
    `${curl} $API/${TEAM.name}/revoke`,
    '',
    'For the other accounts, use the token tenant-admin.',
    ...adviseOnTls(origin),
    '',
  ].join('\n')
}
