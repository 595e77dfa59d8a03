/** The helper's calls to the Kubernetes API. Every failure becomes a `CallError`, whose message is safe to show. */
import {
  ApiException,
  CoreV1Api,
  CustomObjectsApi,
  createConfiguration,
  ResponseContext,
  ServerConfiguration,
  type V1Secret,
  wrapHttpLibrary,
} from '@kubernetes/client-node'
import type { Fetch } from '../core/deps.ts'
import { parseJson, textAt } from '../core/json.ts'
import { timeLimit } from '../core/time-limit.ts'
import { toEventObject } from '../k8s/event.ts'
import { joinPath, toScopeSegments } from '../k8s/names.ts'
import type { KubeEvent } from '../k8s/objects.ts'
import { redactedReason } from '../k8s/redact.ts'
import { KUBE_ORIGIN } from '../k8s/send.ts'
import { CallError, describeError, unless } from './call-error.ts'
import { createTurns } from './gate.ts'
import { GROUP, LOGINS, type Login, type LoginStatus, type Name } from './login.ts'
import { summarize } from './login-summary.ts'
import { PASSWORD_MANAGER } from './old-pods.ts'
import { createReaderLists, type ReaderOptions } from './reader-lists.ts'
import type { Consumer } from './readers.ts'
import { discard, readList, readObject, TIMEOUT_MS, USER_AGENT } from './responses.ts'

export { CallError, describeError, unless }

const MANAGER = 'mintonce-logins'
const METADATA_ONLY = 'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json'

/** `secrets` are the objects that a refusal could quote. */
async function call<T>(what: string, work: Promise<T>, secrets?: readonly V1Secret[]): Promise<T> {
  try {
    return await work
  } catch (error) {
    if (!(error instanceof ApiException)) throw new CallError(`could not ${what}: ${describeError(error)}`)
    const status = typeof error.body === 'string' ? parseJson(error.body) : error.body
    const why = secrets ? redactedReason(status, secrets) : textAt(status, 'message')
    throw new CallError(`could not ${what} (${error.code})${why ? `: ${why}` : ''}`, error.code)
  }
}

/** By itself, the library opens a TLS connection for each call. `fetch` keeps them open. */
const configure = (fetch: Fetch) =>
  createConfiguration({
    baseServer: new ServerConfiguration(KUBE_ORIGIN, {}),
    httpApi: wrapHttpLibrary({
      async send(request) {
        const { signal, release } = timeLimit(TIMEOUT_MS)
        // The response to a write repeats the whole object, and only `setStatus` returns it.
        const needsObject = request.getHttpMethod() === 'GET' || request.getUrl().endsWith('/status')
        const Accept = needsObject ? 'application/json' : METADATA_ONLY
        const headers = { ...request.getHeaders(), Accept, 'User-Agent': USER_AGENT }
        const body = (request.getBody() as string | undefined) ?? null
        try {
          const response = await fetch(
            new Request(request.getUrl(), { method: request.getHttpMethod(), headers, body, signal }),
          )
          const text =
            response.ok && !needsObject
              ? await discard(response).then(() => '{}')
              : await readObject(response)
          const content = {
            text: async () => text,
            binary: async () => Buffer.from(text),
            stream: () => null,
          }
          return new ResponseContext(response.status, Object.fromEntries(response.headers), content)
        } finally {
          release()
        }
      },
    }),
  })

/** Returns the size of the patched object. */
async function mergePatch(fetch: Fetch, path: string, patch: object): Promise<number> {
  const { signal, release } = timeLimit(TIMEOUT_MS)
  const headers = { 'Content-Type': 'application/merge-patch+json', 'User-Agent': USER_AGENT }
  try {
    const request = { method: 'PATCH', headers, body: JSON.stringify(patch), signal }
    const response = await fetch(new Request(`${KUBE_ORIGIN}${path}`, request))
    if (response.ok) return await discard(response)
    throw new ApiException(response.status, 'refused', await readObject(response), {})
  } finally {
    release()
  }
}

