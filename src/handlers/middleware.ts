/**
 * The middleware that the routes share: metrics, path checks, load shedding, timeouts, the request log and error
 * responses. Both the API (`app.ts`) and the admission webhooks (`platform/sync/routes/admission-app.ts`) build on it.
 */
import { type Context, type ErrorHandler, type Handler, Hono, type MiddlewareHandler } from 'hono'
import { methodNotAllowed } from 'hono/method-not-allowed'
import { TrieRouter } from 'hono/router/trie-router'
import type { Caller } from '../auth/authenticator.ts'
import type { Deps, LogLevel } from '../core/deps.ts'
import { secondsBetween, type Verb } from '../core/deps.ts'
import { describeCrash } from '../core/error-code.ts'
import type { LogEvent } from '../core/log-events.ts'
import { capitalize } from '../core/text.ts'
import { timeLimit } from '../core/time-limit.ts'
import { crashResponse, reject } from './answer.ts'
import type { Env } from './context.ts'
import { checkTarget, NO_WEB_UI } from './params.ts'
import { API_VERSION } from './services.ts'

interface Shared {
  readonly group: string
  readonly deps: Pick<Deps, 'now' | 'log' | 'metrics'>
}

/** An app without routes, with the middleware that every request passes through on either port. */
export function createBaseApp(services: Shared): Hono<Env> {
  // The default router compiles all routes during the first request.
  const app = new Hono<Env>({ router: new TrieRouter() })
  return app
    .use(defaults(services))
    .use(measured(services))
    .use(plainPath)
    .use(methodNotAllowed({ app, onMethodNotAllowed: wrongMethod }))
    .notFound((c) => reject(c, { reason: 'route_unknown' }))
    .onError(logCrash(services))
}

const defaults =
  ({ group }: Shared): MiddlewareHandler<Env> =>
  (c, next) => {
    c.env ??= {}
    c.set('group', group)
    c.set('signal', c.req.raw.signal)
    return next()
  }

/** Counts and times every request except probes. */
const measured =
  ({ deps: { now, metrics } }: Shared): MiddlewareHandler<Env> =>
  async (c, next) => {
    const startedAt = now()
    await next()
    const verb = c.get('verb') ?? 'other'
    if (verb === 'probe') return
    metrics.request({ verb, code: c.res.status, kind: c.get('kind') ?? '' }, secondsBetween(startedAt, now()))
  }

/** Rejects a path that a proxy could interpret differently. `c.req.path` is of no use here: it is already decoded. */
const plainPath: MiddlewareHandler<Env> = async (c, next) => {
  const checked = checkTarget(c.env.rawTarget ?? c.req.url.replace(/^\w+:\/\/[^/]*/, ''))
  return checked.ok ? next() : reject(c, checked.failure)
}

function wrongMethod(c: Context<Env>, allow: readonly string[]): Response {
  const { method, path } = c.req
  // The first message is for users of `kubectl edit`, `apply`, `label` and `delete`.
  const advice = /\/namespaces\/[^/]+\/credentials(\/[^/]+)?$/.test(path)
    ? ': credentials are read only. POST to .../credentials/NAME/mint or .../revoke, or use kubectl mint'
    : `: use ${allow.join(' or ')}`
  // Drop the 404, or Hono would merge the two responses.
  c.res = undefined
  return reject(c, {
    reason: 'method_not_allowed',
    allow,
    message: `${method} is not supported on ${path}${advice}`,
  })
}

/** Describes the API for a caller who has the wrong URL. It reveals no more than discovery, which is public. */
export const describeApi = (group: string): string =>
  `serves the API group ${group}. To mint a password, POST to /apis/${group}/${API_VERSION}/namespaces/NAMESPACE/credentials/NAME/mint`

/** Responds with a 404 and a hint. The usual causes are the wrong API group and the bare URL of the service. */
export const routeUnknown = (c: Context<Env>): Response =>
  reject(c, {
    reason: 'route_unknown',
    hint: c.req.path === '/ui' ? NO_WEB_UI : `it ${describeApi(c.get('group'))}`,
  })

export const pathTooLong: Handler<Env> = (c) =>
  reject(c, { reason: 'request_malformed', message: 'the path has segments after the name of the call' })

/** Logs where an error happened, but not its message, which may quote a secret. */
const logCrash =
  ({ deps }: Shared): ErrorHandler<Env> =>
  (error) => {
    deps.log('error', 'crashed', describeCrash(error))
    return crashResponse()
  }

/** The first middleware of every route. Labels the request for metrics and rejects it if the port is at capacity. */
export const countAs =
  (verb: Verb | 'probe'): MiddlewareHandler<Env> =>
  async (c, next) => {
    c.set('verb', verb)
    return c.env.reserve?.(0) === false ? reject(c, { reason: 'overloaded' }) : next()
  }

/** Makes `c.get('signal')` fire after this time. Unlike `hono/timeout`, it waits for the handler, which knows what was written. */
export const timeout =
  (milliseconds: number): MiddlewareHandler<Env> =>
  (c, next) => {
    const { signal, clear } = timeLimit(milliseconds, c.req.raw.signal)
    c.set('signal', signal)
    return next().finally(clear)
  }

/** Writes one log line for each request, before the response is sent. */
export const logged =
  (
    { deps: { now, log } }: Shared,
    event: LogEvent,
    fieldsOf: (c: Context<Env>) => object,
  ): MiddlewareHandler<Env> =>
  async (c, next) => {
    const startedAt = now()
    let isLogged = false
    const logNow = (code: number) => {
      isLogged = true
      log(chooseLogLevel(c, code), event, {
        ...fieldsOf(c),
        ...c.get('logFields'),
        code,
        failure: c.get('failure'),
        durationMs: Math.round(now() - startedAt),
      })
    }
    c.set('logNow', logNow)
    await next()
    if (!isLogged) logNow(c.res.status)
  }

/** Logs who did what to which object. The route's parameter names become field names. */
export const audited = (services: Shared, event: 'credential' | 'sync') =>
  logged(services, event, (c) => {
    const caller: Caller | undefined = c.get('caller')
    return {
      operation: capitalize(c.get('verb') ?? ''),
      ...c.req.param(),
      ...(caller && { user: caller.username, uid: caller.uid, impersonator: caller.impersonator }),
      // Links the line to kube-apiserver's audit log. Any caller can set it, so it proves nothing.
      auditId: c.req.header('Audit-ID')?.match(/^[A-Za-z0-9-]{1,64}$/)?.[0],
    }
  })

/** Returns `error` for a 5xx status, and otherwise `info`. A caller who hangs up does not count as a server error. */
export const chooseLogLevel = (c: Context<Env>, code = c.res.status): LogLevel =>
  code < 500 || c.get('failure')?.reason === 'caller_gone' ? 'info' : 'error'
