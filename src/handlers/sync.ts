import type { Context, Handler } from 'hono'
import type { Access, Cause, Failure, KubeFailure } from '../core/failure.ts'
import { isObject, parseJson } from '../core/json.ts'
import { fail, ok, type Result } from '../core/result.ts'
import { capitalize, fromUtf8 } from '../core/text.ts'
import { applicationOf } from '../credentials/application.ts'
import { type SyncReport, sync } from '../credentials/sync.ts'
import { isDnsLabel, isDnsSubdomain } from '../k8s/names.ts'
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

/** A subresource `sync` of one resource. */
interface SyncCall<P> {
  readonly resource: string
  /** In the singular, for a person. */
  readonly kind: string
  /** What the path and the log call its name. */
  readonly param: string
  /** Reads beside the access review. Nothing that was read counts before that has allowed the request. */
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
        message: `the ${kind} in the path is no DNS-1123 subdomain`,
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

/** There is nothing to say in a body; some clients send `{}` all the same. */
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

/** What whoever changes the application itself needs. */
interface Needed {
  readonly access: Access
  /** Of application. */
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
      // Nobody else has asked that one.
      const mayUpdate = await services.authorize(c.get('caller'), access, { signal: c.get('signal') })
      if (!mayUpdate.ok) return mayUpdate
      c.set('kind', kind)
      const synced = await syncNow(services, c, release)
      return synced.ok ? ok(doneOf(synced.value)) : synced
    },
  })

/** Nobody else than who may change the application itself is to have an effect on its accounts. */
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
    return fail({ reason: 'release_not_found', release: name, why: 'it is no application' })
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

/** What stands in the way is in the cluster and no mistake of the platform. */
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

/** The counts as causes, each with a reason of its own, and in words. */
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
 * `POST …/tenantprojections/{name}/sync`: publishes what it declares, now. Why it is not published is an answer like any
 * other: `200`, and the reason that the TenantProjection has in its condition Ready.
 */
export const syncProjection = (services: Services) =>
  syncHandler<undefined>(services, {
    resource: 'tenantprojections',
    kind: 'TenantProjection',
    param: 'projection',
    // It belongs to the platform alone: whoever may call this may know that there is none.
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
