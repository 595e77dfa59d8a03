import { expect, test } from 'vitest'
import {
  deployment,
  fetchOver,
  runInProcess,
  secret,
  toEnv,
} from '../../../support/in-memory/import-world.ts'
import type { Anything } from '../../../support/kube.ts'
import { HOST, importWith, PASSWORD, postgresql, role, SERVER, serverWith } from './findings.ts'

const FOUND = postgresql([role('app')], ['app'])
const OLD_SECRET = secret('shop', 'db', { password: PASSWORD })
const envFrom = (name: string) => [
  ...toEnv({ DB_HOST: HOST, DB_USER: 'app' }),
  { name: 'DB_PASSWORD', valueFrom: { secretKeyRef: { name, key: 'password' } } },
]

const rollout = (spec: object) => ({ kind: 'Rollout', metadata: { namespace: 'shop', name: 'store' }, spec })
const podWith = (secretName: string) => ({
  kind: 'Pod',
  metadata: {
    namespace: 'shop',
    name: 'store-5d8f-x',
    labels: { 'rollouts-pod-template-hash': '5d8f' },
    ownerReferences: [{ kind: 'ReplicaSet', name: 'store-5d8f', controller: true }],
  },
  spec: { containers: [{ name: 'main', env: envFrom(secretName) }] },
  status: { phase: 'Running', podIP: '10.244.0.7' },
})
const templateWith = (secretName: string): Anything => deployment('shop/web', { env: envFrom(secretName) })[0]
const referring = (replicas: number, kind = 'Deployment') =>
  rollout({ replicas, workloadRef: { kind, name: 'web' } })

test.for([
  ['its own template', rollout({ replicas: 2, template: templateWith('db').spec.template })],
  ['a workloadRef to a PodTemplate', referring(2, 'PodTemplate')],
] as const)('asks for a manual change of a Rollout with %s', async ([, store]) => {
  const { text } = await importWith(FOUND, [OLD_SECRET, store, podWith('db')])
  expect(text).toContain('Move shop/rollout/store manually, because import cannot patch a Rollout.')
})

test('patches the Deployment in workloadRef, and asks to promote the Rollout', async () => {
  const { text } = await importWith(FOUND, [OLD_SECRET, templateWith('db'), referring(2), podWith('db')])
  expect(text).toContain('patch deployment/web')
  expect(text).toContain('The change starts an update of the Argo Rollout shop/store. Promote it')
  expect(text).not.toContain('rollout status')
})

/** Imports with the old username, changes the template in workloadRef, and returns what `verify` then prints. */
async function verify(replicas: number, secretOfPod: string): Promise<string> {
  const before = [OLD_SECRET, templateWith('db'), referring(replicas), podWith('db')]
  const { folder, read } = await importWith(FOUND, before, ['--strategy=keep'])
  const applied = [...read('accountset.yaml'), ...read('logins.yaml')].map((object) => ({
    ...object,
    metadata: { ...object.metadata, generation: 1 },
    status: { conditions: [{ type: 'Ready', status: 'True', observedGeneration: 1 }] },
  }))
  const loginSecret = secret('shop', 'web-login', { username: 'app', password: 'minted-by-the-login' })
  const workloads = [templateWith('web-login'), referring(replicas), podWith(secretOfPod)]
  const { stdout, stderr } = await runInProcess(['import', 'verify', folder], {
    withServer: serverWith(FOUND, {
      readSessions: async () => [],
      compare: async () => ({ differences: [], skipped: [] }),
      canLogIn: async () => true,
    }),
    fetch: fetchOver([...SERVER, OLD_SECRET, loginSecret, ...applied, ...workloads]),
  })
  return `${stdout} ${stderr}`.replace(/\s+/g, ' ')
}

test('verify accepts a Rollout whose pods use the new Secret', async () => {
  expect(await verify(2, 'web-login')).toContain(
    'ok Every pod of shop/deployment/web uses the Secret shop/web-login.',
  )
})

test('verify reports the stable pods of a Rollout that has not been promoted', async () => {
  expect(await verify(2, 'db')).toContain(
    'started with the old credentials: store-5d8f-x. Promote the Argo Rollout store',
  )
})

test('verify reports that a rotation of the only account would lock out a single replica', async () => {
  expect(await verify(1, 'web-login')).toContain('because the Argo Rollout store has only one replica')
})