const LARGE_WORKLOAD_BYTES = 64 * 1024
/** For a patch, the API server decodes, compares and encodes the whole object several times. */
const PATCH_COST = 5

/** Undefined stands for all namespaces. */
export const loginsPath = (namespace: string | undefined): string =>
  joinPath('apis', LOGINS.group, LOGINS.version, ...toScopeSegments(namespace), LOGINS.plural)

export type Cluster = ReturnType<typeof createCluster>

export function createCluster(fetch: Fetch, readerOptions: ReaderOptions = {}) {
  const configuration = configure(fetch)
  const core = new CoreV1Api(configuration)
  const objects = new CustomObjectsApi(configuration)
  const takeTurn = createTurns()

  /** Patches of large workloads would otherwise keep the API server busy, and so slow down every other namespace. */
  async function pauseRestarts(namespace: string, bytes: number): Promise<void> {
    const endTurn = await takeTurn(namespace)
    endTurn(bytes * PATCH_COST)
  }

  return {
    /** Returns their summaries. */
    async listLogins(namespace: string | undefined): Promise<readonly Login[]> {
      const logins: Login[] = []
      const onItem = (login: Login) => void logins.push(summarize(login))
      await readList(fetch, { what: 'Logins', path: loginsPath(namespace), onItem })
      return logins
    },

    getLogin: ({ namespace, name }: Name) =>
      call<Login>('read the Login', objects.getNamespacedCustomObject({ ...LOGINS, namespace, name })).catch(
        unless(404),
      ),

    async setStatus(login: Login, status: LoginStatus): Promise<Login> {
      const { namespace, name } = login.metadata
      const request = { ...LOGINS, namespace, name, body: { ...login, status } }
      return call<Login>('write the status', objects.replaceNamespacedCustomObjectStatus(request))
    },

    getSecret: (name: Name) =>
      call(`read Secret ${name.name}`, core.readNamespacedSecret(name)).catch(unless(404)),

    /** Creates the Secret, or replaces exactly the version `before`. */
    async writeSecret(
      secret: V1Secret,
      before: V1Secret | undefined,
      { isDryRun = false, hasNewPassword = false } = {},
    ): Promise<void> {
      const { managedFields: _managedFields, ...metadata } = secret.metadata ?? {}
      const { namespace = '', name = '' } = metadata
      const request = {
        namespace,
        body: { ...secret, metadata },
        fieldManager: hasNewPassword ? PASSWORD_MANAGER : MANAGER,
        ...(isDryRun && { dryRun: 'All' }),
      }
      const write = before
        ? core.replaceNamespacedSecret({ ...request, name })
        : core.createNamespacedSecret(request)
      await call(`write Secret ${name}`, write, [secret, before ?? {}])
    },

    findReaders: createReaderLists(fetch, readerOptions),

    async annotatePods(
      namespace: string,
      { kind, name }: Consumer,
      annotations: Record<string, string>,
      { isDryRun = false } = {},
    ) {
      const body = { spec: { template: { metadata: { annotations } } } }
      const path = joinPath('apis', 'apps', 'v1', 'namespaces', namespace, `${kind}s`, name)
      const query = new URLSearchParams({ fieldManager: MANAGER, ...(isDryRun && { dryRun: 'All' }) })
      const patch = mergePatch(fetch, `${path}?${query}`, body)
      const bytes = (await call(`restart ${kind}/${name}`, patch).catch(unless(404))) ?? 0
      if (bytes > LARGE_WORKLOAD_BYTES) await pauseRestarts(namespace, bytes)
    },

    async createEvent(event: KubeEvent, now: number, instance: string): Promise<void> {
      const body = { ...toEventObject(event, now, instance), reportingController: `${GROUP}/mintonce` }
      const events = { group: 'events.k8s.io', version: 'v1', plural: 'events' }
      await call(
        'create an Event',
        objects.createNamespacedCustomObject({ ...events, namespace: event.regarding.namespace, body }),
      )
    },
  }
}
