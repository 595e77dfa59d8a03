import { createApp } from '../../../src/app.ts'
import { readConfig } from '../../../src/config/config.ts'
import { noMetrics } from '../../../src/core/deps.ts'
import { sendOver } from '../../../src/k8s/send.ts'
import { createServices } from '../../../src/services.ts'
import type { Anything } from '../kube.ts'
import { type SyncCluster, TENANT } from './sync-cluster.ts'

interface Place {
  readonly sandbox: SyncCluster['sandbox']
  readonly way: Pick<SyncCluster['way'], 'fetch'>
  readonly services: Pick<SyncCluster['services'], 'deps'>
  readonly caller?: string
}

/** Calls the whole function as an administrator, named `caller`, in front of a test's sandbox. */
export async function callOver(
  { sandbox, way, services, caller = 'root' }: Place,
  method: string,
  path: string,
  namespace = TENANT,
  spec?: object,
): Promise<{ status: number; body: Anything; warning: string | null }> {
  sandbox.addToken('root', { username: caller, groups: ['system:masters'], audiences: ['mintonce'] })
  const app = createApp(
    createServices(await readConfig({}), {
      deps: { ...services.deps, metrics: noMetrics },
      kube: sendOver(way.fetch),
      getFor: () => () => Promise.reject(new Error('no issuer is configured')),
      instance: 'test',
    }),
  )
  const url = `http://mintonce.test/apis/core.cozystack.io/v1alpha1/namespaces/${namespace}/${path}`
  const answer = await app.request(url, {
    method,
    headers: { Authorization: 'Bearer root', ...(spec && { 'Content-Type': 'application/json' }) },
    ...(spec && { body: JSON.stringify({ spec }) }),
  })
  return { status: answer.status, body: await answer.json(), warning: answer.headers.get('warning') }
}
