/** Calls to the Kubernetes API. Every failure becomes a `CallError`, whose message is safe to show. */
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
import type { Fetch } from '../../core/deps.ts'
import { parseJson, textAt } from '../../core/json.ts'
import { timeLimit } from '../../core/time-limit.ts'
import { VERSION } from '../../version.ts'
import { toEventObject } from '../event.ts'
import type { KubeEvent } from '../objects.ts'
import { redactedReason } from '../redact.ts'
import { KUBE_ORIGIN } from '../send.ts'
import { CallError, describeError } from './call-error.ts'
import { discard, readObject, TIMEOUT_MS } from './responses.ts'

const REPORTING_CONTROLLER = 'delivery.credentials.cozystack.io/mintonce'
const EVENTS = { group: 'events.k8s.io', version: 'v1', plural: 'events' }
const METADATA_ONLY = 'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json'

/** `secrets` are the objects that the API server could quote in an error message. */
export async function call<T>(
  what: string,
  work: Promise<T>,
  secrets?: readonly Pick<V1Secret, 'data'>[],
): Promise<T> {
  try {
    return await work
  } catch (error) {
    if (!(error instanceof ApiException)) throw new CallError(`could not ${what}: ${describeError(error)}`)
    const status = typeof error.body === 'string' ? parseJson(error.body) : error.body
    const why = secrets ? redactedReason(status, secrets) : textAt(status, 'message')
    throw new CallError(`could not ${what} (${error.code})${why ? `: ${why}` : ''}`, error.code)
  }
}

/** By default, the library opens a TLS connection for each call. `fetch` reuses connections. */
const configure = (fetch: Fetch, returnsWrites: boolean) =>
  createConfiguration({
    baseServer: new ServerConfiguration(KUBE_ORIGIN, {}),
    httpApi: wrapHttpLibrary({
      async send(request) {
        const { signal, release } = timeLimit(TIMEOUT_MS)
        const needsObject =
          returnsWrites || request.getHttpMethod() === 'GET' || request.getUrl().endsWith('/status')
        const Accept = needsObject ? 'application/json' : METADATA_ONLY
        const headers = { ...request.getHeaders(), Accept }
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

/**
 * The library's typed calls. Pass each one through `call`. The response to a write repeats the whole object, which may be
 * large, so without `returnsWrites` only a write of the status returns it.
 */
export function createApis(fetch: Fetch, { returnsWrites = false } = {}) {
  const configuration = configure(fetch, returnsWrites)
  const objects = new CustomObjectsApi(configuration)

  async function createEvent(event: KubeEvent, now: number, instance: string): Promise<void> {
    const body = { ...toEventObject(event, now, instance), reportingController: REPORTING_CONTROLLER }
    const { namespace } = event.regarding
    await call('create an Event', objects.createNamespacedCustomObject({ ...EVENTS, namespace, body }))
  }

  return { core: new CoreV1Api(configuration), objects, createEvent }
}

/** Returns the size of the patched object. Pass it through `call`. */
export async function mergePatch(fetch: Fetch, path: string, patch: object): Promise<number> {
  const { signal, release } = timeLimit(TIMEOUT_MS)
  const headers = { 'Content-Type': 'application/merge-patch+json' }
  try {
    const request = { method: 'PATCH', headers, body: JSON.stringify(patch), signal }
    const response = await fetch(new Request(`${KUBE_ORIGIN}${path}`, request))
    if (response.ok) return await discard(response)
    throw new ApiException(response.status, 'refused', await readObject(response), {})
  } finally {
    release()
  }
}

/** Identifies the program in the audit log of the API server. */
export const withUserAgent =
  (fetch: Fetch, program: string): Fetch =>
  (request) => {
    request.headers.set('User-Agent', `${program}/${VERSION}`)
    return fetch(request)
  }
