/**
 * The sandbox's request handler. It parses the path, enforces RBAC, and dispatches to `access.ts` for reviews,
 * `list.ts` for lists and watches, and `write.ts` for single objects. `sandbox.ts` has already authenticated the user.
 */
import { own, parseJson, textsOf } from '../../src/core/json.ts'
import { enforceRbac, reviewAccess, reviewToken, type TokenUser, type User } from './access.ts'
import { listObjects, type Snapshots, watchObjects } from './list.ts'
import { DEFINITIONS, groupOf, RESOURCE_TYPES, type RequestPath } from './objects.ts'
import { applyPatch, mergePatch } from './patch.ts'
import { badRequest, invalid, StatusError, unsupportedMediaType } from './status.ts'
import type { Store } from './store.ts'
import { create, getObject, remove, update } from './write.ts'

export interface Server {
  readonly store: Store
  readonly snapshots: Snapshots
  readonly tokens: Map<string, TokenUser>
  /** Whether the CRD of ApplicationDefinition keeps `spec.credentials`. */
  isDefinitionPatched: boolean
}

interface ApiRequest {
  readonly verb: string
  readonly query: URLSearchParams
  readonly mediaType: string
  readonly body: unknown
  readonly isStatus: boolean
  readonly raw: Request
}

const VERSION = { major: '1', minor: '36', gitVersion: 'v1.36.0+sandbox', platform: 'sandbox' }
/** Captures the API version, namespace, resource, name and subresource. */
const PATH = /^\/apis?\/(v1|[^/]+\/[^/]+)(?:\/namespaces\/([^/]+))?\/([^/]+)(?:\/([^/]+))?(?:\/([^/]+))?$/

/** Answers a request, with 401 if there is no user. Like `fetch`, rejects if the request was aborted. */
export async function respond(server: Server, user: User | undefined, request: Request): Promise<Response> {
  const text = await request.text()
  request.signal.throwIfAborted()
  try {
    if (user === undefined) throw new StatusError(401, 'Unauthorized', 'Unauthorized')
    return route(server, user, request, text) ?? new Response('404 page not found\n', { status: 404 })
  } catch (error) {
    if (!(error instanceof StatusError)) throw error
    return Response.json(error.status, { status: error.status.code })
  }
}

/**
 * Authorizes and handles a request, or returns undefined for an unknown path. It is synchronous, so nothing happens
 * between a request's reads and its write.
 */
function route(server: Server, user: User, raw: Request, text: string): Response | undefined {
  const { method, url, headers } = raw
  const { pathname, searchParams: query } = new URL(url)
  if (pathname === '/version') return Response.json(VERSION)
  if (/^\/(livez|readyz|healthz)$/.test(pathname)) return new Response('ok')
  const [, apiVersion, namespace = '', resource = '', name = '', subresource = ''] = PATH.exec(pathname) ?? []
  if (apiVersion === undefined) return undefined
  const verb = verbOf(method, name, query)
  // For authorization, a namespace is inside itself.
  const scope = resource === 'namespaces' ? name : namespace
  enforceRbac(server.store, user, {
    verb,
    group: groupOf(apiVersion),
    resource,
    subresource,
    namespace: scope,
    name,
  })

  const mediaType = headers.get('content-type')?.split(';')[0] ?? 'application/json'
  if (text && verb !== 'patch' && mediaType !== 'application/json') throw unsupportedMediaType(mediaType)
  const body = text ? parseJson(text) : undefined
  if (text && body === undefined) throw badRequest('the body is not valid JSON')
  const reviewed = verb === 'create' && review(server, user, pathname, own(body, 'spec'))
  if (reviewed) return Response.json({ apiVersion, ...reviewed }, { status: 201 })
  const type = RESOURCE_TYPES.find((each) => each.plural === resource && each.apiVersion === apiVersion)
  const isStatus = subresource === 'status'
  if (type === undefined || (subresource && !isStatus)) return undefined
  return serve(server, { type, namespace, name }, { verb, query, mediaType, body, isStatus, raw })
}

function verbOf(method: string, name: string, query: URLSearchParams): string {
  const verbs: Readonly<Record<string, string>> = name
    ? { GET: 'get', PUT: 'update', PATCH: 'patch', DELETE: 'delete' }
    : { GET: /^(true|1)$/.test(query.get('watch') ?? '') ? 'watch' : 'list', POST: 'create' }
  return verbs[method] ?? method
}

function review({ store, tokens }: Server, user: User, path: string, spec: unknown): object | undefined {
  switch (path) {
    case '/apis/authentication.k8s.io/v1/tokenreviews':
      return { kind: 'TokenReview', spec, status: reviewToken(tokens, spec) }
    case '/apis/authentication.k8s.io/v1/selfsubjectreviews':
      return { kind: 'SelfSubjectReview', status: { userInfo: user } }
    case '/apis/authorization.k8s.io/v1/subjectaccessreviews':
      return { kind: 'SubjectAccessReview', spec, status: reviewAccess(store, spec) }
    default:
      return undefined
  }
}

function serve(server: Server, target: RequestPath, request: ApiRequest): Response {
  const { store, snapshots } = server
  const { verb, query, mediaType, body, isStatus } = request
  const write = { ...target, isStatus, dryRun: isDryRun(request) }
  // The released CRD of ApplicationDefinition hides `spec.credentials` from reads.
  const isPruned = target.type === DEFINITIONS && !server.isDefinitionPatched
  const pruned = (object: object) => (isPruned ? mergePatch(object, { spec: { credentials: null } }) : object)
  switch (verb) {
    case 'get':
      return Response.json(pruned(getObject(store, target)))
    case 'list': {
      const page = listObjects(store, snapshots, target, query)
      return Response.json({ ...page, items: page.items.map(pruned) })
    }
    case 'watch':
      return watchObjects(store, target, request.raw)
    case 'create':
      return Response.json(create(store, write, body), { status: 201 })
    case 'update':
      return Response.json(update(store, write, body))
    case 'patch':
      return Response.json(update(store, write, applyPatch(getObject(store, target), body, mediaType)))
    case 'delete':
      return Response.json(remove(store, write, own(body, 'preconditions')))
    default:
      throw new StatusError(405, 'MethodNotAllowed', `the sandbox does not support ${verb} on this path`)
  }
}

/** Whether the request is a dry run. If a DELETE has a body, its query is ignored, as in kube-apiserver. */
function isDryRun({ verb, body, query }: ApiRequest): boolean {
  const values = verb === 'delete' && body ? textsOf(own(body, 'dryRun')) : query.getAll('dryRun')
  if (values.some((value) => value !== 'All')) throw invalid('Options', '', 'dryRun', 'must be "All"')
  return values.length > 0
}
