import { describe } from 'vitest'
import { check, set } from './cases.ts'
import { type Cluster, object } from './cluster.ts'

/** Makes the application's Deployment the template of a Rollout. */
function addRollout(cluster: Cluster, replicas: number): void {
  const { metadata, spec } = cluster.find('Deployment', 'orders')
  set(spec, { replicas: 0 })
  const workloadRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: metadata.name }
  cluster.add(
    object('argoproj.io/v1alpha1', 'Rollout', `${metadata.namespace}/web`, {
      spec: { replicas, workloadRef },
    }),
  )
}

const removePolicy = (cluster: Cluster) =>
  cluster.remove('ValidatingAdmissionPolicy', 'mintonce-logins-rollouts')

describe('Argo Rollouts', () =>
  check('apiserver', [
    ['accepts two replicas', (cluster) => addRollout(cluster, 2)],
    [
      'warns about one replica',
      (cluster) => addRollout(cluster, 1),
      /^warning logins .* rollout\/web has one replica/,
    ],
    ['reports a missing policy', removePolicy, /^error policies .*mintonce-logins-rollouts: is missing/],
  ]))
