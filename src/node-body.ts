import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { type Collector, createCollector } from './core/bytes.ts'
import { type HttpRequest, NoRoom } from './core/http.ts'
import { whenAborted } from './core/time-limit.ts'
import { MAX_BODY_BYTES } from './handlers/body.ts'

/** Each chunk costs microseconds, so millions would stall probes. A body with more chunks than this is not read any further. */
const FREE_CHUNKS = 4096
const BYTES_PER_CHUNK = 64
const TOO_FRAGMENTED = new Error('the body has too many chunks')

interface Body {
  readonly read: HttpRequest['readBody']
  /** Frees what was collected, and discards the rest as it arrives. */
  readonly discard: () => void
}

/**
 * Starts to collect a request body before a handler asks for it. Node would otherwise buffer each chunk as an object of about 400
 * bytes, even a chunk of one byte. Past `MAX_BODY_BYTES`, the connection waits until a handler asks for more.
 */
export function receiveBody(incoming: IncomingMessage, reserve: HttpRequest['reserve']): Body {
  const setPaused = pauserOf(incoming.socket)
  const ended = Promise.withResolvers<Error | undefined>()
  let kept: Collector | undefined = createCollector(Number.POSITIVE_INFINITY)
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
    kept.take(chunk)
    if (limit === undefined && length > MAX_BODY_BYTES) setPaused(true)
  }
  incoming.on('data', take).once('end', end).once('error', end)
  return {
    discard,
    async read(maxBytes, signal) {
      signal.throwIfAborted()
      if (length > maxBytes) return undefined
      limit = maxBytes
      resume()
      const error = await Promise.race([ended.promise, whenAborted(signal)])
      if (error !== undefined) throw error
      return kept?.bytes()
    },
  }
}

/** Pauses the socket, because a paused message buffers chunks. The message keeps trying to resume the socket. */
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
