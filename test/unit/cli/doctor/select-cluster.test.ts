import { expect, test } from 'vitest'
import { selectCluster } from '../../../../cli/doctor/select-cluster.ts'

test('a remedy runs as the impersonated user', () => {
  const cluster = {
    path: undefined,
    context: undefined,
    impersonate: { as: 'jane doe', 'as-groups': ['dba'] },
  }
  expect(selectCluster(cluster, 'kubectl get pods && helm list')).toBe(
    "kubectl --as 'jane doe' --as-group dba get pods && helm --kube-as-user 'jane doe' --kube-as-group dba list",
  )
})
