/** Reads what tests poll for over one kept connection. Starting kubectl costs about twenty times the CPU time. */
import { openKubeconfig } from '../../../cli/shared/k8s/node-kubeconfig.ts'
import { KUBE_ORIGIN } from '../../../src/k8s/send.ts'
import type { Anything } from '../kube.ts'

/** The API path of each kind, by its singular name. */
const GROUPS: Readonly<Record<string, string>> = {
  pod: '/api/v1',
  secret: '/api/v1',
  deployment: '/apis/apps/v1',
  credential: '/apis/credentials.cozystack.io/v1alpha1',
  login: '/apis/delivery.credentials.cozystack.io/v1alpha1',
  cluster: '/apis/postgresql.cnpg.io/v1',
}

const ONE_OBJECT = /^(?:-n (?<namespace>\S+) )?(?<kind>[a-z]+)[ /](?<name>\w[\w.-]*)$/
const LIST = /^(?:-n (?<namespace>\S+) )?(?<kind>[a-z]+)s(?: -l (?<selector>\S+))?$/

let connection: ReturnType<typeof openKubeconfig> | undefined

/**
 * What `kubectl get LINE -o json` prints, except that the items of a list have no `kind` and `apiVersion`.
 * Returns undefined if the line has another form or kind, or if the request fails.
 */
export async function readDirectly(line: string): Promise<Anything> {
  const {
    namespace,
    kind = '',
    name,
    selector = '',
  } = (ONE_OBJECT.exec(line) ?? LIST.exec(line))?.groups ?? {}
  const group = GROUPS[kind]
  if (group === undefined) return undefined

  connection ??= openKubeconfig()
  const cluster = await connection
  const collection = `${KUBE_ORIGIN}${group}/namespaces/${namespace ?? cluster.namespace}/${kind}s`
  const url = name ? `${collection}/${name}` : `${collection}?labelSelector=${encodeURIComponent(selector)}`
  try {
    const response = await cluster.fetch(new Request(url))
    const text = await response.text()
    return response.ok ? JSON.parse(text, withoutManagedFields) : undefined
  } catch {
    return undefined
  }
}

const withoutManagedFields = (key: string, value: unknown) => (key === 'managedFields' ? undefined : value)
