/** Read-only access to a cluster for `access`, `doctor` and `import`: GETs and access reviews. */

import type * as k8s from '@kubernetes/client-node'
import { ExplainedError } from '../../../controllers/core/message.ts'
import { RequestError } from '../../../controllers/k8s/call-error.ts'
import { type ApiRequest, requestObject, send } from '../../../controllers/k8s/client.ts'
import { collectList } from '../../../controllers/k8s/lists.ts'
import { METADATA_LIST } from '../../../controllers/k8s/media-types.ts'
import { pathsOf } from '../../../controllers/k8s/paths.ts'
import { readObject } from '../../../controllers/k8s/responses.ts'
import type { Fetch } from '../../../src/core/deps.ts'
import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import type { Login } from '../../../src/k8s/crds/login.ts'
import type {
  ApplicationDefinition,
  CredentialTemplate,
  HelmRelease,
  StoredSecret,
} from '../../../src/k8s/objects.ts'
import { impliedGroups, toServiceAccountUser } from '../k8s/rbac.ts'

export interface KnativeService {
  readonly metadata?: k8s.V1ObjectMeta
  readonly spec?: { readonly template: k8s.V1PodTemplateSpec }
  readonly status?: {
    readonly conditions?: readonly k8s.V1Condition[]
    readonly address?: { readonly url?: string }
  }
}

/** The object type of each resource. Times are typed as Date, but arrive as text: read them with `age`. */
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
  'rbac.authorization.k8s.io/v1/clusterrolebindings': k8s.V1ClusterRoleBinding
  'rbac.authorization.k8s.io/v1/clusterroles': k8s.V1ClusterRole
  'rbac.authorization.k8s.io/v1/rolebindings': k8s.V1RoleBinding
  'rbac.authorization.k8s.io/v1/roles': k8s.V1Role
  'cozystack.io/v1alpha1/applicationdefinitions': ApplicationDefinition
  'cozystack.io/v1alpha1/credentialtemplates': CredentialTemplate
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

export const isForbidden = (error: unknown): error is ReadError & { readonly permission: string } =>
  error instanceof ReadError && error.permission !== undefined

export const age = (time: Date | string | undefined): number => Date.now() - new Date(time ?? 0).getTime()

export type ClusterReader = ReturnType<typeof createClusterReader>

/**
 * Creates the read-only client. A `resource` is GROUP/VERSION/PLURAL. What does not exist is undefined, or an empty
 * list. Other failures throw. `onForbidden` learns of every denial, even if the caller ignores it.
 */
export function createClusterReader(fetch: Fetch, onForbidden?: (permission: string) => void) {
  /**
   * Awaits a request. Returns undefined for a 404, and throws a `ReadError` if it fails otherwise. `permission` describes
   * the call.
   */
  async function orReadError<T>(permission: string, work: Promise<T>): Promise<T | undefined> {
    try {
      return await work
    } catch (error) {
      if (!(error instanceof RequestError)) throw error
      const { status, reason } = error
      if (status === 404) return undefined
      if (status === 403) onForbidden?.(permission)
      throw new ReadError(`cannot ${permission}: ${status ? `${status}, ` : ''}${reason}`, status, permission)
    }
  }

  const json = <T>(request: ApiRequest) => orReadError(request.what, requestObject<T>(fetch, request))
  const getPath = <T>(path: string) => json<T>({ what: `get ${path.split('?')[0]}`, path })

  /** A request whose `what` is the permission that it needs. */
  function locate(verb: string, resource: string, namespace: string | undefined, ...name: readonly string[]) {
    const [plural, _version, group] = resource.split('/').reverse()
    const scope = namespace ? `in namespace ${namespace}` : 'in the cluster'
    const what = `${verb} ${[group ? `${plural}.${group}` : plural, ...name].join('/')} ${scope}`
    return { what, path: pathsOf(resource)(namespace, ...name) }
  }

  /** Lists a kind, and holds on only to what `keep` returns for each object. */
  async function collect<K extends string, Kept>(
    resource: K,
    namespace: string | undefined,
    { isMetadataOnly = false, ...selectors }: ListOptions,
    keep: (item: Kind<K>) => Kept | undefined,
  ): Promise<readonly Kept[]> {
    const { path, what } = locate('list', resource, namespace)
    const list = { what: resource, path, query: selectors, ...(isMetadataOnly && { accept: METADATA_LIST }) }
    return (await orReadError(what, collectList(fetch, list, keep))) ?? []
  }

  return {
    path: getPath,

    get: <K extends string>(resource: K, name: string, namespace?: string) =>
      json<Kind<K>>(locate('get', resource, namespace, name)),

    collect,

    list: <K extends string>(resource: K, namespace: string | undefined, options: ListOptions = {}) =>
      collect(resource, namespace, options, (item) => item),

    /**
     * Whether discovery lists the resource. The API server would deny a list of an unknown kind, which must not count
     * as a missing permission.
     */
    async serves(resource: string): Promise<boolean> {
      const [group, version, plural] = resource.split('/')
      const api = await getPath<Partial<k8s.V1APIResourceList>>(`/apis/${group}/${version}`)
      return api?.resources?.some(({ name }) => name === plural) === true
    },

    async log(namespace: string, pod: string, container: string, isPrevious: boolean): Promise<string> {
      const what = `get pods/log in namespace ${namespace}`
      const path = pathsOf('v1/pods')(namespace, pod, 'log')
      const query = { container, previous: String(isPrevious), tailLines: '40' }
      return (await orReadError(what, send(fetch, { what, path, query, accept: '*/*' }, readObject))) ?? ''
    },

    /** Whether a ServiceAccount has a permission. */
    async allows(namespace: string, name: string, resourceAttributes: k8s.V1ResourceAttributes) {
      const user = toServiceAccountUser(namespace, name)
      const spec = { user, groups: impliedGroups(user), resourceAttributes }
      const request = locate('create', 'authorization.k8s.io/v1/subjectaccessreviews', undefined)
      const body = { apiVersion: 'authorization.k8s.io/v1', kind: 'SubjectAccessReview', spec }
      const review = await json<k8s.V1SubjectAccessReview>({ ...request, method: 'POST', body })
      return review?.status?.allowed === true
    },
  }
}

interface ListOptions {
  readonly labelSelector?: string
  readonly fieldSelector?: string
  readonly isMetadataOnly?: boolean
}
