/**
 * Implements `Kube` (`kube.ts`) on top of a `Send`, for the mint service and `mintonce convert`. `resource.ts` builds
 * the calls for each kind, and `call.ts` sends them. The controllers use `controllers/k8s/` instead.
 */
import type { Deps } from '../core/deps.ts'
import { isObject, type Json } from '../core/json.ts'
import { ok } from '../core/result.ts'
import { isFresh } from '../core/time-limit.ts'
import { createKubeCall, type KubeCall, type KubeResult, measured } from './call.ts'
import { toEventObject } from './event.ts'
import { createForbiddenReads, lacksPermission } from './forbidden-reads.ts'
import type { Kube } from './kube.ts'
import { listAll } from './list-all.ts'
import { joinPath } from './names.ts'
import type {
  ApplicationDefinition,
  CredentialTemplate,
  HelmRelease,
  Namespace,
  ObjectMeta,
  StoredSecret,
  TenantProjection,
} from './objects.ts'
import { CONFIG_MAP, PROJECTION_KIND, RELEASE_KIND, resource, TEMPLATE_KIND, withSpec } from './resource.ts'
import { createReviews } from './reviews.ts'
import type { Send } from './send.ts'
import { createServerClock } from './server-clock.ts'
import { watch } from './watch.ts'

const SECRET = { apiVersion: 'v1', kind: 'Secret' }
const NAMESPACE = { apiVersion: 'v1', kind: 'Namespace' }
const ROLE_BINDING = { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'RoleBinding' }
const DEFINITION = { apiVersion: 'cozystack.io/v1alpha1', kind: 'ApplicationDefinition' }

/** The most pages of ApplicationDefinitions to read. The limit is low, because mint requests wait for this list. */
const MAX_DEFINITION_PAGES = 100

export interface KubeOptions extends Pick<Deps, 'now' | 'metrics'> {
  readonly send: Send
  /** Receives the reason for each request that the API server rejects. */
  readonly log?: Deps['log']
  /** The time limit for each call, including reading its response. */
  readonly timeoutMs: number
  /** The name of this replica in Events. */
  readonly reportingInstance: string
}

/**
 * Creates the Kubernetes client of the mint service. Each write is sent once. Callers must validate names: an invalid
 * one throws a TypeError.
 */
