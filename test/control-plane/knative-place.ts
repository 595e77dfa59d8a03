/**
 * `knative/complete` without a node. There is no APIService, and each component runs with the permissions that the
 * manifests give it. PostgreSQL is real.
 */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { PATIENT } from '../support/backends/settings.ts'
import { installOperator, setsIn } from '../support/control-plane/account-set-place.ts'
import { applyForeignCrds } from '../support/control-plane/crds.ts'
import { API_VERSION } from '../support/control-plane/logins-place.ts'
import { build } from '../support/control-plane/shipped.ts'
import { startPod, succeed } from '../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import type { Login } from '../support/databases/server.ts'
import { type Anything, adminOf, decode } from '../support/kube.ts'
import { buildPlugins } from '../support/processes/plugins.ts'
import { type Running, startProgram } from '../support/processes/program.ts'

export const CLUSTER_LOCAL = 'http://mintonce.mintonce.svc.cluster.local'

export type KnativePlace = Awaited<ReturnType<typeof startKnativePlace>>

type Settings = Readonly<Record<string, string>>

/** `stops` collects what the caller must stop, in reverse order, even if this function throws. */
export async function startKnativePlace(
  stops: (() => unknown)[],
  settingsFor: (plane: ControlPlane) => Promise<Settings> = async () => ({}),
) {
  const plane = await startControlPlane({ isPlain: true })
  stops.push(plane.stop)
  const database = await startPostgresql('debian')
  stops.push(database.stop)
  const plugins = await buildPlugins()
  stops.push(plugins.remove)
  const admin = adminOf(plane.adminFetch)
  await applyForeignCrds(plane)
  await plane.apply(await build('knative/complete', plane))
  const operatorKubeconfig = await installOperator(plane)

  const settings = { ...PATIENT, ...(await settingsFor(plane)) }
  const service = await startPod(plane, 'services.serving.knative.dev/mintonce', { port: 0, settings })
  stops.push(service.stop)
  const server = `http://127.0.0.1:${service.port}`

  let files = 0
  async function save(text: string): Promise<string> {
    const file = join(plane.folder, `saved-${++files}`)
    await writeFile(file, text)
    return file
  }
  async function kubeconfigOf(namespace: string, name: string): Promise<string> {
    const config = {
      clusters: [{ name, cluster: { server: plane.url, 'certificate-authority': plane.caFile } }],
      users: [{ name, user: { token: await plane.tokenOf(namespace, name) } }],
      contexts: [{ name, context: { cluster: name, user: name } }],
      'current-context': name,
    }
    return save(JSON.stringify(config))
  }
  async function startController(...args: readonly string[]): Promise<Running> {
    const program = await startProgram([join(plugins.bin, 'mintonce'), ...args], {
      ready: /"event":"started"/,
    })
    stops.push(() => program.stop())
    return program
  }
  const startOperator = () => startController('operator', `--kubeconfig=${operatorKubeconfig}`)
  let operator = await startOperator()
  await startController(
    'deliver',
    `--kubeconfig=${await kubeconfigOf('mintonce', 'mintonce-logins')}`,
    `--server=${server}`,
    `--token-file=${await save(await plane.tokenOf('mintonce', 'mintonce-logins', ['mintonce']))}`,
  )

  const kubectl = (line: string) => succeed(plane, line.split(' '))
  return {
    plane,
    admin,
    database,
    service,
    server,
    bin: plugins.bin,
    kubectl,
    save,
    kubeconfigOf,

    async withoutOperator(steps: () => Promise<void>): Promise<void> {
      await operator.stop()
      try {
        await steps()
      } finally {
        operator = await startOperator()
      }
    },

    /** Creates the AccountSet `orders` and its Secrets `admin` and `ca`, and waits until it is ready. */
    async createSet(namespace: string, spec: object): Promise<void> {
      const { engine, username, password, host, port, database: name, tls } = database.endpoint
      const secrets = {
        admin: { uri: `${engine}://${username}:${password}@${host}:${port}/${name}` },
        ca: { 'ca.crt': tls.ca },
      }
      for (const [name, stringData] of Object.entries(secrets))
        await admin.create(`/api/v1/namespaces/${namespace}/secrets`, { metadata: { name }, stringData })
      await admin.create(setsIn(namespace), {
        apiVersion: API_VERSION,
        kind: 'AccountSet',
        metadata: { name: 'orders' },
        spec: { server: { engine, adminSecret: 'admin', tls: { caSecret: 'ca' } }, ...spec },
      })
      await kubectl(`-n ${namespace} wait --for=condition=Ready --timeout=2m accountset/orders`)
    },

    /** Creates the Login `orders`, and waits until it is ready. */
    async createLogin(namespace: string, credentials: object, metadata: object = {}): Promise<void> {
      await admin.create(`/apis/${API_VERSION}/namespaces/${namespace}/logins`, {
        apiVersion: API_VERSION,
        kind: 'Login',
        metadata: { name: 'orders', ...metadata },
        spec: { credentials },
      })
      await kubectl(`-n ${namespace} wait --for=condition=Ready --timeout=2m login/orders`)
    },

    async credentialsIn(namespace: string, name: string): Promise<Login> {
      const { data }: Anything = await admin.get(`/api/v1/namespaces/${namespace}/secrets/${name}`)
      return { username: decode(data.username), password: decode(data.password) }
    },
  }
}
