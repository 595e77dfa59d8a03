/** What a team keeps in Git for one application. `id` names its namespace, its database and the role that owns it. */

import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { ACCOUNT_SET_API_VERSION } from '../../../src/k8s/crds/account-set.ts'
import type { Anything } from '../../support/kube.ts'
import { FINALIZER, IMAGE } from './kubelet.ts'
import { ADMIN_PASSWORD } from './site.ts'

export type Manifests = Partial<Record<'admin' | 'set' | 'login' | 'deployment', Anything>>

export function createManifests(id: string, { engine, host, port }: Endpoint): Manifests {
  const object = (apiVersion: string, kind: string, name = 'orders') => ({
    apiVersion,
    kind,
    metadata: { namespace: id, name },
  })
  const env = [{ name: 'DATABASE_URL', valueFrom: { secretKeyRef: { name: 'orders', key: 'uri' } } }]
  const labels = { app: 'orders' }
  return {
    admin: {
      ...object('v1', 'Secret', 'admin'),
      stringData: { username: 'mintonce', password: ADMIN_PASSWORD, host, port: String(port), dbname: id },
    },
    set: {
      ...object(ACCOUNT_SET_API_VERSION, 'AccountSet'),
      spec: {
        server: { engine, adminSecret: 'admin', tls: { mode: 'require' } },
        accounts: [{ name: 'web', username: `${id}-web`, access: 'owner', deliverTo: `${id}/orders` }],
        teams: [{ name: 'analysts', access: 'read', maxTTL: '1h' }],
      },
    },
    login: {
      ...object(ACCOUNT_SET_API_VERSION, 'Login'),
      spec: { credentials: { namespace: id, names: ['orders.web-a', 'orders.web-b'] } },
    },
    deployment: {
      ...object('apps/v1', 'Deployment'),
      spec: {
        replicas: 2,
        selector: { matchLabels: labels },
        template: {
          metadata: { labels, finalizers: [FINALIZER] },
          spec: { containers: [{ name: 'app', image: IMAGE, env }] },
        },
      },
    },
  }
}

export const pathOf = ({ apiVersion, kind, metadata: { namespace, name } }: Anything): string =>
  `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}/namespaces/${namespace}/${kind.toLowerCase()}s/${name}`
