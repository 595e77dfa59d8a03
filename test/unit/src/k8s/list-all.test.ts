import { expect, test } from 'vitest'
import { ok } from '../../../../src/core/result.ts'
import type { KubeListOptions } from '../../../../src/k8s/kube.ts'
import { listAll } from '../../../../src/k8s/list-all.ts'
import { failed } from './scripted-fetch.ts'

test.each([
  [2, 'kube_expired', ok([1, 3])],
  [3, 'kube_expired', failed({ reason: 'kube_expired' })],
  [1, 'kube_timeout', failed({ reason: 'kube_timeout' })],
])('a second page that fails %i times with %s gives %j', async (times, reason, result) => {
  const failures = Array(times).fill(failed({ reason }))
  const list = async (options: KubeListOptions) =>
    options.continue ? (failures.pop() ?? ok({ items: [3] })) : ok({ items: [1, 2], continue: 'next' })
  expect(await listAll(list, {}, (item) => (item === 2 ? undefined : item))).toEqual(result)
})
