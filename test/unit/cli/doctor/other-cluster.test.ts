import { expect, test } from 'vitest'
import { complaints } from './cases.ts'
import { addAccountSet, createCluster } from './cluster.ts'

const OTHER_CLUSTER = { type: 'Ready', status: 'False', reason: 'OtherCluster', observedGeneration: 1 }
const TAKE_OVER =
  'kubectl -n db annotate --overwrite accountset orders credentials.cozystack.io/take-over=blue.1'

test.each([
  ['stops', { conditions: [OTHER_CLUSTER], cluster: { takeOver: 'blue.1' } }, /^error/, TAKE_OVER],
  ['goes on', { cluster: { takeOver: 'blue.1', isShared: true } }, /^warning/, TAKE_OVER],
  ['may not read its id', { conditions: [OTHER_CLUSTER] }, /^error/, 'mintonce:cluster-id'],
])('reports another holder of the users, if this cluster %s', async (_, status, level, remedy) => {
  const cluster = createCluster('apiserver')
  addAccountSet(cluster, 'db', status)
  const lines = (await complaints(cluster)).filter((line) => line.includes('another cluster holds'))
  expect(lines).toEqual([expect.stringMatching(level)])
  expect(lines[0]).toContain(remedy)
  expect(lines[0]).toContain('spec.server.clusterName')
})
