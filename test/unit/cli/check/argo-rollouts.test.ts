import { expect, test } from 'vitest'
import { check } from '../../../support/processes/check.ts'
import { login } from '../../../support/samples/login-cases.ts'

const template = { spec: { containers: [{ envFrom: [{ secretRef: { name: 'orders' } }] }] } }
const workloadRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'base' }

const rollout = (spec: object, namespace = 'shop') => ({
  apiVersion: 'argoproj.io/v1alpha1',
  kind: 'Rollout',
  metadata: { name: 'web', namespace },
  spec,
})
const deployment = (replicas: number) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'base', namespace: 'shop' },
  spec: { replicas, template },
})
const checkAll = (...items: readonly object[]) => check([JSON.stringify({ items })])

test.for<[string, ...object[]]>([
  ['two replicas', rollout({ replicas: 2, template })],
  ['replicas that are left to an autoscaler', rollout({ template })],
  ['a workloadRef to an idle Deployment', rollout({ replicas: 2, workloadRef }), deployment(0)],
  [
    'a workloadRef to a Deployment that Argo scales down',
    rollout({ replicas: 2, workloadRef: { ...workloadRef, scaleDown: 'progressively' } }),
    deployment(2),
  ],
  ['a workloadRef in another namespace', rollout({ replicas: 1, workloadRef }, 'blog'), deployment(2)],
])('accepts a Rollout with %s', async ([, ...objects]) => {
  const stdout = expect.stringMatching(/^0: Login "orders": ok: .*$/)
  expect(await checkAll(login(), ...objects)).toEqual({ code: 0, stdout, stderr: '' })
})

test.for<[string, ...object[]]>([
  ['rollout/web has one replica', rollout({ replicas: 1, template })],
  ['rollout/web has one replica', rollout({ replicas: 1, workloadRef }), deployment(0)],
  [
    'deployment/base holds the pod template of an Argo Rollout',
    rollout({ replicas: 2, workloadRef }),
    deployment(2),
  ],
])('warns that %s, and fails if a schedule would lock its pods out', async ([text, ...objects]) => {
  const message = expect.stringContaining(text)
  expect(await checkAll(login(), ...objects)).toMatchObject({ code: 0, stdout: message })
  const withOneAccount = login({ credentials: { names: ['db.a'] }, rotation: { schedule: '@daily' } })
  expect(await checkAll(withOneAccount, ...objects)).toMatchObject({ code: 1, stderr: message })
})
