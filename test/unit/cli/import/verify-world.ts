/** A cluster in memory in which an import has come as far as its last step. */
import { expect } from 'vitest'
import type { CheckPassword } from '../../../../cli/import/credentials.ts'
import type { Sessions } from '../../../../cli/import/findings.ts'
import type { Difference } from '../../../../cli/import/server.ts'
import type { ImportServices } from '../../../../cli/import/services.ts'
import {
  deployment,
  fetchOver,
  runInProcess,
  secret,
  toEnv,
} from '../../../support/in-memory/import-world.ts'
import type { Anything } from '../../../support/kube.ts'
import { HOST, importWith, PASSWORD, postgresql, role, SERVER, serverWith } from './findings.ts'

export const FOUND = postgresql([role('app')], ['app'])
export const NEW_PASSWORD = 'minted-by-the-login'
export const fromSecret = (name: string, secretName: string, key: string) => ({
  name,
  valueFrom: { secretKeyRef: { name: secretName, key } },
})
export const OLD_ENV = [
  ...toEnv({ DB_HOST: HOST, DB_USER: 'app' }),
  fromSecret('DB_PASSWORD', 'db', 'password'),
]
export const NEW_ENV = [
  ...toEnv({ DB_HOST: HOST }),
  fromSecret('DB_USER', 'web-login', 'username'),
  fromSecret('DB_PASSWORD', 'web-login', 'password'),
]
const OLD_SECRET = secret('shop', 'db', { password: PASSWORD })

export const asReady = (object: Anything) => ({
  ...object,
  metadata: { ...object.metadata, generation: 1 },
  status: { conditions: [{ type: 'Ready', status: 'True', observedGeneration: 1 }] },
})

/** The state after the import's steps, except the last. A test changes it before it runs a command. */
export async function afterDeploying(found = FOUND, flags: readonly string[] = []) {
  const { folder, read } = await importWith(
    found,
    [OLD_SECRET, ...deployment('shop/web', { env: OLD_ENV })],
    flags,
  )
  const [web, pod] = deployment('shop/web', { env: NEW_ENV }) as Anything[]
  const applied = [...read('accountset.yaml'), ...read('logins.yaml')].map(asReady)
  const world = {
    folder,
    checkPassword: (async ({ password }) => password === PASSWORD) as CheckPassword,
    web,
    pod,
    objects: [
      ...SERVER,
      OLD_SECRET,
      secret('shop', 'web-login', { username: 'web-a', password: NEW_PASSWORD }),
      web,
      pod,
      ...applied,
    ] as Anything[],
    sessions: [] as Sessions[],
    differences: [] as Difference[],
    revoked: [] as string[],
    forbidden: undefined as RegExp | undefined,
    sleeps: 0,
    /** Runs whenever the command waits. */
    meanwhile: () => undefined as unknown,
    async run(...args: readonly string[]) {
      const [name = '', ...more] = args
      const withServer = serverWith(found, {
        checkPassword: world.checkPassword,
        readSessions: async () => world.sessions,
        compare: async () => ({ differences: world.differences, skipped: [] }),
        canLogIn: async () => world.revoked.length === 0,
      })
      const revoke = async ({ name }: { name: string }) => ({ ok: world.revoked.push(name) > 0 })
      let now = 0
      const { code, stdout, stderr } = await runInProcess(['import', name, world.folder, ...more], {
        withServer,
        fetch: (request) => fetchOver(world.objects, world.forbidden)(request),
        mintonce: { revoke } as unknown as ImportServices['mintonce'],
        now: () => now,
        async sleep(milliseconds) {
          now += milliseconds
          world.sleeps++
          world.meanwhile()
        },
      })
      const text = `${stdout} ${stderr}`.replace(/\s+/g, ' ').replaceAll(folder, 'shop')
      for (const password of [PASSWORD, NEW_PASSWORD]) expect(text).not.toContain(password)
      return { code, text, stdout, ids: [...text.matchAll(/\[([-\w]+:\S+)\]/g)].map(([, id]) => id) }
    },
  }
  return world
}

export type World = Awaited<ReturnType<typeof afterDeploying>>

export const sessionFrom = (address: string, isIdle = false): Sessions => ({
  username: 'app',
  database: 'shop',
  address,
  count: 1,
  isIdle,
})
export const oldPod = (): Anything => ({
  ...deployment('shop/web', { env: OLD_ENV }, { podIP: '10.244.0.6' })[1],
})
export const setEnv = ({ web }: World, env: readonly object[]) =>
  Object.assign(web.spec.template.spec.containers[0], { env })
export const remove = (world: World, kind: string, name: string) =>
  Object.assign(world, {
    objects: world.objects.filter((each) => each.kind !== kind || each.metadata.name !== name),
  })

export const ONLY_PASSWORD = {
  containers: [{ name: 'main', env: [fromSecret('PGPASSWORD', 'db', 'password')] }],
}
export const ownedBy = (kind: string, name: string) => ({
  namespace: 'shop',
  name,
  ownerReferences: [{ kind, name, controller: true }],
})
export const workflowPod = (name: string, spec: object = ONLY_PASSWORD) => ({
  kind: 'Pod',
  metadata: ownedBy('Workflow', name),
  spec,
  status: { phase: 'Succeeded' },
})
