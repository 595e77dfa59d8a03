import type { Context, Handler } from 'hono'
import type { Access, Cause, Failure, KubeFailure } from '../core/failure.ts'
import { isObject, parseJson } from '../core/json.ts'
import { fail, ok, type Result } from '../core/result.ts'
import { capitalize, fromUtf8 } from '../core/text.ts'
import { applicationOf } from '../credentials/application.ts'
import { isDnsLabel, isDnsSubdomain } from '../k8s/names.ts'
import { type SyncReport, sync } from '../sync/sync.ts'
import { json, refuse } from './answer.ts'
import { readBody } from './body.ts'
import { afterResponse, type Env, queryOf } from './context.ts'
import { authorize, authorOf } from './identity.ts'
import { parseNamespace, parseQuery } from './params.ts'
import type { Services } from './services.ts'
import { anchorServicesWith, syncServicesWith } from './sync-services.ts'

/** What a path names: `…/namespaces/{namespace}/{resource}/{name}/sync`. */
interface Named {
  readonly namespace: string
  readonly name: string
}

/** What a call has done. */
interface Done {
  readonly message: string
  readonly causes: readonly Cause[]
  /** For the log. */
  readonly fields: Readonly<Record<string, unknown>>
}

/** The `sync` subresource of one resource. */
interface SyncCall<P> {
  readonly resource: string
  /** For messages. */
  readonly kind: string
  /** The route parameter that holds the object's name. */
  readonly param: string
  /** Runs beside the access review. Its result is used only if the review allows the request. */
  readonly prepare: (named: Named, options: { readonly signal: AbortSignal }) => Promise<Result<P>>
  readonly perform: (c: Context<Env>, named: Named, prepared: P) => Promise<Result<Done>>
}

/** Responds with a Status that says what was done. A sync is idempotent, so a client or proxy may repeat it. */
const syncHandler =
  <P>(services: Services, { resource, kind, param, prepare, perform }: SyncCall<P>): Handler<Env> =>
  async (c) => {
    const namespace = parseNamespace(c.req.param('namespace'))
    if (!namespace.ok) return refuse(c, namespace.failure)
    const name = c.req.param(param) ?? ''
    if (!isDnsSubdomain(name)) {
      return refuse(c, {
        reason: 'request_malformed',
        message: `the ${kind} in the path is not a DNS-1123 subdomain`,
      })
    }
    const target = { namespace: namespace.value, name }
    const request = await readRequest(c)
    const [allowed, prepared] = await Promise.all([
      authorize(services, c, { verb: 'create', resource, subresource: 'sync', ...target }),
      request.ok ? prepare(target, { signal: c.get('signal') }) : request,
    ])
    if (!allowed.ok) return refuse(c, allowed.failure)
    if (!prepared.ok) return refuse(c, prepared.failure)
    const done = await perform(c, target, prepared.value)
    if (!done.ok) return refuse(c, done.failure)
    c.set('logFields', done.value.fields)
    return json(successOf({ name, group: services.group, kind: resource }, done.value))
  }

/** A sync takes no options, but some clients send `{}`. */
async function readRequest(c: Context<Env>): Promise<Result<undefined>> {
  const query = parseQuery(queryOf(c))
  if (!query.ok) return query
  if (query.value.dryRun) return fail({ reason: 'request_malformed', message: 'dryRun is not supported' })
  const body = await readBody(c)
  if (!body.ok) return body
  if (body.value.length === 0 || isObject(parseJson(fromUtf8(body.value) ?? ''))) return ok(undefined)
  return fail({ reason: 'request_malformed', message: 'the body must be empty or a JSON object' })
}

/** `metav1.Status`. */
const successOf = (details: object, { message, causes }: Done) => ({
  kind: 'Status',
  apiVersion: 'v1',
  metadata: {},
  status: 'Success',
  message,
  details: { ...details, causes },
  code: 200,
})

/** The permission to update the application. */
interface Needed {
  readonly access: Access
  /** The kind of application. */
  readonly kind: string
}

