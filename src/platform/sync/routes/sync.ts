/**
 * The handlers of the two `sync` subresources, with which a caller triggers work without waiting for a hint or a full sync.
 * One updates the account Secrets of a HelmRelease (`../sync.ts`). The other publishes the CA certificate that a
 * TenantProjection asks for (`../../trust-anchor/reconcile.ts`).
 */
import type { Context, Handler } from 'hono'
import type { Access, Failure, KubeFailure } from '../../../core/failure.ts'
import { isObject, parseJson } from '../../../core/json.ts'
import { fail, ok, type Result } from '../../../core/result.ts'
import { capitalize, fromUtf8 } from '../../../core/text.ts'
import { json, reject } from '../../../handlers/answer.ts'
import { readBody } from '../../../handlers/body.ts'
import { afterResponse, type Env, readSearchParams } from '../../../handlers/context.ts'
import { authorize, toAuthor } from '../../../handlers/identity.ts'
import { parseNamespace, parseQuery } from '../../../handlers/params.ts'
import { isDnsLabel, isDnsSubdomain } from '../../../k8s/names.ts'
import type { PlatformServices } from '../../services.ts'
import { anchorServicesWith, syncServicesWith } from '../../services.ts'
import { findRules } from '../served.ts'
import { type SyncReport, sync } from '../sync.ts'

/**
 * Handles `POST …/helmreleases/{release}/sync`, which syncs the account Secrets of one release. A sync is idempotent,
 * so a client or proxy may repeat it.
 */
export const syncRelease =
  (services: PlatformServices): Handler<Env> =>
  async (c) => {
    const target = parsePath(c, 'release', 'HelmRelease')
    if (!target.ok) return reject(c, target.failure)
    const { namespace, name: release } = target.value
    const { caller, signal } = c.var
    const request = await readRequest(c)
    const [allowed, needed] = await Promise.all([
      authorize(services, c, { ...SYNC, resource: 'helmreleases', ...target.value }),
      request.ok ? updateAccess(services, namespace, release, signal) : request,
    ])
    if (!allowed.ok) return reject(c, allowed.failure)
    if (!needed.ok) return reject(c, needed.failure)
    // kube-apiserver has not checked this permission.
    const mayUpdate = await services.authorize(caller, needed.value.access, { signal })
    if (!mayUpdate.ok) return reject(c, mayUpdate.failure)
    c.set('kind', needed.value.kind)

    const options = { ...toAuthor(caller), signal }
    const done = await sync(syncServicesWith(services, afterResponse(c)), { namespace, release }, options)
    if (!done.ok) {
      const cause = done.failure
      return reject(c, isConflict(cause) ? { reason: 'sync_refused', release, cause } : cause)
    }
    const outcome = done.value
    if (outcome.is === 'absent') return reject(c, { reason: 'release_not_found', release })
    if (outcome.is === 'unserved')
      return reject(c, { reason: 'release_not_found', release, why: outcome.why })
    const counts = countsOf(outcome.report)
    c.set('logFields', counts)
    const entries = Object.entries(counts)
    const message = entries.map(([what, count]) => `${what} ${count}`).join(', ')
    const causes = entries.map(([what, count]) => ({ reason: capitalize(what), message: String(count) }))
    return success(message, { name: release, group: services.group, kind: 'helmreleases', causes })
  }

/**
 * Handles `POST …/tenantprojections/{name}/sync`, which reconciles one TenantProjection. A CA that cannot be published
 * is still a 200, with the reason from the Ready condition.
 */
