import { expect, test } from 'vitest'
import { readObjects } from '../../../support/pages/page.ts'
import { answerTo, complaints } from './cases.ts'
import { createCluster, object } from './cluster.ts'

const [ACCOUNT_SET] = await readObjects('examples/getting-started/orders.yaml')

function clusterWith(clientHost: string) {
  const cluster = createCluster('none')
  cluster.add(
    ACCOUNT_SET,
    object('v1', 'Service', 'db/pooler', { spec: { ports: [{ port: 6432 }] } }),
    object('v1', 'Service', 'db/headless', { spec: { clusterIP: 'None' } }),
    object('v1', 'Service', 'db/alias', { spec: { type: 'ExternalName' } }),
    object('v1', 'ConfigMap', 'kube-system/coredns', { data: { Corefile: 'kubernetes cozy.local {' } }),
  )
  cluster.find('AccountSet', 'orders').spec.server.clientHost = clientHost
  return cluster
}

const findingsFor = async (clientHost: string) =>
  (await complaints(clusterWith(clientHost))).filter((line) => /cannot connect|crashed/.test(line))

test.each([
  ['poolr', 'db/poolr does not exist'],
  ['poolr:6432', 'db/poolr does not exist'],
  ['pooler.bd.svc', 'bd/pooler does not exist'],
  ['Poolr.db.svc.cluster.local', 'db/poolr does not exist'],
  ['poolr.db.svc.cozy.local', 'db/poolr does not exist'],
  ['pooler:6423', 'db/pooler has no port 6423'],
  ['pooler.db:6423', 'db/pooler has no port 6423'],
])('warns about the clientHost %s', async (clientHost, problem) => {
  expect(await findingsFor(clientHost)).toEqual([
    expect.stringMatching(`^warning account-sets .* ${problem}`),
  ])
})

test.each([
  'pooler:6432',
  'headless:6432',
  'alias:6432',
  'example.org',
  'other.db.svc.clusterset.local',
  'localhost:6432',
  '[::1]:6432',
  'pooler:99999',
])('reports no Service for the clientHost %s', async (clientHost) => {
  expect(await findingsFor(clientHost)).toEqual([])
})

test('skips the check without permission to read the Service', async () => {
  const cluster = answerTo(clusterWith('poolr'), /services\/poolr$/, 403)
  expect(await complaints(cluster)).toContainEqual(expect.stringMatching(/^skipped account-sets .*services/))
})
