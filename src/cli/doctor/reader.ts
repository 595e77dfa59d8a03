/** All calls that `doctor` makes: GETs and access reviews. */
import type * as k8s from '@kubernetes/client-node'
import { codeOf } from '../../core/error-code.ts'
import { parseJson, textAt } from '../../core/json.ts'
import { ok, type Result } from '../../core/result.ts'
import { MAX_LIST_BYTES } from '../../k8s/call.ts'
import { listAll, type PageOptions } from '../../k8s/list-all.ts'
import { joinPath, toScopeSegments } from '../../k8s/names.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import type { Send } from '../../k8s/send.ts'
import type { Login } from '../../logins/login.ts'
import type { AccountSet } from '../../operator/account-set.ts'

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
  'admissionregistration.k8s.io/v1/validatingadmissionpolicybindings': k8s.V1ValidatingAdmissionPolicyBinding
  'apiregistration.k8s.io/v1/apiservices': k8s.V1APIService
  'discovery.k8s.io/v1/endpointslices': k8s.V1EndpointSlice
  'networking.k8s.io/v1/networkpolicies': k8s.V1NetworkPolicy
  'serving.knative.dev/v1/services': KnativeService
  'delivery.credentials.cozystack.io/v1alpha1/logins': Login
  'delivery.credentials.cozystack.io/v1alpha1/accountsets': AccountSet
}
type Kind<K> = K extends keyof Kinds ? Kinds[K] : k8s.KubernetesObject

/** A call failed. `right` is what the user lacks, if that was the reason. */
export class Unread extends Error {
  readonly status: number | undefined
  readonly right: string | undefined
  constructor(message: string, status?: number, right?: string) {
    super(message)
    this.status = status
    this.right = status === 403 ? right : undefined
  }
}

class TooLarge extends Unread {}

const TIMEOUT_MS = 15_000
const PAGE_SIZE = 250
/** Even with the largest objects that etcd takes, such a page fits into MAX_LIST_BYTES. */
const SMALL_PAGE_SIZE = 10
const METADATA_ONLY = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1'

export const age = (time: Date | string | undefined): number => Date.now() - new Date(time ?? 0).getTime()

export type Reader = ReturnType<typeof createReader>

/** A `resource` is GROUP/VERSION/PLURAL. What does not exist is undefined, or an empty list. Other failures throw. */
export function createReader(send: Send) {
  async function call(path: string, right: string, accept = 'application/json', body?: string) {
    const signal = AbortSignal.timeout(TIMEOUT_MS)
    const headers = { accept, ...(body && { 'content-type': 'application/json' }) }
    const request = { path, headers, body, signal, maxBytes: MAX_LIST_BYTES }
    const { status, bytes } = await send({ ...request, method: body ? 'POST' : 'GET' }).catch((cause) => {
      const why = signal.aborted ? `within ${TIMEOUT_MS / 1000} seconds` : `(${codeOf(cause) ?? 'no code'})`
      throw new Unread(`cannot ${right}: no answer ${why}`)
    })
    const text = new TextDecoder().decode(bytes)
    if (status === 404) return undefined
    if (status < 300 && !bytes) throw new TooLarge(`cannot ${right}: the answer is too large`)
    if (status < 300) return text
    const message = textAt(parseJson(text), 'message') ?? 'no message'
    throw new Unread(`cannot ${right}: ${status}, ${message}`, status, right)
  }

  async function json<T>(...request: Parameters<typeof call>): Promise<T | undefined> {
    const text = await call(...request)
    // The message of JSON.parse would quote the text.
    const parsed = text === undefined ? undefined : parseJson(text)
    if (text !== undefined && !parsed) throw new Unread(`cannot ${request[1]}: the answer is not JSON`)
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
      right: `${verb} ${[group ? `${plural}.${group}` : plural, ...name].join('/')} ${scope}`,
    }
  }

  /** Lists a kind, and holds on only to what `keep` returns for each object. */
  async function collect<K extends string, Kept>(
    resource: K,
    namespace: string | undefined,
    { isMetadataOnly = false, ...selectors }: ListOptions,
    keep: (item: Kind<K>) => Kept | undefined,
  ): Promise<readonly Kept[]> {
    const { path, right } = locate('list', resource, namespace)
    const accept = isMetadataOnly ? METADATA_ONLY : undefined
    let limit = PAGE_SIZE
    async function readPage(options: PageOptions): Promise<Result<{ items: Kind<K>[]; continue?: string }>> {
      const query = new URLSearchParams({
        ...selectors,
        limit: String(limit),
        continue: options.continue ?? '',
      })
      try {
        const page = await json<Page<Kind<K>>>(`${path}?${query}`, right, accept)
        const next = page?.metadata?.continue
        // The remaining objects may be smaller.
        limit = Math.min(PAGE_SIZE, limit + 1)
        return ok({ items: page?.items ?? [], ...(next && { continue: next }) })
      } catch (cause) {
        if (!(cause instanceof TooLarge) || limit === 1) throw cause
        limit = limit > SMALL_PAGE_SIZE ? SMALL_PAGE_SIZE : 1
        return readPage(options)
      }
    }
    const listed = await listAll(readPage, {}, keep, { pageSize: SMALL_PAGE_SIZE })
    if (!listed.ok) throw new Unread(`cannot ${right}: the pages never end`)
    return listed.value
  }

  return {
    path: <T>(path: string) => json<T>(path, `get ${path.split('?')[0]}`),

    get<K extends string>(resource: K, name: string, namespace?: string) {
      const { path, right } = locate('get', resource, namespace, name)
      return json<Kind<K>>(path, right)
    },

    collect,

    list: <K extends string>(resource: K, namespace: string | undefined, options: ListOptions = {}) =>
      collect(resource, namespace, options, (item) => item),

    async log(namespace: string, pod: string, container: string, isPrevious: boolean): Promise<string> {
      const { path } = locate('get', 'v1/pods', namespace, pod, 'log')
      const query = new URLSearchParams({ container, previous: String(isPrevious), tailLines: '40' })
      return (await call(`${path}?${query}`, `get pods/log in namespace ${namespace}`, '*/*')) ?? ''
    },

    /** Whether a ServiceAccount has a right. */
    async allows(namespace: string, name: string, resourceAttributes: k8s.V1ResourceAttributes) {
      const groups = ['system:authenticated', 'system:serviceaccounts', `system:serviceaccounts:${namespace}`]
      const spec = { user: `system:serviceaccount:${namespace}:${name}`, groups, resourceAttributes }
      const { path, right } = locate('create', 'authorization.k8s.io/v1/subjectaccessreviews', undefined)
      const body = JSON.stringify({
        apiVersion: 'authorization.k8s.io/v1',
        kind: 'SubjectAccessReview',
        spec,
      })
      return (await json<k8s.V1SubjectAccessReview>(path, right, undefined, body))?.status?.allowed === true
    },
  }
}

interface Page<T> {
  readonly metadata?: { readonly continue?: string }
  readonly items?: T[]
}

interface ListOptions {
  readonly labelSelector?: string
  readonly isMetadataOnly?: boolean
}
