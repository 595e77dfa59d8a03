/** Caches and serves the discovery and OpenAPI documents, with an ETag. They do not change while the process runs. */
import type { Context, Handler, MiddlewareHandler } from 'hono'
import { sha256Hex } from '#digests'
import { json, reject } from './answer.ts'
import type { Env } from './context.ts'
import { negotiate } from './media-type.ts'

/** A document that needs no authentication, because it holds no cluster data. */
interface PublicDocument {
  readonly body: unknown
  /** SHA-256 of the body, in hex. */
  readonly hash: string
}

/** Builds a document when it is first asked for, and keeps it. */
export function lazily(build: () => unknown): () => Promise<PublicDocument> {
  let kept: PublicDocument | undefined
  // Cache the document and not the promise: in workerd a promise belongs to the request that created it.
  return async () => {
    kept ??= documentOf(await build())
    return kept
  }
}

const documentOf = (body: unknown): PublicDocument => ({
  body,
  hash: sha256Hex(JSON.stringify(body)),
})

/** Sends the document, or 304 if the client has it. By default caches must revalidate, because an upgrade changes it. */
export function answerDocument(
  c: Context<Env>,
  { body, hash }: PublicDocument,
  headers: Readonly<Record<string, string>> = {},
): Response {
  const etag = `"${hash}"`
  const all = { 'Cache-Control': 'public, no-cache', ...headers, ETag: etag, Vary: 'Accept' }
  if (!matches(c.req.raw.headers.get('If-None-Match'), etag)) return json(body, 200, all)
  return new Response(null, { status: 304, headers: all })
}

/** Whether `If-None-Match` matches the ETag, by the weak comparison of RFC 9110, section 8.8.3.2. */
const matches = (ifNoneMatch: string | null, etag: string): boolean =>
  (ifNoneMatch ?? '')
    .split(',')
    .map((tag) => tag.trim().replace(/^W\//, ''))
    .some((tag) => tag === '*' || tag === etag)

export const serveDocument =
  (document: () => Promise<PublicDocument>): Handler<Env> =>
  async (c) =>
    answerDocument(c, await document())

/** Rejects a client that does not accept JSON. Protobuf is not served. */
export const jsonOnly: MiddlewareHandler<Env> = async (c, next) => {
  const type = negotiate(c.req.header('Accept'))
  return type.ok ? next() : reject(c, type.failure)
}