/** `POST …/helmreleases/{release}/sync`. */
export const syncRelease = (services: Services) =>
  syncHandler<Needed>(services, {
    resource: 'helmreleases',
    kind: 'HelmRelease',
    param: 'release',
    prepare: (release, options) => updateAccess(services, release, options),
    perform: async (c, release, { access, kind }) => {
      // kube-apiserver has not checked this permission.
      const mayUpdate = await services.authorize(c.get('caller'), access, { signal: c.get('signal') })
      if (!mayUpdate.ok) return mayUpdate
      c.set('kind', kind)
      const synced = await syncNow(services, c, release)
      return synced.ok ? ok(doneOf(synced.value)) : synced
    },
  })

/** A sync requires the right to update the application. */
async function updateAccess(
  { kube, definitions }: Services,
  { namespace, name }: Named,
  options: { readonly signal: AbortSignal },
): Promise<Result<Needed>> {
  const [release, known] = await Promise.all([
    kube.getHelmRelease(namespace, name, options),
    definitions.load(options),
  ])
  if (!release.ok && release.failure.reason !== 'kube_not_served') return release
  if (!release.ok || release.value === undefined) return fail({ reason: 'release_not_found', release: name })
  const application = applicationOf(release.value)
  if (application === undefined) {
    return fail({ reason: 'release_not_found', release: name, why: 'it is not an application' })
  }
  if (!known.ok) return known
  const { kind } = application
  const rules = known.value.rulesFor(kind)
  if (!rules.ok) return rules
  if (rules.value === undefined) {
    const why = `applications of kind ${kind} have no minted credentials`
    return fail({ reason: 'release_not_found', release: name, why })
  }
  const { plural, definition } = rules.value
  if (plural === undefined || !isDnsLabel(plural)) {
    const field = 'spec.application.plural'
    return fail({
      reason: 'definition_wrong',
      definition,
      field,
      problem: 'must be the plural of a resource',
    })
  }
  const resource = { group: application.group, resource: plural }
  return ok({ access: { verb: 'update', ...resource, namespace, name: application.name }, kind })
}

async function syncNow(
  services: Services,
  c: Context<Env>,
  { namespace, name: release }: Named,
): Promise<Result<SyncReport>> {
  const target = { namespace, release }
  const done = await sync(syncServicesWith(services, afterResponse(c)), target, {
    ...authorOf(c.get('caller')),
    signal: c.get('signal'),
  })
  if (!done.ok) {
    return isConflict(done.failure) ? fail({ reason: 'sync_refused', release, cause: done.failure }) : done
  }
  if (done.value.is === 'synced') return ok(done.value.report)
  const why = done.value.is === 'unserved' ? { why: done.value.why } : {}
  return fail({ reason: 'release_not_found', release, ...why })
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

/** Reports the counts both as causes and in the message. */
function doneOf(report: SyncReport): Done {
  const fields = countsOf(report)
  const counts = Object.entries(fields)
  return {
    message: counts.map(([what, count]) => `${what} ${count}`).join(', '),
    causes: counts.map(causeOf),
    fields,
  }
}

const causeOf = ([what, count]: readonly [string, number]) => ({
  reason: capitalize(what),
  message: String(count),
})

/**
 * `POST …/tenantprojections/{name}/sync`. A CA that cannot be published is still a 200, with the reason from the Ready
 * condition.
 */
export const syncProjection = (services: Services) =>
  syncHandler<undefined>(services, {
    resource: 'tenantprojections',
    kind: 'TenantProjection',
    param: 'projection',
    // Only the platform may call this, so no second permission is needed.
    prepare: async () => ok(undefined),
    perform: (c, projection) => publishNow(services, c, projection),
  })

async function publishNow(
  services: Services,
  c: Context<Env>,
  { namespace, name }: Named,
): Promise<Result<Done>> {
  const anchors = anchorServicesWith(services, afterResponse(c))
  if (anchors === undefined) return fail({ reason: 'route_unknown' })
  const { reconcile } = await import('../trust-anchor/reconcile.ts')
  const done = await reconcile(anchors, { leg: 'projection', namespace, name }, { signal: c.get('signal') })
  if (!done.ok) {
    return isConflict(done.failure) ? fail({ reason: 'anchor_refused', name, cause: done.failure }) : done
  }
  if (done.value.is === 'absent') return fail({ reason: 'projection_not_found', name })
  const { reason, message, ready, wrote } = done.value
  return ok({
    message: `${reason}: ${message}`,
    causes: [{ reason, message }],
    fields: { reason, ready, wrote },
  })
}
