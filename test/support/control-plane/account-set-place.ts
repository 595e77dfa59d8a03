/** A real API server with mintonce behind it, and the operator's shipped rights and policies. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { createClient } from '../../../src/client/client.ts'
import { ACCOUNT_SET_API_VERSION } from '../../../src/k8s/crds/account-set.ts'
import { KUBE_ORIGIN } from '../../../src/k8s/send.ts'
import { adminOf } from '../kube.ts'
import { GROUP, startAggregated } from './aggregated.ts'
import { build } from './shipped.ts'
import type { ControlPlane } from './start.ts'

export type AccountSetPlace = Awaited<ReturnType<typeof startAccountSetPlace>>

export const setsIn = (namespace: string): string =>
  `/apis/${ACCOUNT_SET_API_VERSION}/namespaces/${namespace}/accountsets`

/** Returns the operator's kubeconfig. */
export async function installOperator(plane: ControlPlane): Promise<string> {
  await plane.apply(await build('deploy/operator', plane))
  await plane.kubectl(['wait', '--for=condition=Established', 'crd', '--all'])
  const name = 'mintonce-operator'
  const config = {
    clusters: [{ name, cluster: { server: plane.url, 'certificate-authority': plane.caFile } }],
    users: [{ name, user: { token: await plane.tokenOf('mintonce', name) } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    'current-context': name,
  }
  const file = join(plane.folder, `${name}.kubeconfig`)
  await writeFile(file, JSON.stringify(config))
  return file
}

export async function startAccountSetPlace(settingsFor?: Parameters<typeof startAggregated>[0]) {
  const { plane, api, entry, stop } = await startAggregated(settingsFor)
  const kubeconfig = await installOperator(plane).catch(async (error) => {
    await stop()
    throw error
  })
  const admin = adminOf(plane.adminFetch)

  async function countRequests(verbs: string, resources = 'accountsets|secrets'): Promise<number> {
    const metrics = await (await plane.adminFetch(new Request(`${KUBE_ORIGIN}/metrics`))).text()
    const pattern = `^apiserver_request_total\\{.*resource="(${resources})".*verb="(${verbs})".*`
    const lines = metrics.match(new RegExp(pattern, 'gm')) ?? []
    return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0)
  }

  return {
    plane,
    api,
    entry,
    admin,
    kubeconfig,
    stop,
    mintonce: createClient({ baseUrl: KUBE_ORIGIN, fetch: plane.adminFetch, group: GROUP }),

    /** With the Secrets `admin` and `ca` for this server. */
    async createNamespace(
      namespace: string,
      { engine, username, password, host, port, database, tls }: Endpoint,
    ): Promise<void> {
      await admin.create('/api/v1/namespaces', { metadata: { name: namespace } })
      const secrets = {
        admin: { uri: `${engine}://${username}:${password}@${host}:${port}/${database}` },
        ca: { 'ca.crt': tls.ca },
      }
      for (const [name, stringData] of Object.entries(secrets))
        await admin.create(`/api/v1/namespaces/${namespace}/secrets`, { metadata: { name }, stringData })
    },

    createSet: (namespace: string, name: string, accounts: readonly object[], server = {}) =>
      admin.create(setsIn(namespace), {
        apiVersion: ACCOUNT_SET_API_VERSION,
        kind: 'AccountSet',
        metadata: { name },
        spec: {
          server: { engine: 'postgresql', adminSecret: 'admin', tls: { caSecret: 'ca' }, ...server },
          accounts,
        },
      }),

    /** The writes to AccountSets and Secrets that the API server has answered, even if they changed nothing. */
    countWrites: () => countRequests('POST|PUT|PATCH|DELETE'),
    /** Each resync reads the admin Secret. */
    countSecretReads: () => countRequests('GET', 'secrets'),
  }
}
