/** `mintonce dev --database`: the sandbox with a temporary PostgreSQL server. */
import type { Config } from '../../../config/config.ts'
import { namePerson } from '../../../credentials/team/names.ts'
import { sendOver } from '../../../k8s/send.ts'
import { createDeps } from '../../../node/command-services.ts'
import type { App } from '../../../node/server.ts'
import { DATABASE, TEAM } from '../../../sandbox/database-example.ts'
import { member } from '../../../sandbox/showcase.ts'
import { adviseOnTls, credentialsUrl, curlAs, type Invitation, introduceSandbox } from '../dev.ts'
import { MENU, withSandboxWebUi } from '../sandbox-web-ui.ts'
import { openDatabaseSandbox } from './database-sandbox.ts'
import { INSTALL_ADVICE, startPostgresql, type TemporaryServer } from './postgresql.ts'

/** The server and the controllers run until `close` is called or the process exits. */
export async function openWithDatabase(config: Config, rolesFolder: URL) {
  const server = await startPostgresql()
  if ('problem' in server) throw new Error(`${server.problem}. To use --database, ${INSTALL_ADVICE}`)
  const sandbox = await openDatabaseSandbox(server, config, rolesFolder)
  const webUi = {
    group: config.group,
    namespace: TEAM.namespace,
    users: [MENU.jane, MENU.victor, MENU.mia, MENU.mallory],
    log: createDeps(config).log,
  }
  return {
    send: sendOver(sandbox.kube),
    addWebUi: (app: App) => withSandboxWebUi(app, sandbox, webUi),
    invite: (invitation: Invitation) => invite(invitation, server),
    close: sandbox.close,
  }
}

function invite({ origin, group }: Invitation, { version, host, port }: TemporaryServer): string {
  const { username } = namePerson({ set: 'orders', name: 'analysts', owner: 'db/orders' }, member.username)
  const curl = `${curlAs(member.token)} -H 'Content-Type: application/json' -d '{"spec":{"waitSeconds":30}}'`
  // hostaddr takes precedence over both PGHOST and PGHOSTADDR.
  const connection = `hostaddr=${host} port=${port} dbname=${DATABASE} user=${username} sslmode=disable`
  return [
    `PostgreSQL ${version} listens on ${host}:${port}. Its data is deleted when you stop this command.`,
    ...introduceSandbox(origin),
    '',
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
    ...adviseOnTls(origin),
    '',
  ].join('\n')
}
