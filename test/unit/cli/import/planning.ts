/** Plans the import of the user `app`, whose client is the Deployment shop/web. */
import { expect } from 'vitest'
import { deployment, toEnv } from '../../../support/in-memory/import-world.ts'
import type { Anything } from '../../../support/kube.ts'
import { HOST, importWith, PASSWORD, postgresql, role, serverWith } from './findings.ts'

export const FOUND = postgresql([role('app')], ['app'])
export const sessionFrom = (address: string) => ({ username: 'app', database: 'shop', address, count: 2 })
export const CONNECTED = { ...FOUND, sessions: [sessionFrom('10.244.0.7')] }
export const PATCH = 'patches/shop.deployment.web.yaml'
export const URL = `postgres://app:${PASSWORD}@${HOST}/shop`
export const VARIABLES = { DB_HOST: HOST, DB_USER: 'app', DB_PASSWORD: PASSWORD }

export const web = (variables: Record<string, string>, more: object = {}) =>
  deployment('shop/web', { env: toEnv(variables), ...more })
export const fromSecret = (name: string, key: string) => ({
  name,
  valueFrom: { secretKeyRef: { name: 'db', key } },
})
export const keysIn = ({ env }: Anything) =>
  Object.fromEntries(env.map(({ name, valueFrom }: Anything) => [name, valueFrom.secretKeyRef.key]))

export async function plan(objects: readonly object[], found = FOUND, flags: readonly string[] = []) {
  const withServer = serverWith(found, {
    checkPassword: async ({ username, password }) => username === 'app' && password === PASSWORD,
  })
  const result = await importWith(found, objects, flags, { withServer })
  expect([result.stdout, ...Object.values(result.files)].join()).not.toContain(PASSWORD)
  const { applications } = JSON.parse(result.files['import.json'] ?? '')
  const pod = result.read(PATCH)[0]?.spec.template.spec
  return {
    ...result,
    pod,
    keys: pod?.containers && keysIn(pod.containers[0]),
    strategy: applications[0]?.strategy,
    moved: applications.flatMap(({ namespace, workloads }: Anything) =>
      workloads.map((each: string) => `${namespace}/${each}`),
    ),
  }
}
