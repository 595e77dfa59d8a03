/**
 * Receives request bodies for `server.ts`, and counts their bytes against the port's memory budget (`limits.ts`).
 * Handlers read the result through `handlers/body.ts`. This file also handles a response that is ready before the
 * upload has ended.
 */
import { type IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { whenAborted } from '../core/time-limit.ts'
import { MAX_BODY_BYTES, NoRoom } from '../handlers/body.ts'
import type { ReadBody, Reserve } from '../handlers/context.ts'

/**
 * How many chunks a body may have, in addition to one per `BYTES_PER_CHUNK` bytes. A body with more is not read any
 * further: each chunk costs microseconds, so millions would stall probes.
 */
const FREE_CHUNKS = 4096
const BYTES_PER_CHUNK = 64
const TOO_FRAGMENTED = new Error('the body has too many chunks')
/** The factor by which a buffer grows. It is small, because the budget does not count a buffer's spare room. */
const GROWTH = 1.25

interface Body {
  readonly read: ReadBody
  /** Frees what was collected, including the bytes that `read` returned, and discards the rest as it arrives. */
  readonly discard: () => void
}

/**
 * Starts to collect a request body before a handler asks for it. Node would otherwise buffer each chunk as an object of about 400
 * bytes, even a chunk of one byte. Past `MAX_BODY_BYTES`, the connection waits until a handler asks for more.
 */
export function receiveBody(incoming: IncomingMessage, reserve: Reserve): Body {
  const setPaused = pauserOf(incoming.socket)
  const ended = Promise.withResolvers<Error | undefined>()
  let kept: Uint8Array<ArrayBuffer> | undefined = new Uint8Array()
  let limit: number | undefined
  let length = 0
  let chunks = 0
  const isTooFragmented = () => chunks > FREE_CHUNKS + length / BYTES_PER_CHUNK && !incoming.complete
  const resume = () => setPaused(isTooFragmented())
  const end = (error?: Error) => {
    ended.resolve(error)
    resume()
  }
  const discard = (error?: Error) => {
    if (kept !== undefined) free(kept)
    kept = undefined
    end(error)
  }
  const take = (chunk: Buffer<ArrayBuffer>) => {
    length += chunk.length
    chunks += 1
    if (isTooFragmented()) return discard(TOO_FRAGMENTED)
    if (kept === undefined) return
    if (limit !== undefined && length > limit) return discard()
    if (!reserve(chunk.length)) return discard(new NoRoom())
    kept = withRoomFor(length, kept)
    kept.set(chunk, length - chunk.length)
    if (limit === undefined && length > MAX_BODY_BYTES) setPaused(true)
  }
  incoming.on('data', take).on('data', free).once('end', end).once('error', end)
  return {
    discard,
    async read(maxBytes, signal) {
      signal.throwIfAborted()
      if (length > maxBytes) return undefined
      limit = maxBytes
      resume()
      const error = await Promise.race([ended.promise, whenAborted(signal)])
      if (error !== undefined) throw error
      return kept?.subarray(0, length)
    },
  }
}

const withRoomFor = (length: number, bytes: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer> =>
  length <= bytes.length ? bytes : new Uint8Array(bytes.buffer.transfer(Math.ceil(length * GROWTH)))

/** Releases the memory of a buffer at once. The garbage collector would let tens of MiB of buffers pile up first. */
function free({ buffer, length }: Uint8Array<ArrayBuffer>): void {
  // A part of a buffer shares it with other data.
  if (length === buffer.byteLength) buffer.transfer(0)
}

/**
 * Returns a function that pauses or resumes the socket. Pausing the request instead would buffer chunks. The request
 * keeps trying to resume the socket, so it is paused again each time.
 */
function pauserOf(socket: Socket): (isPaused: boolean) => void {
  const pause = () => socket.pause()
  let wasPaused = false
  return (isPaused) => {
    if (isPaused === wasPaused) return
    wasPaused = isPaused
    if (isPaused) pause().on('resume', pause)
    else socket.off('resume', pause).resume()
  }
}

/** How long an upload may continue after its response. */
const LINGER_MS = 500

/**
 * A response that is sent at once, but ends only when the upload has. Closing a socket with unread bytes resets the
 * connection, and a caller whose request is rejected during an upload would lose the error.
 */
export class LingeringResponse<
  Incoming extends IncomingMessage = IncomingMessage,
> extends ServerResponse<Incoming> {
  override end(body?: unknown): this {
    if (this.req.complete || this.destroyed) return super.end(body)
    this.flushHeaders()
    if (body) this.write(body)
    const end = () => {
      clearTimeout(timer)
      if (!this.destroyed) super.end()
    }
    const timer = setTimeout(() => {
      this.once('finish', () => this.req.socket.destroySoon())
      end()
    }, LINGER_MS)
    this.req.once('end', end).once('close', end).resume()
    return this
  }
}
