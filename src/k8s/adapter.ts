import type { Deps } from '../core/deps.ts'
import { isObject, type Json, own } from '../core/json.ts'
import { ok } from '../core/result.ts'
import { parseHttpDate } from '../core/text.ts'
import {
  listCallOf,
  listDefinitions,
  listHelmReleases,
  listPage,
  listSecrets,
  releaseOf,
} from './adapter-lists.ts'
import { guard, optional, releasePath, stored, writeOf } from './adapter-objects.ts'
import { projectionsOf } from './adapter-projections.ts'
import { reviewAccess, reviewToken, whoAmI } from './adapter-reviews.ts'
import { watchSecrets } from './adapter-watch.ts'
import { type Caller, createCaller, type KubeResult, measured } from './call.ts'
import { eventOf } from './event.ts'
import type { CallOptions, Kube } from './kube.ts'
import { pathOf, scopeOf } from './names.ts'
import type { CredentialTemplate, Namespace, Secret, StoredSecret } from './objects.ts'
import type { Send } from './send.ts'

interface KubeOptions extends Pick<Deps, 'now' | 'metrics'> {
  readonly send: Send
  /** Receives the API server's reasons for refusals. */
  readonly log?: Deps['log']
  /** The time limit for each call, including reading its response. */
  readonly timeoutMs: number
  /** The name of this replica in Events. */
  readonly reportingInstance: string
}

/**
 * Implements `Kube`, together with `adapter-*.ts`. Each call is sent once. Callers must validate names: an invalid one
 * throws a TypeError.
 */
export function createKube({ send, timeoutMs, reportingInstance, ...deps }: KubeOptions): Kube {
  let date: string | null = null
  const dated: Send = async (request) => {
    const answer = await send(request)
    // An error may come from a proxy, with the proxy's clock.
    if (answer.status < 300) date = answer.header('date')
    return answer
  }
  const call = measured(createCaller(dated, timeoutMs, deps.log), deps)
  const ifServed = skippingMissingKinds(call, deps.now)
  return {
    serverNow: () => parseHttpDate(date ?? '') ?? deps.now(),
    ...readsOf(call),
    ...writesOf(call),
    ...projectionsOf(call),
    getCredentialTemplate: templateReader(ifServed),
    listEngineObjects: ({ apiVersion, kind, plural }, namespace, options) => {
      const path = pathOf('apis', ...apiVersion.split('/'), ...scopeOf(namespace), plural)
      return listPage(ifServed, { path, what: `list ${kind}s`, kind: `${kind}List`, ...listCallOf(options) })
    },
    watchSecrets: (namespace, options) => watchSecrets(send, timeoutMs, namespace, options),
    listDefinitions: (options) => listDefinitions(call, options?.signal),
    listSecrets: (namespace, options) => listSecrets(call, namespace, options),
    listHelmReleases: (namespace, options) => listHelmReleases(call, namespace, options),
    reviewToken: (token, audiences, options) => reviewToken(call, token, audiences, options?.signal),
    reviewAccess: (subject, access, options) =>
      reviewAccess(call, subject, access, { ...options, log: deps.log }),
    whoAmI: (options) => whoAmI(call, options?.signal),
    createEvent: async (event, atMilliseconds) => {
      const { namespace } = event.regarding
      const path = pathOf('apis', 'events.k8s.io', 'v1', 'namespaces', namespace, 'events')
      const body = eventOf(event, atMilliseconds, reportingInstance)
      const answer = await call({ method: 'POST', path, body, what: 'create Event' })
      return answer.ok || answer.failure.reason === 'kube_exists' ? ok(undefined) : answer
    },
    ping: async (options) => {
      const answer = await call({ method: 'GET', path: pathOf('version'), what: 'get version', ...options })
      return answer.ok ? ok(undefined) : answer
    },
  }
}

const secretsPath = (namespace: string, ...name: readonly string[]): string =>
  pathOf('api', 'v1', 'namespaces', namespace, 'secrets', ...name)

type Reads = Pick<Kube, 'getHelmRelease' | 'getSecret' | 'getNamespace' | 'getConfigMap'>

