/** An overlay with `namespace:` moves the ServiceAccounts away from the policies that name them. */
import { expect, test } from 'vitest'
import { shippedFiles } from '../../../support/control-plane/shipped.ts'
import { readObjects } from '../../../support/pages/page.ts'
import { answerTo, complaints } from './cases.ts'
import { createCluster, object } from './cluster.ts'

const files = (await shippedFiles()).filter((file) => file.startsWith('deploy/'))
const SHIPPED = (await Promise.all(files.map(readObjects))).flat()
const POLICIES = SHIPPED.filter((each) => each?.kind === 'ValidatingAdmissionPolicy')
const SERVICE_ACCOUNTS = SHIPPED.filter((each) => each?.kind === 'ServiceAccount')

function clusterWithServiceAccountsIn(namespace: string) {
  const cluster = createCluster('none')
  const moved = SERVICE_ACCOUNTS.map((each) => ({ ...each, metadata: { ...each.metadata, namespace } }))
  cluster.add(...POLICIES, ...moved)
  return cluster
}

test('every shipped policy that names a ServiceAccount gets an error', async () => {
  const naming = POLICIES.filter((policy) => JSON.stringify(policy).includes('system:serviceaccount:'))
  expect(naming.length).toBeGreaterThanOrEqual(10)
  expect(await complaints(clusterWithServiceAccountsIn('tools'))).toEqual(
    naming.map(({ metadata: { name } }) =>
      expect.stringMatching(
        `^error policies validatingadmissionpolicy/${name}: does not guard the ServiceAccount tools/mintonce.* => kubectl patch`,
      ),
    ),
  )
})

test('reports no error for the default namespace, or for an unrelated ServiceAccount of the same name', async () => {
  const cluster = clusterWithServiceAccountsIn('mintonce')
  cluster.add(object('v1', 'ServiceAccount', 'ci/mintonce'))
  // The ServiceAccount without pods looks like that of a worker.
  expect(await complaints(cluster)).toEqual([expect.stringMatching(/^skipped api .* --server/)])
})

test('when only the Login controller has moved, only its policies get an error, and none is reported as ok', async () => {
  const cluster = createCluster('apiserver')
  cluster.find('ServiceAccount', 'mintonce-logins').metadata.namespace = 'tools'
  const findings = (await cluster.examine()).filter(({ check }) => check === 'policies')
  expect(findings).toMatchObject([
    { level: 'error', object: 'validatingadmissionpolicy/mintonce-logins-secrets' },
    { level: 'error', object: 'validatingadmissionpolicy/mintonce-logins-workloads' },
    { level: 'error', object: 'validatingadmissionpolicy/mintonce-logins-rollouts' },
  ])
})

test('without permission to list ServiceAccounts, a missing policy is still found', async () => {
  const cluster = createCluster('apiserver')
  answerTo(cluster, /serviceaccounts$/, 403)
  cluster.remove('ValidatingAdmissionPolicy', 'mintonce-secrets')
  expect(await complaints(cluster)).toEqual([
    expect.stringMatching(/^error policies .*mintonce-secrets: is missing/),
    expect.stringMatching(/^skipped policies your permissions: you may not list serviceaccounts/),
  ])
})
