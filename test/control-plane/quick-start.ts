/** The quick start without a node: the shipped permissions and policies, the operator, PostgreSQL and the AccountSet. */
import { readFile } from 'node:fs/promises'
import { installOperator } from '../support/control-plane/account-set-place.ts'
import { installPermissions } from '../support/control-plane/readme-cluster.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, type Login, runOnce } from '../support/databases/server.ts'
import { codeOf } from '../support/pages/code.ts'
import { readObjects } from '../support/pages/page.ts'
import { startProgram } from '../support/processes/program.ts'
import { builtFile } from '../support/tools/own-build.ts'

export interface QuickStart {
  readonly plane: ControlPlane
  readonly canLogIn: (credentials: Login) => Promise<boolean>
  readonly stop: () => Promise<void>
}

/** The mint service is not started. */
export async function startQuickStart(apiServerFlags: readonly string[] = []): Promise<QuickStart> {
  const stops: (() => Promise<unknown>)[] = []
  const stop = async () => void (await Promise.all(stops.map((each) => each())))
  try {
    const plane = await startControlPlane({ isPlain: true, apiServerFlags })
    stops.push(plane.stop)
    const postgres = await startPostgresql('debian')
    stops.push(postgres.stop)
    await installPermissions(plane)
    const flags = [`--kubeconfig=${await installOperator(plane)}`, '--port=0']
    const operator = await startProgram([process.execPath, await builtFile('cli.js'), 'operator', ...flags], {
      ready: /"event":"started"/,
      env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1' },
    })
    stops.push(() => operator.stop())
    await applyAccountSet(plane, postgres)
    const canLogIn = ({ username, password }: Login) =>
      postgres.connect(username, password, { database: 'app' }).then(
        (client) => runOnce(client, 'SELECT 1').then(() => true),
        () => false,
      )
    return { plane, canLogIn, stop }
  } catch (error) {
    await stop()
    throw error
  }
}

async function applyAccountSet(plane: ControlPlane, postgres: DatabaseServer): Promise<void> {
  const { host, port, username, password } = postgres.endpoint
  // As in the example, the operator creates the database.
  await postgres.asAdmin(codeOf('#login-postgresql-createdb'))
  const ca = await readFile(postgres.authority.certFile, 'utf8')
  const [set] = await readObjects('examples/getting-started/orders.yaml')
  Object.assign(set.spec.server, { host, port })
  const secret = (name: string, stringData: object) => ({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { namespace: 'db', name },
    stringData,
  })
  await plane.apply([
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'db' } },
    secret(set.spec.server.adminSecret, { username, password }),
    secret(set.spec.server.tls.caSecret, { 'ca.crt': ca }),
    set,
  ])
  const orders = ['-n', 'db', 'accountset/orders']
  const { code } = await plane.kubectl(['wait', '--for=condition=Ready', '--timeout=2m', ...orders])
  if (code !== 0) throw new Error((await plane.kubectl(['get', '-o', 'yaml', ...orders])).stdout)
}
