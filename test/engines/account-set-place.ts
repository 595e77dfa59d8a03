/** A real API server with mintonce behind it and the operator's shipped rights, and one PostgreSQL. */
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import pg from 'pg'
import { createClient } from '../../src/client/client.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import { ACCOUNT_SET_API_VERSION } from '../../src/operator/account-set.ts'
import { GROUP, startAggregated } from '../support/control-plane/aggregated.ts'
import { build } from '../support/control-plane/shipped.ts'
import { adminOf } from '../support/kube.ts'
import { startPostgres } from './postgres.ts'

export type AccountSetPlace = Awaited<ReturnType<typeof startAccountSetPlace>>

export async function startAccountSetPlace() {
  const postgres = await startPostgres()
  const aggregated = await startAggregated().catch(async (error) => {
    await postgres.stop()
    throw error
  })
  const stop = () => aggregated.stop().finally(postgres.stop)
  try {
    const { plane } = aggregated
    await plane.apply(await build('deploy/operator', plane))
    await plane.kubectl(['wait', '--for=condition=Established', 'crd', '--all'])
    const kubeconfig = join(plane.folder, 'operator.kubeconfig')
    const name = 'mintonce-operator'
    const config = {
      clusters: [{ name, cluster: { server: plane.url, 'certificate-authority': plane.caFile } }],
      users: [{ name, user: { token: await plane.tokenOf('mintonce', name) } }],
      contexts: [{ name, context: { cluster: name, user: name } }],
      'current-context': name,
    }
    await writeFile(kubeconfig, JSON.stringify(config))

    const adminPassword = randomBytes(16).toString('hex')
    await postgres.asAdmin(`
      CREATE ROLE keeper LOGIN CREATEROLE PASSWORD '${adminPassword}' IN ROLE pg_signal_backend, pg_read_all_stats;
      CREATE ROLE app ADMIN keeper;`)
    const admin = adminOf(plane.adminFetch)
    const setsIn = (namespace: string) =>
      `/apis/${ACCOUNT_SET_API_VERSION}/namespaces/${namespace}/accountsets`

    return {
      plane,
      postgres,
      admin,
      adminPassword,
      kubeconfig,
      stop,
      setsIn,
      mintonce: createClient({ baseUrl: KUBE_ORIGIN, fetch: plane.adminFetch, group: GROUP }),
      /** With the admin Secret. */
      async createNamespace(namespace: string): Promise<void> {
        await admin.create('/api/v1/namespaces', { metadata: { name: namespace } })
        const uri = `postgresql://keeper:${adminPassword}@127.0.0.1:${postgres.port}/postgres`
        await admin.create(`/api/v1/namespaces/${namespace}/secrets`, {
          metadata: { name: 'admin' },
          stringData: { uri },
        })
      },
      createSet: (namespace: string, name: string, accounts: readonly object[], server = {}) =>
        admin.create(setsIn(namespace), {
          apiVersion: ACCOUNT_SET_API_VERSION,
          kind: 'AccountSet',
          metadata: { name },
          spec: {
            server: { engine: 'postgresql', adminSecret: 'admin', tls: { mode: 'disable' }, ...server },
            accounts,
          },
        }),
      /** Rejects if the login is refused. */
      async connect(user: string, password: string): Promise<pg.Client> {
        const client = new pg.Client({
          host: '127.0.0.1',
          port: postgres.port,
          database: 'postgres',
          user,
          password,
        })
        // A revoke ends the session.
        client.on('error', () => undefined)
        await client.connect()
        return client
      },
    }
  } catch (error) {
    await stop()
    throw error
  }
}
