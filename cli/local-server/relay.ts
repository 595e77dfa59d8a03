/** Forwards the web UI's calls to the mint service and the cluster, as the user of the command. It forwards nothing else. */
import type { Fetch } from '../../src/core/deps.ts'
import { codeOf, wasNeverSent } from '../../src/core/error-code.ts'
import { BLOCK_SELECTOR, DELIVERY_API } from '../../src/core/web-ui.ts'
import { HEADERS, statusResponse } from '../../src/handlers/answer.ts'
import type { Bindings } from '../../src/handlers/context.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import type { App } from '../../src/node/server.ts'
import { VERSION } from '../../src/version.ts'
import { ServerError } from '../kubectl/server/error.ts'

/**
 * The pattern of a namespace or name in a path. It cannot match a dot segment, because it starts with a letter or a
 * digit.
 */
const NAME = '[a-z0-9][-a-z0-9.]*'
const CONFIG_MAPS = new RegExp(`^/api/v1/namespaces/${NAME}/configmaps$`)
const PARAMETERS = ['limit', 'continue', 'dryRun', 'fieldValidation']
const RESPONSE_HEADERS = ['Retry-After', 'Warning', 'Date']
const MAX_BODY_BYTES = 4096

export interface Destinations {
  /** Receives the requests for Credentials. */
  readonly mintService: Fetch
  /** Receives the requests for Logins, AccountSets and blocks. Undefined without a kubeconfig. */
  readonly cluster: Fetch | undefined
}

export function createRelay({ mintService, cluster }: Destinations, group: string): App {
  const isAllowed = allowCalls(group)
  return {
    async fetch(request, bindings) {
      const { pathname, searchParams } = new URL(request.url)
      const listsBlocks = isListOfBlocks(request.method, pathname, searchParams)
      const hasKnownQuery = [...searchParams.keys()].every(
        (name) => PARAMETERS.includes(name) || (listsBlocks && name === 'labelSelector'),
      )
      const destination = listsBlocks || pathname.startsWith(`/apis/${DELIVERY_API}/`) ? cluster : mintService
      if (!destination || !(listsBlocks || isAllowed(request.method, pathname)) || !hasKnownQuery)
        return forbid('mintonce ui forwards only the requests that the web UI needs')
      const body = await readBody(request, bindings)
      if (body === undefined) return forbid(`the body is incomplete or larger than ${MAX_BODY_BYTES} bytes`)

      // The browser's headers are not forwarded, because they could request impersonation.
      const headers = {
        Accept: 'application/json',
        'Content-Type': 'application/json',
        'User-Agent': `mintonce-ui/${VERSION}`,
      }
      const { method, signal } = request
      const url = `${KUBE_ORIGIN}${pathname}?${searchParams}`
      return destination(new Request(url, { method, headers, body, signal })).then(passBack, explainSilence)
    },
  }
}

function allowCalls(group: string): (method: string, path: string) => boolean {
  const api = (version: string) => `^/apis/${version.replaceAll('.', '\\.')}`
  const reading = (version: string, resource: string) =>
    new RegExp(`${api(version)}(/${resource}|/namespaces/${NAME}/${resource}(/${NAME})?)$`)
  const reads = [reading(`${group}/v1alpha1`, 'credentials'), reading(DELIVERY_API, '(logins|accountsets)')]
  const write = new RegExp(
    `${api(`${group}/v1alpha1`)}/namespaces/${NAME}/credentials/${NAME}/(mint|revoke)$`,
  )
  return (method, path) =>
    method === 'GET' ? reads.some((read) => read.test(path)) : method === 'POST' && write.test(path)
}

/** Whether the request lists the blocks of a namespace. Without exactly their selector, it would read other ConfigMaps. */
const isListOfBlocks = (method: string, path: string, query: URLSearchParams): boolean =>
  method === 'GET' && CONFIG_MAPS.test(path) && query.getAll('labelSelector').join('&') === BLOCK_SELECTOR

/** Reads the request body. Returns null for a GET request, and undefined if the body cannot be read. */
async function readBody({ method, signal }: Request, bindings: Bindings) {
  return method === 'GET' ? null : bindings.readBody?.(MAX_BODY_BYTES, signal).catch(() => undefined)
}

/**
 * Returns the response to the browser, with only a few of its headers. The type is always JSON, so that no server can
 * have its text shown as a page of this origin.
 */
function passBack({ status, headers, body }: Response): Response {
  const kept = RESPONSE_HEADERS.filter((name) => headers.has(name)).map((name) => [name, headers.get(name)])
  return new Response(body, {
    status,
    headers: { ...HEADERS, 'Content-Type': 'application/json', ...Object.fromEntries(kept) },
  })
}

/**
 * Turns a request that got no response into a Status. The failure codes tell the web UI whether the password may have
 * changed.
 */
function explainSilence(error: unknown): Response {
  const code = codeOf(error) ?? 'no reason'
  if (error instanceof ServerError)
    return statusResponse({
      code: 502,
      reason: 'InternalError',
      failureCode: 'KubeUnreachable',
      message: error.message,
    })
  if (code === 'NO_CREDENTIALS')
    return statusResponse({
      code: 401,
      reason: 'Unauthorized',
      message: 'authentication to the cluster failed: see the terminal for details',
    })
  return statusResponse({
    code: 502,
    reason: 'InternalError',
    failureCode: wasNeverSent(error) ? 'KubeUnreachable' : 'OutcomeUnknown',
    message: `the cluster did not answer (${code})`,
  })
}

const forbid = (message: string): Response => statusResponse({ code: 403, reason: 'Forbidden', message })
