/**
 * A real API server with the shipped admission policies, the operator, and a team on PostgreSQL and on MariaDB. The mint
 * service runs behind the APIService, as two replicas that are called directly, and as a worker.
 */
import { writeFile } from 'node:fs/promises'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { delimiter, dirname, join } from 'node:path'
import { parse } from 'yaml'
import type { RealApiServer } from '../support/backends/real-api-server.ts'
import { workerd } from '../support/backends/workerd.ts'
import { setsIn, startAccountSetPlace } from '../support/control-plane/account-set-place.ts'
import { GROUP } from '../support/control-plane/aggregated.ts'
import { startMariadb } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import type { DatabaseServer } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import { codeOf } from '../support/pages/code.ts'
import { readObjects } from '../support/pages/page.ts'
import { startEntry } from '../support/processes/entry.ts'
import { buildPlugins } from '../support/processes/plugins.ts'
import { startProgram } from '../support/processes/program.ts'

const RBAC = 'rbac.authorization.k8s.io'

export type ParallelPlace = Awaited<ReturnType<typeof startParallelPlace>>
export type Way = 'replicas' | 'worker' | 'APIService'

/** Sends each request to the next port. */
async function startLoadBalancer(ports: readonly number[]) {
  let turn = 0
  const server = createServer((incoming, outgoing) => {
    const { method, url: path, headers } = incoming
    const target = { host: '127.0.0.1', port: ports[turn++ % ports.length], agent: false }
    const onward = request({ ...target, method, path, headers }, (answer) =>
      answer.pipe(outgoing.writeHead(answer.statusCode ?? 502, answer.headers)),
    )
    incoming.pipe(onward.on('error', () => outgoing.destroy()))
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return { origin, stop: () => server.close().closeAllConnections() }
}

/** `atEnd` registers a cleanup, also for what has started before a failure. */
export async function startParallelPlace(atEnd: (stop: () => unknown) => void) {
  function stopping<T extends { readonly stop: () => unknown }>(started: T): T {
    atEnd(started.stop)
    return started
  }
  let api!: RealApiServer
  const place = stopping(
    await startAccountSetPlace(async (started) => {
      api = started
      return {}
    }),
  )
  const { plane, admin } = place
  await plane.apply(await readObjects('deploy/base/common/admission-policy.yaml'))
  const plugins = await buildPlugins()
  atEnd(plugins.remove)
  const operator = stopping(
    await startProgram(
      [join(plugins.bin, 'mintonce'), 'operator', `--kubeconfig=${place.kubeconfig}`, '--port=0'],
      {
        ready: /"event":"started"/,
        env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1' },
      },
    ),
  )
  // The second replica answers many waits with Busy, so that jobs must poll.
  const replicas = [
    stopping(await startEntry(api)),
    stopping(await startEntry(api, { MINTONCE_MAX_WAITS: '2' })),
  ]
  const origins = {
    replicas: stopping(await startLoadBalancer(replicas.map(({ port }) => port))).origin,
    worker: stopping(await workerd({ ...api, stop: async () => undefined })).origin,
  }

  /** All ServiceAccounts of the namespace `default` get the Role of the manual. */
  async function addTeam(namespace: string, server: DatabaseServer): Promise<DatabaseServer> {
    await place.createNamespace(namespace, server.endpoint)
    await place.createSet(namespace, 'orders', [{ name: 'report' }], { engine: server.endpoint.engine })
    const teams = [{ name: 'analysts', access: 'read', maxTTL: '8h' }]
    const path = `${setsIn(namespace)}/orders`
    await admin.change(path, ({ spec }) => Object.assign(spec, { teams }))
    const role = parse(/<<EOF\n(.*?)^EOF$/ms.exec(codeOf('#curl-team-role'))?.[1] ?? '')
    const metadata = { ...role.metadata, namespace }
    const roleRef = { apiGroup: RBAC, kind: 'Role', name: metadata.name }
    const subjects = [{ kind: 'Group', name: 'system:serviceaccounts:default' }]
    await plane.apply([
      { ...role, metadata },
      { apiVersion: `${RBAC}/v1`, kind: 'RoleBinding', metadata, roleRef, subjects },
    ])
    await eventually(
      'the team is applied',
      async () => (await admin.get(path)).status?.teams?.[0]?.state === 'Applied',
    )
    return server
  }
  const servers = {
    db: await addTeam('db', stopping(await startPostgresql('debian'))),
    maria: await addTeam('maria', stopping(await startMariadb())),
  }

  const tools = {
    KUBECACHEDIR: join(plane.folder, 'kubectl-cache'),
    KUBERC: 'off',
    PATH: [plugins.bin, dirname(plane.binaries.kubectl), process.env.PATH].join(delimiter),
  }

  /** Creates a ServiceAccount, and returns the environment of its jobs. */
  async function addPipeline(name: string, way: Way = 'replicas', namespace: keyof typeof servers = 'db') {
    await admin.create('/api/v1/namespaces/default/serviceaccounts', { metadata: { name } })
    const isDirect = way !== 'APIService'
    const TOKEN_FILE = join(plane.folder, `${name}.token`)
    await writeFile(
      TOKEN_FILE,
      await (isDirect ? api.tokenOf('default', name) : plane.tokenOf('default', name)),
    )
    const base = isDirect ? `${origins[way]}/apis/core.cozystack.io` : `${plane.url}/apis/${GROUP}`
    return {
      ...tools,
      API: `${base}/v1alpha1/namespaces/${namespace}/credentials`,
      CA: plane.caFile,
      TOKEN_FILE,
    }
  }

  return { ...place, api, operator, origins, servers, tools, addPipeline }
}
