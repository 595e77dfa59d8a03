import type { Fetch } from '../../src/core/deps.ts'

/** An untyped Kubernetes object. */
// biome-ignore lint/suspicious/noExplicitAny: tests assert on responses field by field
export type Anything = any

/** API calls as the cluster administrator. Except for `find`, they throw unless the status is 2xx. */
export interface Admin {
  readonly create: (path: string, object: object) => Promise<Anything>
  readonly get: (path: string) => Promise<Anything>
  /** Undefined when the object is not there. */
  readonly find: (path: string) => Promise<Anything>
  /** Reads, changes and writes the object. Retries on a conflict. */
  readonly change: (path: string, change: (object: Anything) => void) => Promise<Anything>
  readonly remove: (path: string) => Promise<void>
}

const SERVER = 'https://kubernetes.default.svc'

export function adminOf(fetch: Fetch): Admin {
  async function send(method: string, path: string, body?: object): Promise<Response> {
    return fetch(
      new Request(`${SERVER}${path}`, {
        method,
        headers: { 'Content-Type': 'application/json' },
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      }),
    )
  }
  async function done(method: string, path: string, body?: object): Promise<Anything> {
    const response = await send(method, path, body)
    const text = await response.text()
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`)
    return JSON.parse(text)
  }
  const find = async (path: string) => {
    const response = await send('GET', path)
    if (response.status === 404) return undefined
    return response.json()
  }
  async function change(path: string, edit: (object: Anything) => void, tries = 5): Promise<Anything> {
    const object = await done('GET', path)
    edit(object)
    const response = await send('PUT', path, object)
    if (response.status === 409 && tries > 1) return change(path, edit, tries - 1)
    const text = await response.text()
    if (!response.ok) throw new Error(`PUT ${path}: ${response.status} ${text}`)
    return JSON.parse(text)
  }
  return {
    create: (path, object) => done('POST', path, object),
    get: (path) => done('GET', path),
    find,
    change,
    remove: async (path) => {
      await done('DELETE', path)
    },
  }
}

export const decode = (data: string | undefined): string => Buffer.from(data ?? '', 'base64').toString()

/**
 * The arguments of kubectl that apply its input. Server-side apply refuses unknown fields whatever `--validate` says.
 * With validation, kubectl would also parse OpenAPI documents, which takes most of its time.
 */
export const APPLY_INPUT = [
  'apply',
  '--server-side',
  '--force-conflicts',
  '--validate=false',
  '-f',
  '-',
] as const

/** Input for `kubectl apply`. A `List` would make kube-apiserver build its whole OpenAPI v2 document, and kubectl parse it. */
export const toDocuments = (manifests: string | readonly object[]): string =>
  typeof manifests === 'string' ? manifests : manifests.map((object) => JSON.stringify(object)).join('\n')
