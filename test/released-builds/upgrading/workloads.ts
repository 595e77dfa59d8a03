/** Workloads that use the Secret of an application, and have its name. The cluster has no node. */
import { loaderOf } from '../../support/fixtures.ts'
import type { Application } from './site.ts'

function createTemplate(name: string, fields: object) {
  const env = [{ name: 'DATABASE_URL', valueFrom: { secretKeyRef: { name, key: 'uri' } } }]
  const containers = [{ name, image: `registry.example.org/${name}`, env }]
  return { metadata: { labels: { app: name } }, spec: { containers, ...fields } }
}

/** Creates a Job with a running pod. */
export async function startJob({ cluster: { admin }, name }: Application): Promise<void> {
  const template = createTemplate(name, { restartPolicy: 'Never' })
  const { apiVersion, kind, metadata } = await admin.create('/apis/batch/v1/namespaces/shop/jobs', {
    metadata: { name },
    spec: { template },
  })
  const ownerReferences = [{ apiVersion, kind, name, uid: metadata.uid, controller: true }]
  const now = new Date().toISOString()
  await loaderOf(admin)({
    kind: 'Pod',
    metadata: { name, namespace: 'shop', ownerReferences },
    spec: template.spec,
    status: {
      phase: 'Running',
      conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: now }],
      containerStatuses: [{ name, ready: true, state: { running: { startedAt: now } } }],
    },
  })
}

/** Creates a Deployment that never gets a pod, because its ServiceAccount does not exist. */
export async function createRejectedDeployment({ cluster: { admin }, name }: Application): Promise<void> {
  const template = createTemplate(name, { serviceAccountName: 'missing' })
  await admin.create('/apis/apps/v1/namespaces/shop/deployments', {
    metadata: { name },
    spec: { selector: { matchLabels: template.metadata.labels }, template },
  })
}
