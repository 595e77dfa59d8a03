/** Read-only access to a cluster for `doctor` and `import`: GETs and access reviews. */

import type * as k8s from '@kubernetes/client-node'
import type { Fetch } from '../../../core/deps.ts'
import { parseJson } from '../../../core/json.ts'
import { ExplainedError } from '../../../core/message.ts'
import { CallError, describeError } from '../../../k8s/client/call-error.ts'
import { METADATA_LIST, readPages, readPath } from '../../../k8s/client/responses.ts'
import type { AccountSet } from '../../../k8s/crds/account-set.ts'
import type { Login } from '../../../k8s/crds/login.ts'
import { joinPath, toScopeSegments } from '../../../k8s/names.ts'
import type { ApplicationDefinition, HelmRelease, StoredSecret } from '../../../k8s/objects.ts'

export interface KnativeService {
  readonly metadata?: k8s.V1ObjectMeta
  readonly spec?: { readonly template: k8s.V1PodTemplateSpec }
  readonly status?: { readonly conditions?: readonly k8s.V1Condition[] }
}

/** Times are typed as Date, but arrive as text: read them with `age`. */
interface Kinds {
  'v1/configmaps': k8s.V1ConfigMap
  'v1/pods': k8s.V1Pod
  'v1/secrets': StoredSecret
  'v1/services': k8s.V1Service
  'apps/v1/daemonsets': k8s.V1DaemonSet
  'apps/v1/deployments': k8s.V1Deployment
  'batch/v1/cronjobs': k8s.V1CronJob
  'admissionregistration.k8s.io/v1/mutatingwebhookconfigurations': k8s.V1MutatingWebhookConfiguration
  'admissionregistration.k8s.io/v1/validatingwebhookconfigurations': k8s.V1ValidatingWebhookConfiguration
  'admissionregistration.k8s.io/v1/validatingadmissionpolicies': k8s.V1ValidatingAdmissionPolicy
  'admissionregistration.k8s.io/v1/validatingadmissionpolicybindings': k8s.V1ValidatingAdmissionPolicyBinding
  'apiregistration.k8s.io/v1/apiservices': k8s.V1APIService
  'discovery.k8s.io/v1/endpointslices': k8s.V1EndpointSlice
  'networking.k8s.io/v1/networkpolicies': k8s.V1NetworkPolicy
  'cozystack.io/v1alpha1/applicationdefinitions': ApplicationDefinition
  'helm.toolkit.fluxcd.io/v2/helmreleases': HelmRelease
  'serving.knative.dev/v1/services': KnativeService
  'delivery.credentials.cozystack.io/v1alpha1/logins': Login
  'delivery.credentials.cozystack.io/v1alpha1/accountsets': AccountSet
}
type Kind<K> = K extends keyof Kinds ? Kinds[K] : k8s.KubernetesObject

/** A call failed. `permission` is what the user lacks, if that was the reason. */
export class ReadError extends ExplainedError {
  readonly status: number | undefined
  readonly permission: string | undefined
  constructor(message: string, status?: number, permission?: string) {
    super(message)
    this.status = status
    this.permission = status === 403 ? permission : undefined
  }
}

export const age = (time: Date | string | undefined): number => Date.now() - new Date(time ?? 0).getTime()

/** Undefined for what does not exist. `permission` describes the call. */
async function orReadError<T>(permission: string, work: Promise<T>): Promise<T | undefined> {
  try {
    return await work
  } catch (error) {
    if (!(error instanceof CallError))
      throw new ReadError(`cannot ${permission}: no answer (${describeError(error)})`)
    const { status, message } = error
    if (status === 404) return undefined
    throw new ReadError(`cannot ${permission}: ${status ? `${status}, ` : ''}${message}`, status, permission)
  }
}

export type ClusterReader = ReturnType<typeof createClusterReader>

/** A `resource` is GROUP/VERSION/PLURAL. What does not exist is undefined, or an empty list. Other failures throw. */
export function createClusterReader(fetch: Fetch) {
  const call = (path: string, permission: string, accept = 'application/json', body?: object) =>
    orReadError(permission, readPath(fetch, path, accept, body))

  async function json<T>(...request: Parameters<typeof call>): Promise<T | undefined> {
    const text = await call(...request)
    // The message of JSON.parse would quote the text.
    const parsed = text === undefined ? undefined : parseJson(text)
    if (text !== undefined && !parsed) throw new ReadError(`cannot ${request[1]}: the answer is not JSON`)
    return parsed as T | undefined
  }

  function locate(verb: string, resource: string, namespace: string | undefined, ...name: readonly string[]) {
    const [plural = '', version = '', group] = resource.split('/').reverse()
    const root = group ? ['apis', group] : ['api']
    const scope = namespace ? `in namespace ${namespace}` : 'in the cluster'
    return {
      path: [
        joinPath(...root, version, ...toScopeSegments(namespace), plural),
        ...name.map(encodeURIComponent),
      ].join('/'),
      permission: `${verb} ${[group ? `${plural}.${group}` : plural, ...name].join('/')} ${scope}`,
    }
  }

  /** Lists a kind, and holds on only to what `keep` returns for each object. */
  async function collect<K extends string, Kept>(
    resource: K,
    namespace: string | undefined,
    { isMetadataOnly = false, ...selectors }: ListOptions,
    keep: (item: Kind<K>) => Kept | undefined,
  ): Promise<readonly Kept[]> {
    const { path, permission } = locate('list', resource, namespace)
    const kept: Kept[] = []
    const onItem = (item: Kind<K>) => {
      const value = keep(item)
      if (value !== undefined) kept.push(value)
    }
    const request = { path, query: selectors, onItem, ...(isMetadataOnly && { accept: METADATA_LIST }) }
    await orReadError(permission, readPages(fetch, request))
    return kept
  }

  return {
    path: <T>(path: string) => json<T>(path, `get ${path.split('?')[0]}`),

    get<K extends string>(resource: K, name: string, namespace?: string) {
      const { path, permission } = locate('get', resource, namespace, name)
      return json<Kind<K>>(path, permission)
    },

    collect,

    list: <K extends string>(resource: K, namespace: string | undefined, options: ListOptions = {}) =>
      collect(resource, namespace, options, (item) => item),

    async log(namespace: string, pod: string, container: string, isPrevious: boolean): Promise<string> {
      const { path } = locate('get', 'v1/pods', namespace, pod, 'log')
      const query = new URLSearchParams({ container, previous: String(isPrevious), tailLines: '40' })
      return (await call(`${path}?${query}`, `get pods/log in namespace ${namespace}`, '*/*')) ?? ''
    },

    /** Whether a ServiceAccount has a permission. */
    async allows(namespace: string, name: string, resourceAttributes: k8s.V1ResourceAttributes) {
      const groups = ['system:authenticated', 'system:serviceaccounts', `system:serviceaccounts:${namespace}`]
      const spec = { user: `system:serviceaccount:${namespace}:${name}`, groups, resourceAttributes }
      const { path, permission } = locate('create', 'authorization.k8s.io/v1/subjectaccessreviews', undefined)
      const body = { apiVersion: 'authorization.k8s.io/v1', kind: 'SubjectAccessReview', spec }
      return (
        (await json<k8s.V1SubjectAccessReview>(path, permission, undefined, body))?.status?.allowed === true
      )
    },
  }
}

interface ListOptions {
  readonly labelSelector?: string
  readonly fieldSelector?: string
  readonly isMetadataOnly?: boolean
}
