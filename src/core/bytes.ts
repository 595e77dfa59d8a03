/** Reads the body of an HTTP request or response into memory, up to a size limit. */

export interface Collector {
  /** Appends a chunk. Returns false, and drops the chunk, if it would exceed the limit. */
  readonly take: (chunk: Uint8Array<ArrayBuffer>) => boolean
  readonly bytes: () => Uint8Array<ArrayBuffer>
}

/** Collects up to `maxBytes` in one buffer. A list of chunks would take about 400 bytes for each, however small. */
export function createCollector(maxBytes: number): Collector {
  let kept = new Uint8Array()
  let length = 0
  return {
    take(chunk) {
      const needed = length + chunk.length
      if (needed > maxBytes) return false
      if (length === 0) kept = chunk
      else {
        if (needed > kept.length)
          kept = grown(kept, length, Math.min(Math.max(needed, 2 * length, LEAST), maxBytes))
        kept.set(chunk, length)
      }
      length = needed
      return true
    },
    bytes: () => kept.subarray(0, length),
  }
}

/** The smallest buffer, so that a body sent byte by byte is not copied repeatedly. */
const LEAST = 16 * 1024

function grown(bytes: Uint8Array, length: number, capacity: number): Uint8Array<ArrayBuffer> {
  const larger = new Uint8Array(capacity)
  larger.set(bytes.subarray(0, length))
  return larger
}

/**
 * Reads a whole stream, or stops and returns undefined above `maxBytes`. Rejects if the stream breaks off or `signal`
 * fires.
 */
export async function readBytes(
  body: ReadableStream<Uint8Array<ArrayBuffer>> | null,
  maxBytes: number,
  signal?: AbortSignal,
): Promise<Uint8Array<ArrayBuffer> | undefined> {
  if (body === null) return new Uint8Array()
  // Not every runtime can iterate over a stream.
  const reader = body.getReader()
  // Not awaited, because the other side may never respond.
  const cancel = () => void reader.cancel().catch(() => undefined)
  signal?.addEventListener('abort', cancel, { once: true })
  const { take, bytes } = createCollector(maxBytes)
  try {
    signal?.throwIfAborted()
    for (let next = await reader.read(); !next.done; next = await reader.read()) {
      if (!take(next.value)) return undefined
    }
    // A cancelled reader ends as if the body had.
    signal?.throwIfAborted()
  } finally {
    signal?.removeEventListener('abort', cancel)
    cancel()
  }
  return bytes()
}
