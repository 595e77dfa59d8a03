/**
 * The read routes of Credentials: get, list and watch. After the access review, a list continues in `list.ts` unless it
 * selects one Credential, and a watch continues in `watch.ts`. A request that names a team returns the caller's own
 * account in that team.
 */
import type { Context, Handler, MiddlewareHandler } from 'hono'
import { fail, malformed, ok, type Result } from '../core/result.ts'
import { visibleSecrets } from '../credentials/chosen-namespaces.ts'
import { howToDeclare } from '../credentials/find/declared-by-secret.ts'
import { SECRET_SUFFIX } from '../credentials/naming.ts'
import { hasAccountLabel } from '../credentials/secret/account-secret.ts'
import { identifyDeclarer } from '../credentials/secret/ownership.ts'
import { isPasswordId, PASSWORD_ID_RULE, recordsId } from '../credentials/secret/password-ids.ts'
import { chooseMember } from '../credentials/team/choose-member.ts'
import { findMember, type Member } from '../credentials/team/member.ts'
import { readOwnCredential } from '../credentials/team/view.ts'
import { showingTemplateConsent, withTemplateConsent } from '../credentials/view/template-consent.ts'
import {
  ACCOUNT_SELECTOR,
  type CredentialView,
  completeView,
  readCredential,
  type StoredCredential,
} from '../credentials/view/view.ts'
import type { StoredSecret } from '../k8s/objects.ts'
import { json, reject } from './answer.ts'
import { type Env, readSearchParams } from './context.ts'
import { authorize } from './identity.ts'
import { createLister } from './list.ts'
import { type ListQuery, parseListQuery, type WatchQuery } from './list-query.ts'
import { createListTurns } from './list-turns.ts'
import { chooseLogLevel } from './middleware.ts'
import { parseNamespace, parseTarget } from './params.ts'
import { chooseFormat, type Presentation, toList } from './presentation.ts'
import type { Services } from './services.ts'
import { createWatcher } from './watch.ts'

/** Handles `GET …/credentials/{name}`. It does not read definitions, so a broken one cannot hide a Credential. */
export const get =
  (services: Services): Handler<Env> =>
  async (c) => {
    const target = parseTarget(c.req.param('namespace'), c.req.param('credential'))
    if (!target.ok) return reject(c, target.failure)
    const { namespace, name } = target.value
    const [allowed, secret] = await Promise.all([
      authorize(services, c, { verb: 'get', resource: 'credentials', namespace, name }),
      services.kube.getSecret(namespace, `${name}${SECRET_SUFFIX}`, { signal: c.get('signal') }),
    ])
    // Nothing that was read may be used or revealed until the review has allowed the request.
    if (!allowed.ok) return reject(c, allowed.failure)
    const format = chooseFormat(services, c)
    if (!format.ok) return reject(c, format.failure)

    if (!secret.ok) return reject(c, secret.failure)
    const shown = secret.value
      ? await withTemplateConsent(services.kube, secret.value, { signal: c.get('signal') })
      : secret
    if (!shown.ok) return reject(c, shown.failure)
    const id = readSearchParams(c).get('id')
    const views = await (id === null
      ? viewsByName(services, c, shown.value)
      : viewsById(services, c, shown.value, { name, id }))
    if (!views.ok) return reject(c, views.failure)
    const [view] = views.value
    if (view === undefined) {
      const isFaulty =
        secret.value && hasAccountLabel(secret.value) && identifyDeclarer(secret.value) === 'secret'
      return reject(c, {
        reason: 'credential_not_found',
        name,
        ...(isFaulty && { why: howToDeclare(name, secret.value) }),
      })
    }
    c.set('kind', view.spec.application?.kind)
    return json(format.value.one(view), 200, format.value.headers([view]))
  }

/** Handles `GET …/credentials`, in one namespace or in all, with or without `?watch`. */
export function list(services: Services): Handler<Env> {
  const takeTurn = createListTurns(services.deps.now)
  const sendList = createLister(services, takeTurn)
  const stream = createWatcher(services, takeTurn)
  return async (c) => {
    const namespace = c.req.param('namespace')
    const checked = parseNamespace(namespace)
    if (namespace && !checked.ok) return reject(c, checked.failure)
    const query = parseListQuery(readSearchParams(c))
    if (!query.ok) return reject(c, query.failure)
    const { exactName, selectsTeams, watch, ...selection } = query.value
    const verb = watch ? 'watch' : 'list'
    c.set('verb', verb)
    const allowed = await authorize(services, c, {
      verb,
      resource: 'credentials',
      ...(namespace && { namespace }),
      ...(exactName && { name: exactName }),
    })
    if (!allowed.ok) return reject(c, allowed.failure)
    const format = chooseFormat(services, c)
    if (!format.ok) return reject(c, format.failure)

    const labelSelector = [ACCOUNT_SELECTOR, selection.labelSelector].filter(Boolean).join()
    const selectors = { ...selection, labelSelector }
    // kubectl waits for one object with a list and a watch that name it. A team's name has a dot.
    const isSingle = namespace !== undefined && exactName !== undefined
    const mayNameTeam = isSingle && exactName.includes('.') && !selectsTeams
    const listing = { namespace, selectors, isSingle, mayNameTeam, format: format.value }
    // The stream of a HEAD response would never be read, and therefore never closed.
    if (watch && c.req.method === 'GET') return startWatch(services, c, listing, stream, watch)
    return isSingle ? sendSingle(services, c, listing) : sendList(c, listing)
  }
}

