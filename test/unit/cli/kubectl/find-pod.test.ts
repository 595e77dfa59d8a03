import { expect, test } from 'vitest'
import { findPod } from '../../../../cli/kubectl/tunnel/find-pod.ts'
import { toExchange } from '../../../../src/client/exchange.ts'
import { statusOf } from './fake-kubectl.ts'

const pod = (name: string, readySince: string | undefined, metadata = {}, phase = 'Running') => ({
  metadata: { name, ...metadata },
  spec: { containers: [{}, { ports: [{ name: 'sql', containerPort: 6432 }] }] },
  status: {
    phase,
    conditions: [
      { type: 'Ready', status: readySince ? 'True' : 'False', lastTransitionTime: readySince ?? '2020' },
    ],
  },
})

const labels = { app: 'db', role: 'primary' }
const service = (port: object, more = {}) => ({ spec: { selector: labels, ports: [port], ...more } })

const OBJECTS: Record<string, object> = {
  'api/v1/pods/one': pod('one', undefined),
  'api/v1/pods/pending': pod('pending', undefined, {}, 'Pending'),
  'api/v1/pods?labelSelector=app%3Ddb%2Crole%3Dprimary': {
    items: [
      pod('unready', undefined),
      pod('leaving', '2021', { deletionTimestamp: '2026' }),
      pod('new', '2025'),
      pod('old', '2024'),
    ],
  },
  'api/v1/pods?labelSelector=app%3Dnone': { items: [] },
  'api/v1/pods?labelSelector=': { items: [pod('any', '2024')] },
  'api/v1/services/db': service({ name: 'main', port: 5432, targetPort: 7432 }),
  'api/v1/services/named': service({ port: 5432, targetPort: 'sql' }),
  'api/v1/services/headless': service({ port: 5432, targetPort: 7432 }, { clusterIP: 'None' }),
  'api/v1/services/udp': service({ port: 5432, protocol: 'UDP' }),
  'api/v1/services/empty': service({ port: 5432 }, { selector: { app: 'none' } }),
  'api/v1/services/external': service({ port: 5432 }, { selector: undefined }),
  'api/v1/services/patroni': service({ name: 'sql', port: 5432 }, { selector: undefined }),
  'apis/discovery.k8s.io/v1/endpointslices?labelSelector=kubernetes.io%2Fservice-name%3Dpatroni': {
    items: [
      { metadata: { namespace: 'shop' }, ports: null, endpoints: null },
      {
        metadata: { namespace: 'shop' },
        ports: [
          { name: 'api', port: 8008 },
          { name: 'sql', port: 7432 },
        ],
        endpoints: [
          { addresses: ['192.0.2.1'] },
          { targetRef: { kind: 'Pod', name: 'a-standby' }, conditions: { ready: false } },
          { targetRef: { kind: 'Pod', name: 'a-stranger', namespace: 'other' } },
          { targetRef: { kind: 'Pod', name: 'one', namespace: 'shop' } },
        ],
      },
    ],
  },
  'apis/apps/v1/deployments/db': { spec: { selector: { matchLabels: labels } } },
  'apis/apps/v1/statefulsets/db': { spec: { selector: { matchLabels: labels } } },
  'apis/apps/v1/deployments/choosy': { spec: { selector: { matchLabels: labels, matchExpressions: [{}] } } },
}

async function fetch({ url }: Request) {
  const object = OBJECTS[url.replace(/^https:\/\/[^/]+\//, '').replace('namespaces/shop/', '')]
  return object ? Response.json(object) : statusOf(404, 'NotFound', 'not found')
}

async function find(target: string) {
  const [resource = '', port = ''] = target.split(':')
  const found = await findPod(
    { exchange: toExchange(fetch) },
    'shop',
    { resource, port },
    new AbortController().signal,
  )
  return found && `${found.name}:${found.port}`
}

test.each([
  ['one:5432', 'one:5432'],
  ['pod/one:sql', 'one:6432'],
  ['svc/db:5432', 'old:7432'],
  ['service/db:main', 'old:7432'],
  ['svc/named:5432', 'old:6432'],
  ['svc/headless:5432', 'old:5432'],
  ['svc/patroni:5432', 'one:7432'],
  ['deploy/db:5432', 'old:5432'],
  ['statefulset.apps/db:sql', 'old:6432'],
])('%s is %s', async (target, found) => {
  expect(await find(target)).toBe(found)
})

test.each([
  'pending:5432',
  'one:other',
  'svc/missing:5432',
  'svc/db:7432',
  'svc/udp:5432',
  'svc/empty:5432',
  'svc/external:5432',
  'deploy/choosy:5432',
  'job/db:5432',
])('%s is left to kubectl', async (target) => {
  expect(await find(target)).toBeUndefined()
})
