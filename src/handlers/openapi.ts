/**
 * Serves the OpenAPI documents at the same paths as kube-apiserver, without authentication. `openapi-documents.ts`
 * builds them.
 */
import { Hono } from 'hono'
import type { Env } from './context.ts'
import { countAs } from './middleware.ts'
import { answerDocument, jsonOnly, lazily, serveDocument } from './public-document.ts'
import { API_VERSION, type Services } from './services.ts'

/** The cache header for a document that is requested by its hash, and therefore never changes (RFC 8246). */
const FOR_EVER = { 'Cache-Control': 'public, max-age=31536000, immutable' }

/** The routes under `/openapi`. */
export function openApi(services: Services): Hono<Env> {
  const path = `apis/${services.group}/${API_VERSION}`
  // Loaded on demand, because a start would otherwise parse the large document.
  const documents = () => import('./openapi-documents.ts')
  const v2 = lazily(async () => (await documents()).openApiV2(services))
  const v3 = lazily(async () => (await documents()).openApiV3(services))
  const index = lazily(async () => ({
    paths: { [path]: { serverRelativeURL: `/openapi/v3/${path}?hash=${(await v3()).hash}` } },
  }))
  return new Hono<Env>()
    .get('/v2', countAs('openapi'), jsonOnly, serveDocument(v2))
    .get('/v3', countAs('openapi'), jsonOnly, serveDocument(index))
    .get(`/v3/${path}`, countAs('openapi'), jsonOnly, async (c) => {
      const document = await v3()
      // kube-apiserver redirects a stale hash, but does not let an aggregated server do so (`RejectForwardingRedirects`).
      return answerDocument(c, document, c.req.query('hash') === document.hash ? FOR_EVER : {})
    })
}
