/** A read-only Kubernetes API without mintonce, whose pages cost the same however many objects it has. */
import type { Fetch } from '../../../src/core/deps.ts'
import type { Anything } from '../kube.ts'

const rootOf = (apiVersion: string) => (apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`)
const pluralOf = (kind: string) => `${kind.toLowerCase()}s`

export function serveLists(objects: readonly Anything[]): Fetch {
  const documents = new Map<string, object>([['/version', { gitVersion: 'v1.34.3', minor: '34' }]])
  const groups: object[] = []
  for (const [apiVersion, served] of Map.groupBy(objects, (object) => String(object.apiVersion))) {
    const kinds = [...new Set(served.map(({ kind }) => kind))]
    const resources = kinds.map((kind) => ({ kind, name: pluralOf(kind), namespaced: true }))
    documents.set(rootOf(apiVersion), { resources })
    if (apiVersion !== 'v1')
      groups.push({ name: apiVersion.split('/')[0], preferredVersion: { groupVersion: apiVersion } })
  }
  documents.set('/apis', { groups })

  const lists = new Map<string, { readonly type: string; readonly items: string[] }>()
  for (const object of objects) {
    const { apiVersion, kind, metadata } = object
    const text = JSON.stringify(object)
    const selectors = ['', ...Object.entries(metadata.labels ?? {}).map((label) => label.join('='))]
    for (const scope of ['', `/namespaces/${metadata.namespace}`]) {
      for (const selector of selectors) {
        const key = `${rootOf(apiVersion)}${scope}/${pluralOf(kind)}?${selector}`
        const list = lists.get(key) ?? {
          type: `"apiVersion": "${apiVersion}", "kind": "${kind}List"`,
          items: [],
        }
        lists.set(key, list)
        list.items.push(text)
      }
    }
  }

  function answer({ pathname, searchParams }: URL): string | undefined {
    const list = lists.get(`${pathname}?${searchParams.get('labelSelector') ?? ''}`)
    if (!list) return JSON.stringify(documents.get(pathname))
    const from = Number(searchParams.get('continue'))
    const to = from + Number(searchParams.get('limit'))
    const metadata = JSON.stringify(to < list.items.length ? { continue: String(to) } : {})
    return `{${list.type}, "metadata": ${metadata}, "items": [${list.items.slice(from, to).join(',')}]}`
  }

  return async ({ url }) => {
    const text = answer(new URL(url))
    return new Response(text, { status: text === undefined ? 404 : 200 })
  }
}