export const syncProjection =
  (services: PlatformServices): Handler<Env> =>
  async (c) => {
    const target = parsePath(c, 'projection', 'TenantProjection')
    if (!target.ok) return reject(c, target.failure)
    const { namespace, name } = target.value
    const request = await readRequest(c)
    // Only the platform may call this, so no second permission is needed.
    const allowed = await authorize(services, c, { ...SYNC, resource: 'tenantprojections', namespace, name })
    if (!allowed.ok) return reject(c, allowed.failure)
    if (!request.ok) return reject(c, request.failure)

    const anchors = anchorServicesWith(services, afterResponse(c))
    if (anchors === undefined) return reject(c, { reason: 'route_unknown' })
    const { reconcile } = await import('../../trust-anchor/reconcile.ts')
    const done = await reconcile(
      anchors,
      { method: 'projection', namespace, name },
      { signal: c.get('signal') },
    )
    if (!done.ok) {
      const cause = done.failure
      return reject(c, isConflict(cause) ? { reason: 'anchor_refused', name, cause } : cause)
    }
    if (done.value.is === 'absent') return reject(c, { reason: 'projection_not_found', name })
    const { reason, message, ready, wrote } = done.value
    c.set('logFields', { reason, ready, wrote })
    const details = { name, group: services.group, kind: 'tenantprojections', causes: [{ reason, message }] }
    return success(`${reason}: ${message}`, details)
  }

const SYNC = { verb: 'create', subresource: 'sync' } as const

function parsePath(c: Context<Env>, param: string, kind: string) {
  const namespace = parseNamespace(c.req.param('namespace'))
  if (!namespace.ok) return namespace
  const name = c.req.param(param) ?? ''
  if (isDnsSubdomain(name)) return ok({ namespace: namespace.value, name })
  return fail({ reason: 'request_malformed', message: `the ${kind} in the path is not a DNS-1123 subdomain` })
}

/** Validates the query and the body. A sync takes no options, but some clients send `{}`. */
async function readRequest(c: Context<Env>): Promise<Result<undefined>> {
  const query = parseQuery(readSearchParams(c))
  if (!query.ok) return query
  if (query.value.dryRun) return fail({ reason: 'request_malformed', message: 'dryRun is not supported' })
  const body = await readBody(c)
  if (!body.ok) return body
  if (body.value.length === 0 || isObject(parseJson(fromUtf8(body.value) ?? ''))) return ok(undefined)
  return fail({ reason: 'request_malformed', message: 'the body must be empty or a JSON object' })
}

const success = (message: string, details: object): Response =>
  json({ kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', message, details, code: 200 })

/** Returns the permission to update the application, which a sync requires, and the kind of the application. */
async function updateAccess(
  { kube, definitions }: PlatformServices,
  namespace: string,
  release: string,
  signal: AbortSignal,
): Promise<Result<{ readonly access: Access; readonly kind: string }>> {
  const [read, known] = await Promise.all([
    kube.getHelmRelease(namespace, release, { signal }),
    definitions.load({ signal }),
  ])
  if (!read.ok && read.failure.reason !== 'kube_not_served') return read
  if (!read.ok || read.value === undefined) return fail({ reason: 'release_not_found', release })
  const served = findRules(read.value, known)
  if (!served.ok) return served
  if ('is' in served.value) return fail({ reason: 'release_not_found', release, why: served.value.why })
  const { plural, definition } = served.value.rules
  if (plural === undefined || !isDnsLabel(plural)) {
    const problem = 'must be the plural of a resource'
    return fail({ reason: 'definition_wrong', definition, field: 'spec.application.plural', problem })
  }
  const { group, kind, name } = served.value.application
  return ok({ access: { verb: 'update', group, resource: plural, namespace, name }, kind })
}

/** Failures caused by the state of the cluster, and not by misconfiguration. */
const CONFLICTS: ReadonlySet<Failure['reason']> = new Set<Failure['reason']>([
  'kube_conflict',
  'kube_quota_exceeded',
  'kube_namespace_terminating',
  'kube_immutable',
])
const isConflict = (failure: Failure): failure is KubeFailure => CONFLICTS.has(failure.reason)

const countsOf = ({ created, adopted, marked, deleted, warnings }: SyncReport) => ({
  created: created.length,
  adopted: adopted.length,
  marked: marked.length,
  deleted: deleted.length,
  warnings,
})
