import { globSync } from 'node:fs'
import { expect, test } from 'vitest'
import { readObjects } from '../../../support/pages/page.ts'
import { ROOT } from '../../../support/root.ts'
import { answerTo, complaints } from './cases.ts'
import { type Cluster, createCluster } from './cluster.ts'

async function clusterWith(pattern: string): Promise<Cluster> {
  const cluster = createCluster('none')
  const files = globSync(`examples/${pattern}.yaml`, { cwd: ROOT })
  expect(files).not.toEqual([])
  for (const file of files) cluster.add(...(await readObjects(file)))
  return cluster
}

const adviceFor = async (cluster: Cluster, namespace?: string) =>
  (await complaints(cluster, namespace)).filter((line) => line.includes('delete login'))

test.each([
  ['quick-start/*', 'orders-admin'],
  ['account-sets/empty-postgresql/*', 'orders-admin'],
  ['account-sets/empty-mariadb/*', 'blog-admin'],
])('explains how to detach the admin Login of %s', async (pattern, name) => {
  expect(await adviceFor(await clusterWith(pattern))).toEqual([
    expect.stringMatching(
      `^warning account-sets login/${name} in db: .* => kubectl -n db label secret ${name} `,
    ),
  ])
})

test.each(['getting-started/*', 'wordpress/*', 'account-sets/cloudnative-pg'])(
  'finds nothing to detach in %s',
  async (pattern) => expect(await adviceFor(await clusterWith(pattern))).toEqual([]),
)

test('warns while the account Secret is pruned, because recreating it overwrites the password', async () => {
  const cluster = await clusterWith('quick-start/*')
  cluster.remove('Secret', 'orders-admin.account')
  expect(await adviceFor(cluster)).toHaveLength(1)
})

test('does not advise deleting an account Secret whose consumers it cannot list', async () => {
  const cluster = answerTo(await clusterWith('account-sets/cloudnative-pg'), /clusters$/, 403)
  expect(await adviceFor(cluster)).toEqual([])
})

test.each([
  ['that an AccountSet manages', { names: ['orders.web-a'] }],
  ['in a namespace that it has not read', { namespace: 'other', names: ['admin'] }],
])('does not advise deleting an account %s', async (_, credentials) => {
  const cluster = await clusterWith('quick-start/*')
  cluster.find('Login', 'orders-admin').spec.credentials = credentials
  expect(await adviceFor(cluster, 'db')).toEqual([])
})