export function createKube({ send, timeoutMs, reportingInstance, ...deps }: KubeOptions): Kube {
  const clock = createServerClock(deps.now, deps.log)
  const dated = clock.following(send)
  const repeatingForbidden = createForbiddenReads(deps.now, deps.log)
  const callOver = (over: Send) =>
    repeatingForbidden(measured(createKubeCall(over, timeoutMs, deps.log), deps))
  const call = callOver(dated)
  const ifServed = skippingMissingKinds(call, deps.now)
  const secrets = resource(call, SECRET, asSecret)
  const quietly = repeatingForbidden(measured(createKubeCall(dated, timeoutMs), deps))
  const cached = fromCache(quietly)
  const bindings = resource<{ metadata: ObjectMeta }>(cached, ROLE_BINDING)
  const definitions = resource(call, DEFINITION, withSpec<ApplicationDefinition>)
  const releases = resource(call, RELEASE_KIND, withSpec<HelmRelease>)
  const projections = resource(call, PROJECTION_KIND, withSpec<TenantProjection>)
  const templates = resource<CredentialTemplate>(ifServed, TEMPLATE_KIND)
  return {
    serverNow: () => deps.now() + clock.offsetMs(),
    ...createReviews(call, deps.log),
    getSecret: secrets.get,
    listSecrets: secrets.list,
    listCachedSecrets: resource(cached, SECRET, asSecret).list,
    namespacesBinding: async (name, options) => {
      const page = await bindings.list(undefined, { ...options, fieldSelector: `metadata.name=${name}` })
      return page.ok ? ok(page.value.items.flatMap(({ metadata }) => metadata.namespace ?? [])) : page
    },
    watchSecrets: (namespace, options) =>
      watch(send, callOver, { path: secrets.path(namespace), what: 'watch Secrets' }, options),
    watchEngineObjects: (kind, namespace, options) =>
      watch(
        send,
        callOver,
        { path: resource(call, kind).path(namespace), what: `watch ${kind.kind}s` },
        options,
      ),
    createSecret: (secret, options) => secrets.create(secret, options, [secret]),
    updateSecret: (secret, options) =>
      secrets.update(secret, options, [secret, options?.replaces ?? []].flat()),
    deleteSecret: secrets.delete,
    getHelmRelease: releases.get,
    listHelmReleases: releases.list,
    getTenantProjection: projections.get,
    listTenantProjections: projections.list,
    updateTenantProjectionStatus: projections.updateStatus,
    getConfigMap: resource(call, CONFIG_MAP, ({ data }) => (isObject(data) ? data : {})).get,
    getNamespace: (name, options) => resource<Namespace>(call, NAMESPACE).get(undefined, name, options),
    listEngineObjects: (kind, namespace, { isCached, ...options }) =>
      resource<Json>(isCached ? fromCache(ifServed) : ifServed, kind).list(namespace, options),
    getCredentialTemplate: async (namespace, name, options) => {
      const answer = await templates.get(namespace, name, options)
      return isOutOfReach(answer) ? ok(undefined) : answer
    },
    listCredentialTemplates: async (namespace, options) => {
      const page = await templates.list(namespace, options)
      return isOutOfReach(page) ? ok({ items: [], resourceVersion: '' }) : page
    },
    listDefinitions: (options = {}) =>
      listAll(
        (page) => definitions.list(undefined, page),
        options,
        (each) => each,
        { maxPages: MAX_DEFINITION_PAGES },
      ),
    createEvent: async (event, atMilliseconds) => {
      const { namespace } = event.regarding
      const path = joinPath('apis', 'events.k8s.io', 'v1', 'namespaces', namespace, 'events')
      const body = toEventObject(event, atMilliseconds + clock.offsetMs(), reportingInstance)
      const answer = await call({ method: 'POST', path, body, what: 'create Event' })
      return answer.ok || answer.failure.reason === 'kube_exists' ? ok(undefined) : answer
    },
    ping: async (options) => {
      const answer = await call({ method: 'GET', path: joinPath('version'), what: 'get version', ...options })
      return answer.ok ? ok(undefined) : answer
    },
  }
}

/** Wraps list calls, so that the API server answers them from its cache. The cache does not paginate. */
const fromCache =
  (call: KubeCall): KubeCall =>
  (each) =>
    call({ ...each, query: { ...each.query, limit: undefined, resourceVersion: '0' } })

/** Whether the call failed because the cluster lacks the kind, or the role of the mint service does not include it. */
const isOutOfReach = (answer: KubeResult<unknown>): boolean =>
  lacksPermission(answer) || (!answer.ok && answer.failure.reason === 'kube_not_served')

/** Adds `kind` and `apiVersion` to a Secret that lacks them, as the items of a list do. */
const asSecret = (item: Json) => (item.kind ? item : { ...item, ...SECRET }) as unknown as StoredSecret

const MISSING_KIND_MS = 30_000

/**
 * Wraps calls for kinds that most clusters lack. After `kube_not_served`, the same type of call returns that failure
 * for `MISSING_KIND_MS` without being sent.
 */
function skippingMissingKinds(call: KubeCall, now: Deps['now']): KubeCall {
  const missed = new Map<string, { readonly at: number; readonly answer: KubeResult<Json> }>()
  return async (each) => {
    // Two operators can have a kind of the same name, so the key starts with /apis/GROUP/VERSION.
    const key = `${each.path.split('/', 4).join('/')} ${each.what}`
    const last = missed.get(key)
    if (last && isFresh(last.at, MISSING_KIND_MS, now())) return last.answer
    const answer = await call(each)
    if (!answer.ok && answer.failure.reason === 'kube_not_served') missed.set(key, { at: now(), answer })
    return answer
  }
}