/** A list or a watch that the access review has allowed. */
interface Listing {
  readonly namespace: string | undefined
  readonly selectors: Omit<ListQuery, 'exactName' | 'selectsTeams' | 'watch'> & {
    readonly labelSelector: string
  }
  /** Whether the request selects at most one Credential. Such a request does not wait for a turn. */
  readonly isSingle: boolean
  readonly mayNameTeam: boolean
  readonly format: Presentation
}

async function sendSingle(services: Services, c: Context<Env>, listing: Listing): Promise<Response> {
  const { namespace, selectors, mayNameTeam, format } = listing
  const secrets = showingTemplateConsent(visibleSecrets(services.kube), services.kube)
  const page = await secrets.listSecrets(namespace, { ...selectors, signal: c.get('signal') })
  if (!page.ok) return reject(c, page.failure)
  const { items, resourceVersion, continue: next } = page.value
  const views = mayNameTeam
    ? await viewsByName(services, c, items[0])
    : ok(await viewsOf(services, items.map(readCredential)))
  if (!views.ok) return reject(c, views.failure)
  const body = toList(format, views.value, { resourceVersion, continue: next })
  return json(body, 200, format.headers(views.value, secrets.warnings()))
}

async function startWatch(
  services: Services,
  c: Context<Env>,
  listing: Listing,
  stream: ReturnType<typeof createWatcher>,
  watch: WatchQuery,
): Promise<Response> {
  const member = await findWatchedMember(services, c, listing)
  if (!member.ok) return reject(c, member.failure)
  const { namespace, selectors, isSingle, format } = listing
  return stream(c, { ...watch, namespace, selectors, isSingle, format, member: member.value })
}

async function findWatchedMember(
  services: Services,
  c: Context<Env>,
  { namespace, selectors, mayNameTeam }: Listing,
): Promise<Result<Member | undefined>> {
  if (!mayNameTeam) return ok(undefined)
  const options = { ...selectors, signal: c.get('signal') }
  const named = await visibleSecrets(services.kube).listSecrets(namespace, options)
  return named.ok ? findCaller(services, c, named.value.items[0]) : named
}

/** Reads the caller's ordinary account in a team. The result is undefined unless the Secret is a team's. */
const findCaller = ({ kube }: Services, c: Context<Env>, secret: StoredSecret | undefined) =>
  findMember(kube, secret, c.get('caller').username, { signal: c.get('signal') })

/**
 * Returns the view of the Secret's Credential, as a list of at most one. For a team, that is the caller's own account.
 */
async function viewsByName(
  services: Services,
  c: Context<Env>,
  secret: StoredSecret | undefined,
): Promise<Result<readonly CredentialView[]>> {
  const member = await findCaller(services, c, secret)
  if (!member.ok) return member
  const credential = member.value ? readOwnCredential(member.value) : secret && readCredential(secret)
  return ok(await viewsOf(services, [credential]))
}

/**
 * Handles `?id=`: returns the view of the account whose history has this password. Under the name of a team, it can be
 * one of the caller's slots.
 */
async function viewsById(
  services: Services,
  c: Context<Env>,
  secret: StoredSecret | undefined,
  { name, id }: { readonly name: string; readonly id: string },
): Promise<Result<readonly CredentialView[]>> {
  if (!isPasswordId(id)) return malformed(`id ${PASSWORD_ID_RULE}`)
  if (!secret) return ok([])
  const member = await chooseMember(services, secret, {
    person: c.get('caller').username,
    id,
    signal: c.get('signal'),
  })
  if (!member.ok) return member
  if (!recordsId(member.value?.secret ?? secret, id))
    return fail({
      reason: 'credential_not_found',
      name,
      why: `its history has no password with the id ${id}`,
    })
  return ok(
    await viewsOf(services, [member.value ? readOwnCredential(member.value) : readCredential(secret)]),
  )
}

async function viewsOf({ engines, kube }: Services, credentials: readonly (StoredCredential | undefined)[]) {
  const checked = await engines.check(credentials.filter((credential) => credential !== undefined))
  return checked.map((each) => completeView(each, kube.serverNow()))
}

/** Logs a read request if it fails. Successful reads are not logged. */
export const logRejection =
  ({ deps }: Services): MiddlewareHandler<Env> =>
  async (c, next) => {
    await next()
    const failure = c.get('failure')
    if (failure) deps.log(chooseLogLevel(c), 'refused', { path: c.req.path, code: c.res.status, failure })
  }