function readsOf(call: Caller): Reads {
  const get = async (kind: string, path: string, options: CallOptions | undefined) => {
    const what = `get ${kind}`
    return stored(await call({ method: 'GET', path, what, ...options }), kind, what)
  }
  return {
    getHelmRelease: async (namespace, name, options) => {
      const answer = optional(await get('HelmRelease', releasePath(namespace, name), options))
      if (!answer.ok || answer.value === undefined) return answer as KubeResult<undefined>
      return ok(releaseOf(answer.value))
    },
    getSecret: async (namespace, name, options) =>
      optional(secretOf(await get('Secret', secretsPath(namespace, name), options))),
    getNamespace: async (name, options) => {
      const answer = optional(await get('Namespace', pathOf('api', 'v1', 'namespaces', name), options))
      return answer.ok ? ok(answer.value as unknown as Namespace | undefined) : answer
    },
    getConfigMap: async (namespace, name, options) => {
      const path = pathOf('api', 'v1', 'namespaces', namespace, 'configmaps', name)
      const answer = optional(await get('ConfigMap', path, options))
      if (!answer.ok || answer.value === undefined) return answer as KubeResult<undefined>
      const data = own(answer.value, 'data')
      return ok(isObject(data) ? data : {})
    },
  }
}

const MISSING_KIND_MS = 30_000

/** For kinds that most clusters lack: after a "not served", the same call is not sent for a while. */
function skippingMissingKinds(call: Caller, now: Deps['now']): Caller {
  const missed = new Map<string, { readonly at: number; readonly answer: KubeResult<Json> }>()
  return async (each) => {
    const last = missed.get(each.what)
    if (last && Math.abs(now() - last.at) < MISSING_KIND_MS) return last.answer
    const answer = await call(each)
    if (!answer.ok && answer.failure.reason === 'kube_not_served')
      missed.set(each.what, { at: now(), answer })
    return answer
  }
}

function templateReader(call: Caller): Kube['getCredentialTemplate'] {
  return async (namespace, name, options) => {
    const path = pathOf(
      'apis',
      'cozystack.io',
      'v1alpha1',
      'namespaces',
      namespace,
      'credentialtemplates',
      name,
    )
    const what = 'get CredentialTemplate'
    const answer = optional(
      stored(await call({ method: 'GET', path, what, ...options }), 'CredentialTemplate', what),
    )
    if (answer.ok) return ok(answer.value as unknown as CredentialTemplate | undefined)
    const { reason } = answer.failure
    return reason === 'kube_not_served' || reason === 'kube_forbidden' ? ok(undefined) : answer
  }
}

function writesOf(call: Caller): Pick<Kube, 'createSecret' | 'updateSecret' | 'deleteSecret'> {
  return {
    createSecret: async (secret, options = {}) => {
      const path = secretsPath(namespaceOf(secret))
      const what = 'create Secret'
      const answer = await call({
        method: 'POST',
        path,
        body: { ...secret },
        what,
        secrets: [secret],
        ...writeOf(options),
      })
      // A dry run returns no resourceVersion.
      return secretOf(stored(answer, 'Secret', what, options.dryRun))
    },
    updateSecret: async (secret, options = {}) => {
      guard(secret.metadata)
      const path = secretsPath(namespaceOf(secret), secret.metadata.name)
      const what = 'update Secret'
      const secrets = [secret, options.replaces ?? []].flat()
      const answer = await call({
        method: 'PUT',
        path,
        body: { ...secret },
        what,
        secrets,
        ...writeOf(options),
      })
      return secretOf(stored(answer, 'Secret', what))
    },
    deleteSecret: async (namespace, name, { uid, resourceVersion }, options = {}) => {
      guard({ uid, resourceVersion })
      const body = {
        apiVersion: 'v1',
        kind: 'DeleteOptions',
        preconditions: { uid, resourceVersion },
        propagationPolicy: 'Background',
        // The server ignores the query's options when there is a body, so the body must repeat `dryRun`.
        ...(options.dryRun ? { dryRun: ['All'] } : {}),
      }
      const path = secretsPath(namespace, name)
      const answer = await call({ method: 'DELETE', path, body, what: 'delete Secret', ...writeOf(options) })
      return answer.ok ? ok(undefined) : answer
    },
  }
}

const namespaceOf = ({ metadata }: Secret): string => metadata.namespace ?? ''

const secretOf = (answer: KubeResult<Json>): KubeResult<StoredSecret> =>
  answer.ok ? ok(answer.value as unknown as StoredSecret) : answer
