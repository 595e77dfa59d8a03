import { randomUUID } from 'node:crypto'
import { expect } from 'vitest'
import type { Fetch } from '../../../src/core/deps.ts'

export const MERGE_PATCH = 'application/merge-patch+json'

export function clientOf(fetch: Fetch) {
  async function send(method: string, path: string, sent?: unknown, type = 'application/json') {
    const body = typeof sent === 'string' ? sent : JSON.stringify(sent)
    const init = { method, body, headers: { accept: 'application/json', 'content-type': type } }
    const response = await fetch(new Request(`https://kubernetes.default.svc${path}`, init))
    const isJson = response.headers.get('content-type')?.includes('json')
    const text = await response.text()
    return { code: response.status, body: isJson ? JSON.parse(text) : text }
  }
  const succeeding =
    (method: string, code: number) => async (path: string, sent?: unknown, type?: string) => {
      const answer = await send(method, path, sent, type)
      expect(answer.code, answer.body.message).toBe(code)
      return answer.body
    }
  const get = succeeding('GET', 200)
  return {
    send,
    get,
    post: succeeding('POST', 201),
    put: succeeding('PUT', 200),
    patch: succeeding('PATCH', 200),
    remove: succeeding('DELETE', 200),
    names: async (path: string) => namesIn(await get(path)),
    /** The code, and for a refusal its first invalid field or else its reason. */
    async outcome(...request: Parameters<typeof send>) {
      const { code, body } = await send(...request)
      const why = code === 422 ? body.details.causes?.[0].field : code >= 400 && body.reason
      return why ? `${code} ${why}` : `${code}`
    },
  }
}

export const namesIn = ({ items }: { items: { metadata: { name: string } }[] }) =>
  items.map(({ metadata }) => metadata.name)

export interface KubeApi {
  readonly admin: Fetch
  /** Calls as a user who is in no group. */
  readonly as: (username: string) => Fetch
  readonly stop?: () => Promise<void>
}

/** Creates a namespace for one test. Returns an administrator's client, and the paths in the namespace. */
export async function openNamespace(api: KubeApi) {
  const namespace = `test-${randomUUID()}`
  const admin = clientOf(api.admin)
  await admin.post('/api/v1/namespaces', { metadata: { name: namespace } })
  const path = (root: string, plural: string) => `${root}/namespaces/${namespace}/${plural}`
  return {
    ...admin,
    namespace,
    path,
    ann: clientOf(api.as('ann')),
    secrets: path('/api/v1', 'secrets'),
    releases: path('/apis/helm.toolkit.fluxcd.io/v2', 'helmreleases'),
  }
}

export type Open = () => ReturnType<typeof openNamespace>

export const secret = (name: string, metadata: object = {}, more: object = {}) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  type: 'kubernetes.io/basic-auth',
  metadata: { name, ...metadata },
  data: { username: btoa('web') },
  ...more,
})

export const release = (name: string, metadata: object = {}) => ({
  apiVersion: 'helm.toolkit.fluxcd.io/v2',
  kind: 'HelmRelease',
  metadata: { name, ...metadata },
  spec: {
    interval: '5m',
    chartRef: { kind: 'OCIRepository', name: 'x' },
    values: { 'a/b~c': 1, list: ['a'] },
  },
})
