/**
 * Reads request bodies with a size limit, for the handlers. On Node, the bytes come from `node/body.ts`, which counts
 * them against the port's memory budget. In a worker, they come from the request's stream.
 */
import type { Context } from 'hono'
import { readBytes } from '../core/bytes.ts'
import { fail, ok, type Result } from '../core/result.ts'
import type { Env } from './context.ts'

/** Thrown if the body does not fit in the memory that other requests have left. */
export class NoRoom extends Error {}

/** The default size limit of a JSON body. It is many times what the options of a request need. */
export const MAX_BODY_BYTES = 64 * 1024

/**
 * Reads the bytes of a JSON body. A missing Content-Type means JSON, because `kubectl create --raw` sends none. Fails as
 * `readRawBody` does, or with `media_type_unsupported` if a body that is not empty has another type.
 */
export async function readBody(c: Context<Env>, maxBytes = MAX_BODY_BYTES): Promise<Result<Uint8Array>> {
  const bytes = await readRawBody(c, maxBytes)
  if (!bytes.ok || bytes.value.length === 0) return bytes
  const contentType = c.req.raw.headers.get('content-type')
  if (contentType !== null && parseMediaType(contentType) !== 'application/json') {
    return fail({ reason: 'media_type_unsupported', contentType })
  }
  return bytes
}

/**
 * Reads a body of any type. Unlike `hono/body-limit`, it respects the route's timeout and the port's memory budget.
 * Fails with `body_too_large`, `overloaded`, `media_type_unsupported` (compressed), `request_malformed` (broken off) or
 * `caller_gone`.
 */
export async function readRawBody(
  c: Context<Env>,
  maxBytes: number,
): Promise<Result<Uint8Array<ArrayBuffer>>> {
  const declared = c.req.raw.headers.get('content-length')
  if (declared !== null && Number(declared) > maxBytes) return fail({ reason: 'body_too_large', maxBytes })
  // Skip an empty body. workerd also accepts a length of 0 together with chunks, which must be read.
  if (declared === '0' && !c.req.raw.headers.has('transfer-encoding'))
    return c.get('signal').aborted ? fail({ reason: 'caller_gone' }) : ok(new Uint8Array())
  const bytes = await collect(c, maxBytes)
  const encoding = c.req.raw.headers.get('content-encoding')
  if (bytes.ok && bytes.value.length > 0 && encoding !== null && encoding !== 'identity') {
    return fail({ reason: 'media_type_unsupported', contentType: `encoded (${encoding})` })
  }
  return bytes
}

/** Returns the media type of a Content-Type header, without parameters and in lower case (RFC 9110, section 8.3.1). */
export const parseMediaType = (contentType: string): string =>
  contentType.split(';', 1)[0]?.trim().toLowerCase() ?? ''

async function collect(c: Context<Env>, maxBytes: number): Promise<Result<Uint8Array<ArrayBuffer>>> {
  const signal = c.get('signal')
  try {
    const bytes = await (c.env.readBody?.(maxBytes, signal) ?? readBytes(c.req.raw.body, maxBytes, signal))
    return bytes === undefined ? fail({ reason: 'body_too_large', maxBytes }) : ok(bytes)
  } catch (error) {
    if (error instanceof NoRoom) return fail({ reason: 'overloaded' })
    if (signal.aborted) return fail({ reason: 'caller_gone' })
    return fail({ reason: 'request_malformed', message: 'the body broke off' })
  }
}
