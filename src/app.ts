/**
 * Lists the routes of the mint service's API, each with its middleware and handler. `node.ts` and `worker.ts` serve
 * this app, and add the web UI and the admission webhooks around it if they are enabled.
 */
import { Hono } from 'hono'
import type { Env } from './handlers/context.ts'
import { get, list, logRejection } from './handlers/credentials.ts'
import { discovery } from './handlers/discovery.ts'
import { livez, readyz, version } from './handlers/health.ts'
import { authenticated } from './handlers/identity.ts'
import { mint, noRetries, revoke, writeTimeouts } from './handlers/issue.ts'
import { audited, countAs, createBaseApp, pathTooLong, routeUnknown, timeout } from './handlers/middleware.ts'
import { openApi } from './handlers/openapi.ts'
import { API_VERSION } from './handlers/services.ts'
import { hints } from './platform/hints/routes.ts'
import type { PlatformServices } from './platform/services.ts'
import { syncProjection, syncRelease } from './platform/sync/routes/sync.ts'

/** Creates the app with the routes of the mint service. The app runs unchanged on Node and in a worker. */
export function createApp(services: PlatformServices): Hono<Env> {
  const app = createBaseApp(services) // metrics, path checks, 405 and 500

  app.on('GET', ['/livez', '/healthz'], countAs('probe'), livez)
  app.get('/readyz', countAs('probe'), readyz(services))
  app.get('/version', countAs('other'), version(services))
  app.route('/apis', discovery(services))
  app.route('/openapi', openApi(services))
  app.route('/', hints(services)) // calls that trigger a sync: CloudEvents, a timer, Flux's notifications

  // Each handler runs its own access review in parallel with its reads. Middleware would cost a round trip.
  const caller = authenticated(services)
  const reading = [logRejection(services), caller] as const
  const listing = [countAs('list'), ...reading, list(services)] as const // and watching
  const issuing = [audited(services, 'credential'), noRetries, writeTimeouts(services), caller] as const
  const syncing = [audited(services, 'sync'), timeout(services.deadlineMs), caller] as const

  const namespaced = new Hono<Env>()
    .get('/credentials', ...listing)
    .get('/credentials/:credential', countAs('get'), ...reading, get(services))
    .post('/credentials/:credential/mint', countAs('mint'), ...issuing, mint(services))
    .post('/credentials/:credential/revoke', countAs('revoke'), ...issuing, revoke(services))
    .all('/credentials/:credential/:verb/:more{.+}', pathTooLong) // 400, because a 404 would blame the name
    .post('/helmreleases/:release/sync', countAs('sync'), ...syncing, syncRelease(services))
    .all('/helmreleases/:release/:verb/:more{.+}', pathTooLong)
  // A TenantProjection asks for an engine's CA, its trust anchor, to be published.
  if (services.anchors !== undefined) {
    namespaced
      .post('/tenantprojections/:projection/sync', countAs('sync'), ...syncing, syncProjection(services))
      .all('/tenantprojections/:projection/:verb/:more{.+}', pathTooLong)
  }

  const api = `/apis/${services.group}/${API_VERSION}`
  app.route(`${api}/namespaces/:namespace`, namespaced)
  app.get(`${api}/credentials`, ...listing)
  return app.notFound(routeUnknown)
}
