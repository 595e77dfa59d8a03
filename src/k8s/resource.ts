/**
 * Builds the get, list, create, update and delete calls for any kind, from which `Kube` and `ConversionKube` are
 * assembled. Every update and delete requires the uid and resourceVersion that were read.
 */
import { isObject, type Json, textAt } from '../core/json.ts'
import { fail, ok } from '../core/result.ts'
import { type Call, type KubeCall, type KubeResult, MAX_LIST_BYTES, unexpectedResponse } from './call.ts'
import type {
  EngineKind,
  KubeCallOptions,
  KubeListOptions,
  KubePreconditions,
  Page,
  WriteOptions,
} from './kube.ts'
import { joinPath, toScopeSegments } from './names.ts'
import type { ObjectMeta } from './objects.ts'

type Kind = Pick<EngineKind, 'apiVersion' | 'kind'> & { readonly plural?: string }

export const CONFIG_MAP = { apiVersion: 'v1', kind: 'ConfigMap' }
export const RELEASE_KIND = { apiVersion: 'helm.toolkit.fluxcd.io/v2', kind: 'HelmRelease' }
export const TEMPLATE_KIND = { apiVersion: 'cozystack.io/v1alpha1', kind: 'CredentialTemplate' }
export const PROJECTION_KIND = { apiVersion: 'internal.cozystack.io/v1alpha1', kind: 'TenantProjection' }

/**
 * The calls for one kind of object. `shape` completes each object that is read. A write takes the `secrets` that a
 * rejection message could quote. Without a namespace, a list covers the cluster.
 */
export function resource<T>(
  call: KubeCall,
  { apiVersion, kind, plural = `${kind.toLowerCase()}s` }: Kind,
  shape = (object: Json) => object as T,
) {
  const root = apiVersion === 'v1' ? ['api', 'v1'] : ['apis', ...apiVersion.split('/')]
  const path = (namespace: string | undefined, ...name: readonly string[]) =>
    joinPath(...root, ...toScopeSegments(namespace), plural, ...name)

  /** Makes a call that returns one object. */
  async function request(
    verb: string,
    details: Omit<Call, 'what'>,
    isUnversioned = false,
  ): Promise<KubeResult<T>> {
    const what = `${verb} ${kind}`
    const answer = await call({ ...details, what })
    if (!answer.ok) return answer
    const { value } = answer
    return value.kind === kind && isStored(value, isUnversioned)
      ? ok(shape(value))
      : fail(unexpectedResponse(what))
  }

  const put =
    (verb: string, ...subresource: readonly string[]) =>
    async (
      body: { readonly metadata: ObjectMeta & KubePreconditions },
      options: WriteOptions = {},
      secrets?: Call['secrets'],
    ) => {
      guard(body.metadata)
      const to = path(body.metadata.namespace ?? '', body.metadata.name, ...subresource)
      return request(verb, { method: 'PUT', path: to, body, secrets, ...toWriteCall(options) })
    }

  return {
    path,
    request,
    async get(namespace: string | undefined, name: string, options?: KubeCallOptions) {
      const answer = await request('get', { method: 'GET', path: path(namespace, name), ...options })
      return !answer.ok && answer.failure.reason === 'kube_absent' ? ok(undefined) : answer
    },
    async list(namespace: string | undefined, options: KubeListOptions): Promise<KubeResult<Page<T>>> {
      const { signal, labelSelector, fieldSelector, limit } = options
      const query = { labelSelector, fieldSelector, limit: limit?.toString(), continue: options.continue }
      const what = `list ${kind}s`
      const answer = await call({
        method: 'GET',
        path: path(namespace),
        query,
        what,
        signal,
        maxBytes: MAX_LIST_BYTES,
      })
      if (!answer.ok) return answer
      const page = answer.value.kind === `${kind}List` && pageOf(answer.value, shape)
      return page ? ok(page) : fail(unexpectedResponse(what))
    },
    async create(
      body: { readonly metadata: ObjectMeta },
      options: WriteOptions = {},
      secrets?: Call['secrets'],
    ) {
      const to = path(body.metadata.namespace ?? '')
      // A dry run returns no resourceVersion.
      return request(
        'create',
        { method: 'POST', path: to, body, secrets, ...toWriteCall(options) },
        options.dryRun,
      )
    },
    update: put('update'),
    updateStatus: put('update status of', 'status'),
    async delete(
      namespace: string,
      name: string,
      { uid, resourceVersion }: KubePreconditions,
      options: WriteOptions = {},
    ) {
      guard({ uid, resourceVersion })
      const body = {
        apiVersion: 'v1',
        kind: 'DeleteOptions',
        preconditions: { uid, resourceVersion },
        propagationPolicy: 'Background',
        // The server ignores the query's options when there is a body, so the body must repeat `dryRun`.
        dryRun: options.dryRun ? ['All'] : undefined,
      }
      const what = `delete ${kind}`
      const answer = await call({
        method: 'DELETE',
        path: path(namespace, name),
        body,
        what,
        ...toWriteCall(options),
      })
      return answer.ok ? ok(undefined) : answer
    },
  }
}

/**
 * Throws if a precondition is empty or "0". The API server reads such a version as "any version", so the write would
 * silently overwrite other changes.
 */
export function guard({ uid, resourceVersion }: KubePreconditions): void {
  const isUnset = (value: string) => value === '' || value === '0'
  if (isUnset(uid) || isUnset(resourceVersion)) {
    throw new TypeError('a write needs the uid and the resourceVersion that were read')
  }
}

/** Converts the options of a write to the `signal` and `query` of its `Call`. */
export const toWriteCall = ({ dryRun, signal }: WriteOptions) => ({
  signal,
  query: { dryRun: dryRun ? 'All' : undefined, fieldManager: 'mintonce' },
})

/**
 * Gives a custom resource an empty `spec` if it has none. It then declares nothing, and does not hide the others in a
 * list.
 */
export const withSpec = <T>(object: Json): T =>
  ({ ...object, spec: isObject(object.spec) ? object.spec : {} }) as T

const isStored = (object: unknown, isUnversioned = false): boolean =>
  !!textAt(object, 'metadata', 'name') &&
  !!textAt(object, 'metadata', 'uid') &&
  (isUnversioned || !!textAt(object, 'metadata', 'resourceVersion'))

/** Converts a list response to a page. Returns undefined unless every item is a stored object. */
function pageOf<T>(list: Json, shape: (object: Json) => T): Page<T> | undefined {
  // An empty list of a typed resource has `items: null` in some releases.
  const items = list.items ?? []
  if (!Array.isArray(items) || !items.every((item) => isStored(item))) return undefined
  const next = textAt(list, 'metadata', 'continue')
  const resourceVersion = textAt(list, 'metadata', 'resourceVersion') ?? ''
  return { items: items.map(shape), resourceVersion, ...(next && { continue: next }) }
}
