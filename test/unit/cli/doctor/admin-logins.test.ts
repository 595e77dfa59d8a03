import { globSync } from 'node:fs'
import { expect, test } from 'vitest'
import { readObjects } from '../../../support/pages/page.ts'
import { ROOT } from '../../../support/root.ts'
import { adminLogin } from '../../../support/samples/admin-login.ts'
import { answerTo, complaints } from './cases.ts'
import { type Cluster, createCluster } from './cluster.ts'

async function clusterWith(pattern: string): Promise<Cluster> {
  const cluster = createCluster('none')
  const files = globSync(`examples/${pattern}.yaml`, { cwd: ROOT })
  expect(files).not.toEqual([])
  for (const file of files) cluster.add(...(await readObjects(file)))
  return cluster
}

async function withAdminLogin(pattern = 'getting-started/*', name = 'orders-admin'): Promise<Cluster> {
  const cluster = await clusterWith(pattern)
  cluster.add(...adminLogin(name))
  return cluster
}

/** CloudNativePG applies each new password of the admin user, so the Login is harmless. */
async function withManagedAdminUser(): Promise<Cluster> {
  const cluster = await withAdminLogin()
  cluster.add({
    apiVersion: 'postgresql.cnpg.io/v1',
    kind: 'Cluster',
    metadata: { name: 'orders', namespace: 'db' },
    spec: { managed: { roles: [{ name: 'postgres', passwordSecret: { name: 'orders-admin.account' } }] } },
  })
  return cluster
}

const adviceFor = async (cluster: Cluster, namespace?: string) =>
  (await complaints(cluster, namespace)).filter((line) => line.includes('delete login'))

test.each([
  ['getting-started/*', 'orders-admin'],
  ['wordpress/*', 'blog-admin'],
])('explains how to detach an admin Login beside %s', async (pattern, name) => {
  expect(await adviceFor(await withAdminLogin(pattern, name))).toEqual([
    expect.stringMatching(
      `^warning account-sets login/${name} in db: .* => kubectl -n db label secret ${name} `,
    ),
  ])
})

test.each(['getting-started/*', 'wordpress/*'])('finds nothing to detach in %s', async (pattern) =>
  expect(await adviceFor(await clusterWith(pattern))).toEqual([]),
)

test('finds nothing to detach if a database operator applies the password', async () => {
  expect(await adviceFor(await withManagedAdminUser())).toEqual([])
})

test('warns while the account Secret is pruned, because recreating it overwrites the password', async () => {
  const cluster = await withAdminLogin()
  cluster.remove('Secret', 'orders-admin.account')
  expect(await adviceFor(cluster)).toHaveLength(1)
})

test('does not advise deleting an account Secret whose consumers it cannot list', async () => {
  const cluster = await withManagedAdminUser()
  // With CloudNativePG, no workload reads the delivered Secret.
  cluster.remove('StatefulSet', 'orders')
  answerTo(cluster, /clusters$/, 403)
  expect(await adviceFor(cluster)).toEqual([])
})

test.each([
  ['that an AccountSet manages', { names: ['orders.web-a'] }],
  ['in a namespace that it has not read', { namespace: 'other', names: ['admin'] }],
])('does not advise deleting an account %s', async (_, credentials) => {
  const cluster = await withAdminLogin()
  cluster.find('Login', 'orders-admin').spec.credentials = credentials
  expect(await adviceFor(cluster, 'db')).toEqual([])
})
