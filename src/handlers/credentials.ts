import type { Context, Handler, MiddlewareHandler } from 'hono'
import { fail, type Result } from '../core/result.ts'
import { hasAccountLabel } from '../credentials/account-secret.ts'
import { howToDeclare } from '../credentials/declared-by-secret.ts'
import { SECRET_SUFFIX } from '../credentials/naming.ts'
import { declarerOf } from '../credentials/ownership.ts'
import { ACCOUNT_SELECTOR, type CredentialView, credentialIn, withApplied } from '../credentials/view.ts'
import type { StoredSecret } from '../k8s/objects.ts'
import { json, refuse } from './answer.ts'
import { type Env, queryOf } from './context.ts'
import { authorize } from './identity.ts'
import { parseListQuery } from './list-query.ts'
import { negotiate, type Representation } from './media-type.ts'
import { levelOf } from './middleware.ts'
import { parseNamespace, parseTarget } from './params.ts'
import { API_VERSION, type Services } from './services.ts'
import { tableOf } from './table.ts'
import { createWatcher } from './watch.ts'

/** `GET …/credentials/{name}`. Reads no definition, so a broken one hides nothing. */
export const get =
  (services: Services): Handler<Env> =>
  async (c) => {
    const target = parseTarget(c.req.param('namespace'), c.req.param('credential'))
    if (!target.ok) return refuse(c, target.failure)
    const { namespace, name } = target.value
    const allowed = await authorize(services, c, { verb: 'get', resource: 'credentials', namespace, name })
    if (!allowed.ok) return refuse(c, allowed.failure)
    const as = representationOf(c)
    if (!as.ok) return refuse(c, as.failure)

    const secret = await services.kube.getSecret(namespace, `${name}${SECRET_SUFFIX}`, {
      signal: c.get('signal'),
    })
    if (!secret.ok) return refuse(c, secret.failure)
    const [view] = await viewsOf(services, secret.value ? [secret.value] : [])
    if (view === undefined) {
      const isFaulty = secret.value && hasAccountLabel(secret.value) && declarerOf(secret.value) === 'secret'
      return refuse(c, {
        reason: 'credential_not_found',
        name,
        ...(isFaulty && { why: howToDeclare(name, secret.value) }),
      })
    }
    c.set('kind', view.spec.application?.kind)
    return json(present(services, c, as.value, view))
  }

/** `GET …/credentials`, in one namespace or in all, with or without `?watch`. */
export function list(services: Services): Handler<Env> {
  const stream = createWatcher(services)
  return async (c) => {
    const namespace = c.req.param('namespace')
    const checked = parseNamespace(namespace)
    if (namespace && !checked.ok) return refuse(c, checked.failure)
    const query = parseListQuery(queryOf(c))
    if (!query.ok) return refuse(c, query.failure)
    const { exactName, watch, ...selection } = query.value
    const verb = watch ? 'watch' : 'list'
    c.set('verb', verb)
    const allowed = await authorize(services, c, {
      verb,
      resource: 'credentials',
      ...(namespace && { namespace }),
      ...(exactName && { name: exactName }),
    })
    if (!allowed.ok) return refuse(c, allowed.failure)
    const as = representationOf(c)
    if (!as.ok) return refuse(c, as.failure)

    const labelSelector = [ACCOUNT_SELECTOR, selection.labelSelector].filter(Boolean).join()
    // Nobody would read, and so end, the stream of a HEAD.
    if (watch && c.req.method === 'GET') {
      return stream(c, {
        ...watch,
        namespace,
        selectors: { ...selection, labelSelector },
        isTable: as.value === 'table',
        present: (view) => present(services, c, as.value, view),
      })
    }
    const page = await services.kube.listSecrets(namespace, {
      ...selection,
      labelSelector,
      signal: c.get('signal'),
    })
    if (!page.ok) return refuse(c, page.failure)
    const metadata = { resourceVersion: page.value.resourceVersion, continue: page.value.continue }
    const views = await viewsOf(services, page.value.items)
    if (as.value === 'table') return json(table(services, c, views, metadata))
    const items = views.map((view) => present(services, c, 'object', view))
    return json({ ...typeOf(services, 'CredentialList'), metadata, items })
  }
}

const viewsOf = async ({ engines }: Services, secrets: readonly StoredSecret[]) =>
  (await engines.check(secrets.flatMap((secret) => credentialIn(secret) ?? []))).map(withApplied)

const present = (services: Services, c: Context<Env>, as: Representation, view: CredentialView): unknown =>
  as === 'table'
    ? table(services, c, [view], { resourceVersion: view.metadata.resourceVersion })
    : { ...typeOf(services, 'Credential'), ...view }

/** Reads are logged only when they fail. */
export const logRefusal =
  ({ deps }: Services): MiddlewareHandler<Env> =>
  async (c, next) => {
    await next()
    const failure = c.get('failure')
    if (failure) deps.log(levelOf(c), 'refused', { path: c.req.path, code: c.res.status, failure })
  }

const typeOf = ({ group }: Services, kind: string) => ({ apiVersion: `${group}/${API_VERSION}`, kind })

const representationOf = (c: Context<Env>): Result<Representation> => {
  const include = queryOf(c).get('includeObject') ?? ''
  if (include !== '' && !INCLUDE.has(include)) {
    return fail({
      reason: 'request_malformed',
      message: 'includeObject must be "None", "Metadata" or "Object"',
    })
  }
  return negotiate(c.req.raw.headers.get('Accept'))
}

const INCLUDE: ReadonlyMap<string, 'None' | 'Metadata' | 'Object'> = new Map([
  ['None', 'None'],
  ['Metadata', 'Metadata'],
  ['Object', 'Object'],
])

const table = (
  services: Services,
  c: Context<Env>,
  views: readonly CredentialView[],
  metadata: Readonly<Record<string, unknown>>,
): unknown =>
  tableOf(views, metadata, {
    apiVersion: `${services.group}/${API_VERSION}`,
    includeObject: INCLUDE.get(queryOf(c).get('includeObject') ?? '') ?? 'Metadata',
    now: services.deps.now(),
  })
